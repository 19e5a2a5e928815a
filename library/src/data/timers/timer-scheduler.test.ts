import { insertKey, keysBetween, removeKey, sortedKeys } from '@synod/actors'
import { StorageError } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { applicationBudget } from '../budget/application-budget.ts'
import type { Change } from '../model/actors/row.ts'
import type { ChangeStream, Follower } from '../replica/change-stream.ts'
import { timerIndexes } from '../replica/timer-index.ts'
import { maxFiring, TimerScheduler } from './timer-scheduler.ts'
import { windowLimits } from './timer-window.ts'

/** A replica with timer indexes. Each firing stays open until `finish` is called. */
class World {
  nowMs = 0
  wallMs = 1_000
  isReady = true
  isReadable = true
  hasRows = true
  contents = {}
  reads = 0
  follower: Follower | undefined
  readonly fired: string[] = []
  readonly open: [string, (none: undefined) => void][] = []
  readonly rows = new Map<string, Change['kept']>()
  readonly #indexes = timerIndexes.map(index => ({ ...index, keys: sortedKeys([]) }))

  put(row: string, kept: Change['kept'], notifies = true) {
    for (const { position, keys } of this.#indexes) {
      const [before, after] = [this.rows.get(row), kept].map(value => position?.(`app/${row}`, { value }))
      if (before !== undefined) removeKey(keys, before)
      if (after !== undefined) insertKey(keys, after)
    }
    if (kept === undefined) this.rows.delete(row)
    else this.rows.set(row, kept)
    if (notifies) this.follower?.changed?.({ changes: [{ row, kept }] } as never)
  }

  readonly finish = (succeeds: boolean | RegExp, successor?: (row: string) => Change['kept']) => {
    for (const [row, resolve] of this.open.splice(0)) {
      if (succeeds instanceof RegExp ? succeeds.test(row) : succeeds) this.put(row, successor?.(row))
      resolve(undefined)
    }
  }

  index(name: string) {
    if (!this.isReadable) throw new StorageError('read failed')
    const keys = this.isReady ? this.#indexes.find(index => index.name === name)?.keys : undefined
    return keys && { count: () => 1, scan: ({ from = '', to = '~' }) => keysBetween(keys, from, to) }
  }

  stored(row: string) {
    if (!this.hasRows) return undefined
    this.reads += 1
    return { row: this.rows.get(row) }
  }

  follow(follower: Follower) {
    this.follower = follower
  }
}

/** Runs a scheduler until `step` returns true. */
async function drive(
  rows: Iterable<readonly [string, Change['kept']]>,
  step: (world: World) => boolean,
  world = new World(),
) {
  for (const [row, kept] of rows) world.put(row, kept)
  const sleep = async (ms: number) => {
    world.nowMs += ms
    if (step(world)) world.follower?.ended?.()
  }
  await new TimerScheduler({
    changeStream: world as unknown as ChangeStream,
    environment: {
      nowMs: () => world.nowMs,
      sleep,
      schedule: () => () => {},
      random: () => 0,
      unique: () => '',
    },
    now: () => ({ earliestMs: world.nowMs, latestMs: world.nowMs, wallMs: world.wallMs }),
    leads: () => true,
    fire(row) {
      world.fired.push(row)
      return new Promise(resolve => world.open.push([row, resolve]))
    },
    budget: applicationBudget(),
    log: () => {},
    writeTime: async () => {},
  }).run()
  return world.fired
}

const delayed = (wake: number) => ({ state: {}, timers: { wake } })
const many = (length: number, kept: (n: number) => Change['kept']) =>
  Array.from({ length }, (_, n) => [`${n}`, kept(n)] as const)

test.each(['skipped', 'replaced'])(
  '[AP20, AP37] timers follow a replica that was %s, and no raw value has one',
  async how => {
    const rows = { raw: delayed('soon' as never), ended: delayed(0) }
    const fired = await drive(Object.entries(rows), world => {
      if (world.rows.has('ended')) {
        world.put('ended', undefined, false)
        world.put('new', delayed(0), false)
        if (how === 'skipped') world.follower?.skipped?.(7)
        else world.contents = {}
      }
      world.finish(/new/)
      return world.nowMs > 3_000
    })
    expect(fired).toEqual(['ended', 'new'])
  },
)

test('[WT12] only rows that are due soon are read, and each fires on time', async () => {
  const world = new World()
  await drive(
    many(5_000, n => delayed(700 * n)),
    ({ nowMs, fired, finish }) => {
      expect(fired).toHaveLength(Math.ceil(nowMs / 700))
      finish(true)
      return nowMs > 70_000
    },
    world,
  )
  expect(world.reads).toBeLessThan(110)
})

test.each(['isReady', 'isReadable', 'hasRows'])('[WT12] no timer is lost while %s is false', async flag => {
  const world = Object.assign(new World(), { [flag]: false })
  const fired = await drive(
    Object.entries({ delay: delayed(5), date: dated }),
    ({ nowMs, finish }) => {
      if (nowMs === 1_000) world.put('far', delayed(90_000))
      Object.assign(world, { wallMs: nowMs, [flag]: nowMs > 200_000 })
      finish(true)
      return nowMs > 203_000
    },
    world,
  )
  expect(fired.toSorted()).toEqual(['date', 'delay', 'far'])
})

test('[WT12] a new timer does not wait for the index', async () => {
  const world = Object.assign(new World(), { isReady: false })
  const fired = await drive(
    [],
    ({ nowMs }) => {
      if (nowMs === 1_000) world.put('new', delayed(5_000))
      return nowMs > 5_000
    },
    world,
  )
  expect(fired).toEqual(['new'])
})

test('[WT12] a burst of changes beyond the window fires once each', async () => {
  const burst = many(windowLimits.changed + 1_000, () => delayed(1_000))
  const fired = await drive([], world => {
    if (world.nowMs === 1_000) for (const [row, kept] of burst) world.put(row, kept)
    world.finish(true)
    return world.nowMs > 5_000
  })
  expect([fired.length, new Set(fired).size]).toEqual([burst.length, burst.length])
})

test('[WT13] more failing rows than the window holds delay no other timer, and all fire once they can', async () => {
  const world = Object.assign(new World(), { nowMs: 100_000, wallMs: 100_000 })
  const failing = many(windowLimits.retrying + 1_000, n => (n % 2 === 0 ? dated : delayed(1)))
  await drive(
    [...failing, ['good old', delayed(2)], ['good new', delayed(100_500)]],
    ({ nowMs, rows, finish }) => {
      if (nowMs > 100_800) expect(rows.has('good new')).toBe(false)
      finish(nowMs < 101_000 || rows.has('good old') ? /good/ : true)
      return nowMs > 106_000
    },
    world,
  )
  expect(world.rows.size).toBe(0)
  // Evicted rows were read again.
  expect(world.reads).toBeGreaterThan(failing.length + 900)
})

const dated = { state: {}, dates: { renew: { atMs: 100 } } }

test('[WT10] a backlog of dates fires in bounded portions, and a delay overtakes it', async () => {
  const rows = new Map<string, Change['kept']>(Array.from({ length: 5_000 }, (_, n) => [`${n}`, dated]))
  rows.set('delay', { state: {}, timers: { wake: 1_000 } })
  const order = await drive(rows, ({ nowMs, fired, finish }) => {
    if (nowMs < 2_000) expect(fired).toHaveLength(maxFiring)
    else finish(true)
    return nowMs > 5_000
  })
  expect(order.toSorted()).toEqual([...rows.keys()].sort())
  expect(order.indexOf('delay')).toBeLessThan(2 * maxFiring)
})

test('[WT10] dates that each set a delay, as those of sagas do, build no queue in front of other delays', async () => {
  const rows = new Map<string, Change['kept']>(Array.from({ length: 5_000 }, (_, n) => [`${n}`, dated]))
  rows.set('delay', { state: {}, timers: { wake: 80 } })
  let firedBefore = 0
  const order = await drive(rows, ({ nowMs, fired, finish }) => {
    if (nowMs <= 80) firedBefore = fired.length
    finish(true, row => (rows.delete(row) ? { state: {}, timers: { wake: nowMs } } : undefined))
    return nowMs > 5_000
  })
  expect(order).toHaveLength(2 * 5_001)
  expect(order.indexOf('delay') - firedBefore).toBeLessThan(2 * maxFiring)
})

test('[WT10] delays that are always due do not starve a date', async () => {
  const busy = (wake: number) => ({ state: {}, timers: { wake } })
  const rows = new Map<string, Change['kept']>(Array.from({ length: 1_000 }, (_, n) => [`${n}`, busy(0)]))
  const order = await drive(rows.set('a', dated).set('b', dated), ({ nowMs, finish }) => {
    finish(true, () => busy(nowMs))
    return nowMs > 100
  })
  expect(order).toEqual(expect.arrayContaining(['a', 'b']))
})

test('[WT3] a date is not retried while the clock is behind it again', async () => {
  const fired = await drive(new Map([['a', dated]]), world => {
    world.wallMs = world.nowMs < 5_000 ? 0 : 100
    world.finish(world.nowMs >= 5_000)
    return world.nowMs > 9_000
  })
  expect(fired).toEqual(['a', 'a'])
})

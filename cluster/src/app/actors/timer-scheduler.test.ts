import { expect, test } from 'vitest'
import type { Change, ChangeFeed, Follower } from '../watch/change-feed.ts'
import { maxFiring, TimerScheduler } from './timer-scheduler.ts'

test('[AP20, AP37] timers that ended while changes were skipped are forgotten, and no raw value has one', async () => {
  const armed = (row: string): Change => ({ row, kept: { state: {}, timers: { free: 5 } } })
  const raw = { row: 'a/seats/0', kept: { state: {}, timers: { free: 'soon' } } } as unknown as Change
  let rows = [raw, armed('a/seats/1'), armed('a/seats/2')]
  let follower: Follower | undefined
  const feed = {
    snapshot: () => rows,
    follow(one: Follower) {
      follower = one
      return () => {}
    },
  }
  const fired: string[] = []
  let nowMs = 10
  const sleep = async (ms: number) => {
    nowMs += ms
    rows = [armed('a/seats/2')]
    if (nowMs < 2_000) follower?.skipped(7)
    else follower?.ended()
  }
  await new TimerScheduler({
    feed: feed as unknown as ChangeFeed,
    outside: { nowMs: () => nowMs, sleep, schedule: () => () => {}, random: () => 0, unique: () => '' },
    now: () => ({ earliestMs: nowMs, latestMs: nowMs, wallMs: nowMs }),
    leads: () => true,
    fire: async row => void fired.push(row),
    log: () => {},
    writeTime: async () => {},
  }).run()
  expect(fired).not.toContain('a/seats/0')
  expect(fired.filter(row => row === 'a/seats/1')).toHaveLength(1)
  expect(fired.filter(row => row === 'a/seats/2').length).toBeGreaterThan(1)
})

/** Runs a scheduler until `step` returns true. Each firing stays open until `step` calls `finish`. */
async function drive(
  rows: Map<string, Change['kept']>,
  step: (world: {
    nowMs: number
    wallMs: number
    fired: string[]
    finish(removes: boolean, successor?: (row: string) => Change['kept']): void
  }) => boolean,
) {
  let follower: Follower | undefined
  const open: [string, (none: undefined) => void][] = []
  const finish = (removes: boolean, successor?: (row: string) => Change['kept']) => {
    for (const [row, resolve] of open.splice(0)) {
      if (removes) follower?.changed({ changes: [{ row, kept: successor?.(row) }] } as never)
      resolve(undefined)
    }
  }
  const world = { nowMs: 0, wallMs: 100, fired: [] as string[], finish }
  const feed = {
    snapshot: () => Array.from(rows, ([row, kept]) => ({ row, kept })),
    kept: (row: string) => ({ row: rows.get(row) }),
    follow(one: Follower) {
      follower = one
    },
  }
  const sleep = async (ms: number) => {
    world.nowMs += ms
    if (step(world)) follower?.ended()
  }
  await new TimerScheduler({
    feed: feed as unknown as ChangeFeed,
    outside: { nowMs: () => world.nowMs, sleep, schedule: () => () => {}, random: () => 0, unique: () => '' },
    now: () => ({ earliestMs: world.nowMs, latestMs: world.nowMs, wallMs: world.wallMs }),
    leads: () => true,
    fire(row) {
      world.fired.push(row)
      return new Promise(resolve => open.push([row, resolve]))
    },
    log: () => {},
    writeTime: async () => {},
  }).run()
  return world.fired
}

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

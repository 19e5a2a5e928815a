import { Unavailable } from '@synod/cluster/client/errors.ts'
import fc from 'fast-check'
import { afterEach, expect, test, vi } from 'vitest'
import { keyIn, next, play, playGroups } from '../../app.fixture.ts'
import type { Application } from '../../application/application.ts'
import { indexId } from '../groups/remote/protocol.ts'
import { actor } from '../model/actors/definition.ts'
import { rowKey } from '../model/actors/keys.ts'
import { ChangeStream } from '../replica/change-stream.ts'
import { IndexDefinitions } from '../replica/index-definitions.ts'
import { validationLimits } from '../replica/index-validation.ts'
import { inRowOrder } from '../replica/row-order.ts'

const above = (limit: number, changes: object = {}) =>
  actor({
    type: 'items',
    state: () => ({ n: -1, tags: [] as string[] }),
    index: { above: item => item.n > limit },
    on: {
      set(item, n: number) {
        item.n = n
      },
    },
    ...changes,
  })

const Item = above(0)
const fill = (app: Application, count: number, prefix = '') =>
  Promise.all(Array.from({ length: count }, (_, n) => app.get(Item, `${prefix}${1_000 + n}`).set(n)))
const take = (app: Application, onAttempt = () => {}) =>
  app.transaction(async tx => {
    onAttempt()
    const item = await tx.take(Item, 'above', true)
    await item?.set(0)
    return item?.key
  })

/** Lets the query indexes of these processes appear half built. */
function stall(apps: readonly Application[]) {
  for (const { changeStream } of apps.flatMap(app => app.wiring.groups.all)) {
    vi.spyOn(changeStream, 'storedIndex').mockImplementation(name =>
      /^(keys|items)/.test(name)
        ? ({ isReady: false, progress: 0.5 } as never)
        : ChangeStream.prototype.storedIndex.call(changeStream, name),
    )
  }
}

const defaults = { ...validationLimits }
afterEach(() => {
  vi.restoreAllMocks()
  Object.assign(validationLimits, defaults)
})

test('[OQ6] keys are converted to row order from any cursor', () => {
  const key = fc.string({ unit: fc.constantFrom(...'a-./0\0'), maxLength: 3 }).map(rest => `a${rest}`)
  fc.assert(
    fc.property(fc.uniqueArray(key, { minLength: 30 }), fc.option(key), (keys, last) => {
      const after = last === null ? '' : rowKey('t', last)
      const rows = inRowOrder('t', from => keys.filter(one => one >= from).sort(), after)
      expect([...rows]).toEqual(
        keys
          .map(one => rowKey('t', one))
          .filter(row => row > after)
          .sort(),
      )
    }),
  )
})

test('[OQ9] the fingerprint covers the declared identity, but no code', () => {
  const fingerprintOf = (changes: object) => {
    const definitions = new IndexDefinitions()
    definitions.define(above(0, changes))
    return definitions.all.at(-1)?.fingerprint
  }
  const versioned = { indexVersions: { above: 2 } }
  const changes = [{}, versioned, { version: 2 }, { indexIds: { above: 'one' } }]
  expect(new Set(changes.map(fingerprintOf)).size).toBe(changes.length)
  expect(fingerprintOf({ on: {}, index: { above: String }, indexVersions: { above: 1 } })).toBe(
    fingerprintOf({}),
  )
  expect(indexId(above(0, versioned), 'above')).not.toEqual(indexId(Item, 'above'))
  expect(() => above(0, { indexVersions: { below: 2 } })).toThrow('below, which is not an index')
  expect(() => above(0, { indexVersions: { above: 0 } })).toThrow('at least 1')
  expect(() => above(0, { indexVersions: 2 })).toThrow('like { above: 2 }')
})

test('[OQ9] a function that mutates the state or rejects affects neither the row nor another index', () => {
  const count = ({ tags }: { tags: string[] }) => tags.push('x')
  const Faulty = above(0, {
    index: { first: count, above: count, late: () => Promise.reject(new Error('late')) },
  })
  return play(
    [Item],
    async ({ apps: [app, faulty] }) => {
      await fill(app, 1)
      expect(await faulty.find(Faulty, 'above', 1 as never)).toEqual([
        { key: '1000', state: { n: 0, tags: [] } },
      ])
    },
    [Faulty],
  )
})

test('[OQ14] queries from before and after a reload both complete, each with its own definition', () =>
  play([Item], async ({ apps: [app], environment }) => {
    validationLimits.actorsPerStep = 1
    await fill(app, 300)
    const before = app.find(Item, 'above', true)
    await environment.sleep(50)
    app.wiring.define([above(290)])
    const found = await Promise.all([before, app.find(Item, 'above', true)])
    expect(found.map(({ length }) => length)).toEqual([299, 9])
  }))

test('[AP74] a query does not use the index of a member whose function has other results because of a default', () => {
  const withPlan = (plan: string) =>
    above(0, {
      state: () => ({ n: -1, tags: [], plan }),
      index: { above: (item: { plan: string }) => item.plan === 'paid' },
    })
  return playGroups(
    () => [Item],
    async ({ apps }) => {
      const [app] = apps
      for (const group of app.wiring.groups.all.keys()) await fill(app, 1, keyIn(group))
      for (const one of apps) one.wiring.define([one === app ? withPlan('paid') : withPlan('free')])
      expect(await app.find(Item, 'above', true)).toHaveLength(5)
    },
  )
})

test('[OQ11] queries wait for a local index, and report its progress at the deadline', () =>
  play([Item], async ({ apps: [app], environment }) => {
    await fill(app, 2)
    stall([app])
    const first = next(app.watch(Item, ''))
    const queries = [app.find(Item, 'above', true), app.list(Item, '', { limit: 1 }), take(app)]
    for (const error of await Promise.all(queries.map(query => query.catch(error => error)))) {
      expect(error).toBeInstanceOf(Unavailable)
      expect(error.message).toContain('is being built (50%)')
    }
    const found = app.find(Item, 'above', true)
    await environment.sleep(1_000)
    vi.restoreAllMocks()
    expect(await found).toHaveLength(1)
    expect((await first).actors).toHaveLength(2)
  }))

test('[OQ11] a replica that is being rebuilt gives no snapshot', () =>
  play([Item], async ({ apps: [app], environment }) => {
    vi.spyOn(ChangeStream.prototype, 'isRebuilding', 'get').mockReturnValue(true)
    const first = next(app.watch(Item, 'a/'))
    await fill(app, 2, 'a/')
    await environment.sleep(500)
    vi.restoreAllMocks()
    expect((await first).actors).toHaveLength(2)
  }))

test('[OQ11] with partitioned data, queries use a member whose index is ready', () =>
  playGroups(
    () => [Item],
    async ({ apps }) => {
      const [app] = apps
      await fill(app, 2, keyIn(0))
      stall(apps.slice(0, 2))
      expect(await app.find(Item, 'above', true)).toHaveLength(1)
      expect((await next(app.watch(Item, ''))).actors).toHaveLength(2)
      expect(await take(app)).toBe(keyIn(0, '1001'))
      stall(apps)
      await expect(app.find(Item, 'above', true)).rejects.toThrow(/^n\d: .* is being built \(50%\)/)
    },
  ))

test('[OQ13] [AP52] among many matches, concurrent takes spread out and rarely conflict', () =>
  play([Item], async ({ apps }) => {
    await fill(apps[0], 400)
    for (const app of apps) await app.find(Item, 'above', true, { limit: 1 })
    let attempts = 0
    const takes = apps.flatMap(app => Array.from({ length: 30 }, () => take(app, () => void attempts++)))
    const keys = await Promise.all(takes)
    expect(new Set(keys).size).toBe(90)
    expect([...new Set(keys.map(key => key?.[1]))].sort()).toEqual([...'0123'])
    expect(attempts).toBeLessThanOrEqual(95)
  }))

test('[OQ13] [AP53] take passes over entries that a nondeterministic function has left', () => {
  let limit = 0
  const Drifting = above(0, { index: { above: ({ n }: { n: number }) => n > limit } })
  return play([Item], async ({ apps: [app] }) => {
    app.wiring.define([Drifting])
    await fill(app, 150)
    await app.find(Item, 'above', true)
    limit = 148
    expect([await take(app), await take(app)]).toEqual(['1149', undefined])
  })
})

import fc from 'fast-check'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { keyIn, next, play, playGroups } from '../../app.fixture.ts'
import type { Application } from '../../application/application.ts'
import { simulate } from '../../hosts/simulation/simulate.ts'
import { type Actor, actor, type IndexValue } from '../model/actors/definition.ts'
import { encode, type IndexKey, keyAt } from '../model/indexes/encoding.ts'
import type { IndexRange } from '../model/indexes/range.ts'
import { range } from '../model/indexes/range.ts'
import type { Listing, ListOptions } from '../model/reads.ts'
import { ChangeStream } from '../replica/change-stream.ts'
import { Store } from '../store/store.ts'

const Item = actor({
  type: 'items',
  alwaysStore: false,
  state: () => ({ value: null as IndexKey | null }),
  index: {
    value: item => item.value ?? undefined,
    tenant: ({ value }, key) => (typeof value === 'number' ? [key.split('/')[0] ?? '', value] : undefined),
  },
  on: {
    set(item, value: IndexKey | null) {
      item.value = value
    },
  },
})

const variant = (changes: object) =>
  actor({ ...Item.definition, ...changes } as never) as unknown as typeof Item
const Unindexed = variant({ index: {} })
const keysOf = (listed: readonly { key: string }[]) => listed.map(({ key }) => key)
const fill = (app: Application, values: Record<string, unknown>, type = Item) =>
  Promise.all(Object.entries(values).map(([key, value]) => app.get(type, key).set(value as IndexKey)))

type Program = (cluster: { apps: readonly [Application, Application, ...Application[]] }) => Promise<void>
const oneGroup = (program: Program, others: Actor = Item) => play([Item], program, [others])
const fiveGroups = (program: Program, others: Actor = Item) =>
  playGroups(at => [at === 0 ? Item : others], program)

async function allPages(read: (options: ListOptions) => Promise<Listing<unknown>>, options: ListOptions) {
  const keys: string[] = []
  let { after } = options
  do {
    const page = await read({ ...options, after })
    expect(page.length).toBeLessThanOrEqual(options.limit ?? 10_000)
    expect(keysOf(page).filter(key => keys.includes(key))).toEqual([])
    keys.push(...keysOf(page))
    after = page.next
  } while (after !== undefined)
  return keys
}

const elements = (value: IndexKey): readonly IndexValue[] => [value].flat()
const order = <T>(a: T, b: T) => (a < b ? -1 : Number(a > b))

function compare(one: IndexKey, other: IndexKey): number {
  const [a, b] = [elements(one), elements(other)]
  const orders = a.slice(0, b.length).map((x, at) => order(typeof x, typeof b[at]) || order(x, b[at]))
  return orders.find(Boolean) ?? order(a.length, b.length)
}

function inRange(value: IndexKey, { prefix = [], ...bounds }: IndexRange): boolean {
  const all = elements(value)
  const accepted: Record<string, number[]> = { gt: [1], gte: [0, 1], lt: [-1], lte: [-1, 0] }
  return (
    compare(all.slice(0, prefix.length), prefix) === 0 &&
    Object.entries(bounds).every(([name, bound]) => {
      const own = Array.isArray(bound) ? all.slice(0, bound.length) : all[prefix.length]
      return (
        typeof own === typeof bound && accepted[name]?.includes(compare(own as IndexKey, bound as IndexKey))
      )
    })
  )
}

afterEach(() => void vi.restoreAllMocks())

test('[OQ2] the encoding preserves the order of all values', () => {
  const unit = fc.constantFrom(...'\0\x01\x02\x03a~é\ud7fe\ud7ff\ud83d\ude00\uffff'.split(''))
  const numbers = [fc.double({ noNaN: true, noDefaultInfinity: true }), fc.constantFrom(0, -0, -1, 1)]
  const scalar = fc.oneof(fc.boolean(), ...numbers, fc.string({ unit, maxLength: 2 }))
  const values = fc.array(fc.oneof(scalar, fc.array(scalar, { maxLength: 3 })), { minLength: 20 })
  fc.assert(
    fc.property(values, all =>
      all.every(
        a =>
          encode(a).isWellFormed() &&
          keyAt(`${encode(a)}k\0`) === 'k\0' &&
          all.every(b => order(`${encode(a)}z`, `${encode(b)}z`) === compare(a, b)),
      ),
    ),
  )
  expect(encode(['a\0', -1, true])).toBe('sa\x020\x01n400fffffffffffffb1\0')
})

const matchesModel: Program = async ({ apps: [app] }) => {
  const key = fc
    .tuple(
      fc.constantFrom('a', 'a-1', 'a0', 'a\0', 'B', '😀', '\uffff'),
      fc.constantFrom('', '/', '/x', '/x/y', '/x-'),
    )
    .map(parts => parts.join(''))
  const scalar = fc.constantFrom<IndexValue>(false, true, -10, -1.5, 0, 2, '', '2027-01-31', '😀', '\uffff')
  const head = fc.constantFrom<IndexValue>('a', 'ab', 2)
  const value = fc.oneof(scalar, fc.tuple(head, scalar), fc.array(head, { maxLength: 3 }))
  const step = fc.record({
    writes: fc.dictionary(key, fc.option(value), { minKeys: 5 }),
    prefix: fc.constantFrom('', '', 'a/', 'a-1/', 'a/x/'),
    after: fc.option(key, { nil: undefined, freq: 2 }),
    leading: fc.array(head, { maxLength: 1 }),
    bounds: fc.dictionary(fc.constantFrom('gt', 'gte', 'lt', 'lte'), value, { maxKeys: 2 }),
    options: fc.record({ reverse: fc.boolean(), limit: fc.constantFrom(2, 7, undefined) }),
  })
  const model: Record<string, IndexKey | null> = {}
  for (const { writes, prefix, after, leading, bounds, options } of fc.sample(step, 20)) {
    await fill(app, writes)
    const stored = Object.entries(Object.assign(model, writes)).flatMap(([key, value]) =>
      value === null ? [] : [{ key, value }],
    )
    const sign = options.reverse ? -1 : 1
    const byKey = stored.toSorted((a, b) => sign * order(a.key, b.key))
    const later = byKey.filter(({ key }) => after === undefined || order(key, after) === sign)
    expect(await allPages(page => app.list(Item, prefix, page), { ...options, after })).toEqual(
      keysOf(later.filter(({ key }) => key.startsWith(prefix))),
    )
    const exact = later[0]?.value ?? 0
    expect(await allPages(page => app.find(Item, 'value', exact, page), { ...options, after })).toEqual(
      keysOf(later.filter(({ value }) => compare(value, exact) === 0)),
    )
    const match = range({ prefix: leading, ...bounds })
    expect(await allPages(page => app.find(Item, 'value', match, page), options)).toEqual(
      keysOf(
        byKey.filter(({ value }) => inRange(value, match)).sort((a, b) => sign * compare(a.value, b.value)),
      ),
    )
  }
}

describe.each([
  ['one group', oneGroup, 1],
  ['five groups', fiveGroups, 5],
])('with %s', (_, run, groups) => {
  test('[OQ1] [OQ3] random queries match a model', () => run(matchesModel))

  test('[OQ5] a page reads at most its limit in each group', () =>
    run(async ({ apps: [app] }) => {
      const keys = Array.from({ length: 600 }, (_, at) => `${keyIn(at % 5)}/${1_000 + at}`)
      await fill(app, Object.fromEntries(keys.map((key, at) => [key, at])))
      expect(keysOf(await app.find(Item, 'value', range({}), { reverse: true }))).toEqual(keys.toReversed())
      const tenant = keyIn(2)
      const latest = { limit: 20, reverse: true }
      const queries: [number, (after?: string) => Promise<Listing<unknown>>][] = [
        [1, after => app.list(Item, `${tenant}/`, { limit: 20, after })],
        [1, after => app.list(Item, `${tenant}/`, { ...latest, after })],
        [1, after => app.find(Item, 'tenant', range({ prefix: [tenant] }), { ...latest, after })],
        [groups, after => app.list(Item, '', { ...latest, after })],
        [groups, after => app.find(Item, 'value', range({ lt: 500 }), { limit: 20, after })],
      ]
      for (const [involved, query] of queries) {
        const first = await query()
        const [reads, scans] = [vi.spyOn(ChangeStream.prototype, 'read'), vi.spyOn(Store.prototype, 'scan')]
        expect(await query(first.next)).toHaveLength(20)
        const scanned = scans.mock.settledResults.flatMap(({ value }) => value.entries)
        expect(reads.mock.calls.length + scanned.length).toBeLessThanOrEqual(20 * involved)
        vi.restoreAllMocks()
      }
    }))

  test('[OQ4] a cursor survives writes, and stays within the range', () =>
    run(async ({ apps: [app, other] }) => {
      await fill(app, { a: 1, b: 2, c: 2, d: 3, e: 4 })
      const { next: after } = await app.find(Item, 'value', range({}), { limit: 2 })
      await fill(app, { b: null, aa: 2, bb: 2 })
      expect(keysOf(await other.find(Item, 'value', range({}), { after }))).toEqual(['bb', 'c', 'd', 'e'])
      expect(keysOf(await other.find(Item, 'value', range({ gt: 3 }), { after }))).toEqual(['e'])
      expect(keysOf(await other.find(Item, 'value', range({ gte: 2, lte: 3 })))).toEqual([
        'aa',
        'bb',
        'c',
        'd',
      ])
      await expect(app.find(Item, 'tenant', range({}), { after })).rejects.toThrow(
        'not a cursor of this index',
      )
      await expect(app.find(Item, 'value', range({}), { after: 'c' })).rejects.toThrow('pass `next`')
    }))

  test('[OQ2] take matches a whole compound value', () =>
    run(async ({ apps: [app] }) => {
      await fill(app, { [keyIn(2)]: ['n', 1], b: ['n', 1, 0], c: 'n' })
      const taken = await app.transaction(async tx => {
        await tx.get(Item, 'own').set(['n', 1])
        const take = async () => (await tx.take(Item, 'value', ['n', 1]))?.key
        return [await take(), await take(), await take()]
      })
      expect(taken).toEqual([keyIn(2), 'own', undefined])
    }))

  test('[OQ1] a snapshot has the order of a list', () =>
    run(async ({ apps: [app] }) => {
      await fill(app, { a: 1, 'a-1': 1, 'a/x': 1 })
      expect(keysOf(await app.list(Item, ''))).toEqual(['a', 'a-1', 'a/x'])
      const { actors } = await next(app.watch(Item, ''))
      expect(keysOf(actors)).toEqual(['a', 'a-1', 'a/x'])
    }))

  test('[OQ7] unreadable actors are reported, and do not shorten a page', () =>
    run(async ({ apps: [app, other] }) => {
      await fill(other, { a: 1, b: [null], c: 1, d: [{}], e: 1 }, Unindexed)
      const found = await app.find(Item, 'value', range({ gt: 0 }), { limit: 1, allowIncomplete: true })
      expect([keysOf(found), keysOf(found.unreadable).sort()]).toEqual([['a'], ['b', 'd']])
      const exact = await app.find(Item, 'value', 1, {
        limit: 2,
        reverse: true,
        after: 'd',
        allowIncomplete: true,
      })
      expect([keysOf(exact), keysOf(exact.unreadable)]).toEqual([['c', 'a'], ['b']])
      await expect(app.count(Item, 'value', 1)).rejects.toThrow('the count is unknown')
      expect(await app.count(Item)).toBe(5)
    }, Unindexed))
})

test('[OQ6] a caller that cannot catch up reads from another member', () =>
  oneGroup(async ({ apps: [app] }) => {
    await fill(
      app,
      Object.fromEntries(Array.from({ length: 1_010 }, (_, at) => [`a/${1_000 + at}`, at % 1_000])),
    )
    vi.spyOn(app.wiring.groups.all[0].changeStream, 'point', 'get').mockReturnValue(0)
    expect(keysOf(await app.find(Item, 'value', range({ gt: 0 }), { limit: 3 }))).toEqual([
      'a/1001',
      'a/2001',
      'a/1002',
    ])
    expect(keysOf(await app.list(Item, 'a/', { reverse: true, limit: 2 }))).toEqual(['a/2009', 'a/2008'])
  }))

test('[OQ6] the order is that of the caller if the same ID gives members other values', () => {
  const scaled = (by: number) =>
    variant({ index: { value: (item: { value: number }) => item.value * by }, indexIds: { value: 'scaled' } })
  const [Own, Other] = [scaled(1), scaled(-1)]
  return playGroups(
    at => [at === 0 ? Own : Other],
    async ({ apps: [app] }) => {
      await fill(app, { [keyIn(2, 'a')]: 1, [keyIn(2, 'b')]: 2 }, Own)
      expect(keysOf(await app.find(Own, 'value', range({}), { limit: 1 }))).toEqual([keyIn(2, 'a')])
    },
  )
})

test('[OQ2] [OQ3] invalid values and ranges are rejected', () =>
  oneGroup(async ({ apps: [app] }) => {
    const find = (match: unknown) => app.find(Item, 'value', match as never)
    await expect(find(range({ below: 1 } as never))).rejects.toThrow('no condition below')
    await expect(find(range({ prefix: undefined } as never))).rejects.toThrow(
      'prefix is undefined: use an array',
    )
    await expect(find(range({ prefix: [undefined] } as never))).rejects.toThrow('element 0 is undefined')
    await expect(find(range({ lt: Number.NaN } as never))).rejects.toThrow('is NaN')
    for (const match of [new Date(Number.NaN), range({ lt: new Date(Number.NaN) })])
      await expect(find(match)).rejects.toThrow('an invalid Date')
    await expect(fill(app, { a: [[1]] })).rejects.toThrow('element 0 is a value of type object')
    await expect(fill(app, { a: Array(17).fill(0) })).rejects.toThrow('17 elements')
    await expect(fill(app, { a: ['x'.repeat(900), 'x'] })).rejects.toThrow('901 characters')
    // @ts-expect-error: the first element is a string.
    expect(await app.find(Item, 'tenant', range({ prefix: [1] }))).toEqual([])
  }))

test('[OQ8] the key does not replace a default parameter', () => {
  const Released = variant({ index: { value: (item: { value: number }, least = 5) => item.value > least } })
  return play([Released], async ({ apps: [app] }) => {
    await fill(app, { a: 6 }, Released)
    expect(keysOf(await app.find(Released, 'value', true))).toEqual(['a'])
  })
})

test('[OQ4] a client pages through a range in a simulation', () =>
  simulate({ actors: [Item], clients: 1, seeds: 1 }, async app => {
    await fill(app as Application, { 'a/x': 2, 'a/y': -1, 'a/z': 2, 'b/x': 3 })
    const latest = (page: ListOptions) => app.find(Item, 'tenant', range({ prefix: ['a'] }), page)
    expect(await allPages(latest, { reverse: true, limit: 2 })).toEqual(['a/z', 'a/x', 'a/y'])
  }))

import { seededRandom } from '@synod/runtime/simulation'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { keyIn } from '../../app.fixture.ts'
import type { Application } from '../../application/application.ts'
import { RemoteClient } from '../groups/remote/client.ts'
import { actor } from '../model/actors/definition.ts'
import { range } from '../model/indexes/range.ts'
import type { Database, ListOptions } from '../model/reads.ts'
import { ChangeStream } from '../replica/change-stream.ts'
import { countLimits } from './count.ts'
import { Account, accountWith, deploy, numbered, open } from './deployments.fixture.ts'
import { offsetLimits } from './offset.ts'

const defaults = [{ ...countLimits }, { ...offsetLimits }]
afterEach(() => {
  vi.restoreAllMocks()
  Object.assign(countLimits, defaults[0])
  Object.assign(offsetLimits, defaults[1])
})

const keysOf = (listed: readonly { key: string }[]): string[] => listed.map(({ key }) => key)
const { round } = RemoteClient.prototype

/** Records the responses to requests for pages. With `ignoresSkip`, members do not see `skip`. */
function watchPages(ignoresSkip = false): { items: readonly unknown[]; skipped?: unknown }[] {
  const responses: ReturnType<typeof watchPages> = []
  vi.spyOn(RemoteClient.prototype, 'round').mockImplementation(async function (
    this: RemoteClient,
    group,
    query,
    options,
  ) {
    if (query.type !== 'page') return round.call(this, group, query, options)
    const seek = ignoresSkip && query.seek ? { ...query.seek, skip: undefined } : query.seek
    const response = await round.call(this, group, { ...query, seek } as never, options)
    responses.push(response as never)
    return response
  })
  return responses
}

type Value = number | string
const Item = actor({
  type: 'items',
  alwaysStore: false,
  state: () => ({ value: null as Value | null }),
  index: { value: item => item.value ?? undefined },
  on: { set: (item, value: Value | null) => void Object.assign(item, { value }) },
})
const itemWith = (changes: object) =>
  actor({ ...Item.definition, ...changes } as never) as unknown as typeof Item
const order = (a: Value, b: Value): number =>
  typeof a !== typeof b ? order(typeof a, typeof b) : a < b ? -1 : Number(a > b)

async function matchesModel(
  seed: number,
  writer: Application,
  readers: readonly Application[],
): Promise<void> {
  Object.assign(countLimits, { pageRows: 17 })
  Object.assign(offsetLimits, { pageRows: 11 })
  const random = seededRandom(seed)
  const heads = ['a', 'a-1', 'a0', 'a\0', 'B', '😀', '\uffff', keyIn(1), keyIn(3)]
  const key = () =>
    random.pick(heads) + random.pick(['', '/', '/x', '/x/y', '/x-', '/\0', '/\uffff', '/0', '/é'])
  const value = () => random.pick<Value>([-1.5, 0, 0, 0, 2, '', '\0', 'a', 'a', '😀'])
  const model = new Map<string, Value | null>()
  for (let step = 0; step < 10; step++) {
    const writes = new Map(Array.from({ length: 20 }, () => [key(), random.chance(0.2) ? null : value()]))
    await Promise.all(Array.from(writes, ([key, value]) => writer.get(Item, key).set(value)))
    for (const [key, value] of writes) model.set(key, value)
    const reverse = random.chance(0.5)
    const sign = reverse ? -1 : 1
    const byKey = [...model]
      .flatMap(([key, value]) => (value === null ? [] : [{ key, value }]))
      .sort((a, b) => sign * order(a.key, b.key))
    const byValue = byKey.toSorted((a, b) => sign * order(a.value, b.value))
    const [prefix, exact, bound] = [random.pick(['', '', 'a/', 'a/x/', '😀/']), value(), value()]
    const match = range(random.pick([{}, { gte: bound }]))
    const isInRange = (one: Value) => !('gte' in match) || (typeof one === typeof bound && one >= bound)
    for (const app of readers) {
      const queries = [
        {
          all: keysOf(byKey.filter(({ key }) => key.startsWith(prefix))),
          read: (options: ListOptions) => app.list(Item, prefix, options),
          count: () => app.count(Item, prefix),
        },
        {
          all: keysOf(byKey.filter(({ value }) => value === exact)),
          read: (options: ListOptions) => app.find(Item, 'value', exact, options),
          count: () => app.count(Item, 'value', exact),
        },
        {
          all: keysOf(byValue.filter(({ value }) => isInRange(value))),
          read: (options: ListOptions) => app.find(Item, 'value', match, options),
          count: () => app.count(Item, 'value', match),
        },
      ]
      for (const { all, read, count } of queries) {
        expect(await count()).toBe(all.length)
        let [start, after]: [number, string | undefined] = [0, undefined]
        do {
          const offset = random.pick([0, 1, 3, 11, 12, 25, Math.max(0, all.length - start), 2 ** 53 - 1])
          const limit = random.chance(0.3) ? undefined : random.pick([1, 4])
          const page = await read({ offset, limit, reverse, after })
          const expected = all.slice(start + offset).slice(0, limit)
          expect([keysOf(page), page.next !== undefined]).toEqual([expected, expected.length === limit])
          start += offset + page.length
          after = page.next
        } while (after !== undefined)
      }
    }
  }
}

test.each([
  ['one group', 1, undefined, false],
  ['five groups', 2, 3, false],
  ['members that do not skip', 3, undefined, true],
])('[OQ21] [OQ23] [OQ24] random counts and offsets match a model with %s', (_, seed, replicas, ignoresSkip) =>
  deploy({ actors: [Item], replicas }, ({ members: [writer, member], connect }) => {
    watchPages(ignoresSkip)
    const client = connect({ actors: [Item] })
    return matchesModel(seed, writer, ignoresSkip ? [client] : [member, client])
  }),
)

test('[OQ23] [OQ24] counts and offsets match a model if the members have another index', () =>
  deploy({ actors: [itemWith({ index: { value: () => 1 } })] }, ({ connect }) => {
    const client = connect({ actors: [Item], logger: () => {} })
    return matchesModel(4, client, [client])
  }))

test.each([
  ['one group', undefined, 1],
  ['five groups', 3, 5],
])('[OQ23] a client gets only a number from each of %s', (_, replicas, groups) =>
  deploy({ replicas }, async ({ members: [member], connect }) => {
    for (let group = 0; group < 5; group++) await open(member, numbered(`${keyIn(group)}/`, 210))
    const client = connect()
    const responses = watchPages()
    const requestsFor = async (count: Promise<number>, expected: number): Promise<number> => {
      expect(await count).toBe(expected)
      expect(responses.flatMap(({ items }) => items)).toEqual([])
      return responses.splice(0).length
    }
    expect(await requestsFor(client.count(Account, 'balance', 1), 1_050)).toBe(groups)
    expect(await requestsFor(client.count(Account), 1_050)).toBe(groups)
    expect(await requestsFor(client.count(Account, `${keyIn(2)}/`), 210)).toBe(1)
  }),
)

test('[OQ23] a count is right if only some groups report a number', () =>
  deploy({ replicas: 3 }, async ({ members: [member], connect }) => {
    Object.assign(countLimits, { pageRows: 7 })
    for (let group = 0; group < 5; group++) await open(member, numbered(`${keyIn(group)}/`, 20))
    vi.spyOn(RemoteClient.prototype, 'round').mockImplementation(function (
      this: RemoteClient,
      group,
      query,
      options,
    ) {
      const ignoresSkip = query.type === 'page' && group.name === 'app.2'
      const sent = ignoresSkip ? { ...query, seek: { ...query.seek, skip: undefined } } : query
      return round.call(this, group, sent as never, options)
    })
    expect(await connect().count(Account, 'balance', 1)).toBe(100)
  }))

test('[OQ23] a count in many steps is one snapshot, and outlasts its deadline', () =>
  deploy({ deadlineMs: 1_000 }, async ({ members: [member, writer], connect, environment }) => {
    Object.assign(countLimits, { pageRows: 100 })
    const keys = numbered('a/', 600)
    await open(writer, keys)
    // Most calls then make no progress, and the others count 100 further entries.
    const { storedIndex } = ChangeStream.prototype
    let calls = 0
    vi.spyOn(ChangeStream.prototype, 'storedIndex').mockImplementation(function (this: ChangeStream, name) {
      const index = storedIndex.call(this, name)
      const skip = index?.skip.bind(index)
      if (index === undefined || skip === undefined) return index
      index.skip = (scan, max) => {
        if (++calls >= 2_400) return skip(scan, max)
        if (calls % 300 === 0) skip(scan, calls / 3)
        return undefined
      }
      return index
    })
    let isCounting = true
    const moving = (async () => {
      // Each write moves an entry between the two ends of the range.
      for (let round = 0; isCounting; round++) {
        await writer.get(Account, keys[round] as string).set({ balance: 2 })
        await environment.sleep(20)
      }
    })()
    const startMs = environment.nowMs()
    const responses = watchPages()
    const counts = await Promise.all([member, connect()].map(app => app.count(Account, 'balance', range({}))))
    isCounting = false
    await moving
    expect(counts).toEqual([600, 600])
    expect(environment.nowMs() - startMs).toBeGreaterThan(1_000)
    expect(responses.map(({ skipped }) => skipped)).toContain('pending')
  }))

describe.each([
  ['one group', undefined],
  ['five groups', 3],
])('with %s', (_, replicas) => {
  test('[OQ21] [OQ24] an unreadable actor counts towards an offset if it has a position', () =>
    deploy({ replicas }, async ({ members: [member], connect }) => {
      const Newer = accountWith({ version: 2 })
      await open(member, ['a', 'c', 'e', 'f'])
      for (const key of ['b', 'd'])
        await connect({ actors: [Newer] })
          .get(Newer, key)
          .add(1)
      const options = { offset: 2, limit: 2, allowIncomplete: true }
      for (const app of [member, connect()]) {
        const pages = [
          await app.list(Account, '', options),
          await app.find(Account, 'balance', 1, options),
          await app.find(Account, 'balance', range({}), options),
        ]
        expect(pages.map(page => `${keysOf(page)} without ${keysOf(page.unreadable).sort()}`)).toEqual([
          'c,e without d',
          'c,e without d',
          'e,f without b,d',
        ])
        expect(await app.count(Account)).toBe(6)
        for (const match of [1, range({ gt: 5 })])
          await expect(app.count(Account, 'balance', match)).rejects.toThrow('the count is unknown')
      }
    }))
})

test('[OQ24] skipped states do not count towards the size of a page', () =>
  deploy({}, async ({ members: [member], connect }) => {
    const keys = numbered('a/', 45)
    await open(member, keys, 'x'.repeat(900_000))
    const client = connect()
    for (const ignoresSkip of [false, true]) {
      watchPages(ignoresSkip)
      expect(keysOf(await client.find(Account, 'balance', 1, { offset: 40 }))).toEqual(keys.slice(40))
    }
  }))

test.each([{}, { replicas: 3 }])(
  '[OQ40] until ends a page of the application as in a query, with %j',
  layout =>
    deploy(layout, async ({ members: [app], connect }) => {
      const client = connect()
      await open(app, ['a', 'b', 'b/1', 'c', 'd'])
      const pages = [
        (db: Database, options: ListOptions) => db.list(Account, '', options),
        (db: Database, options: ListOptions) => db.find(Account, 'balance', 1, options),
        (db: Database, options: ListOptions) => db.find(Account, 'balance', range({ gte: 0 }), options),
      ]
      for (const page of pages)
        for (const reverse of [false, true]) {
          const all = keysOf(await page(app, { reverse }))
          const after = (await page(app, { reverse, limit: 1 })).next
          for (const limit of [2, 3]) {
            const options = { reverse, after, until: (await page(app, { reverse, limit })).next }
            const results = [page(app, options), page(client, options), app.query(db => page(db, options))]
            for (const result of await Promise.all(results))
              expect(keysOf(result)).toEqual(all.slice(1, limit))
          }
        }
    }),
)

test('[OQ40] an invalid until is rejected, and null means none', () =>
  deploy({}, async ({ members: [app] }) => {
    for (const until of [1, new Date(0), {}])
      await expect(app.list(Account, '', { until } as never)).rejects.toThrow(TypeError)
    await open(app, ['a'])
    expect(await app.list(Account, '', { until: null })).toHaveLength(1)
    const find = (db: Pick<Database, 'find'>) => db.find(Account, 'balance', range({}), { until: 'a' })
    await expect(find(app)).rejects.toThrow('is not a cursor')
    await expect(app.query(find)).rejects.toThrow('is not a cursor')
  }))

test('[OQ25] an invalid offset is rejected', () =>
  deploy({}, async ({ members: [app] }) => {
    for (const offset of ['1', null, -1, 0.5, Number.NaN, Number.POSITIVE_INFINITY, 1n, {}])
      await expect(app.list(Account, '', { offset } as never)).rejects.toThrow('use an integer of at least 0')
  }))

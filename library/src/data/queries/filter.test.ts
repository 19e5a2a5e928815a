import { seededRandom } from '@synod/runtime/simulation'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { keyIn } from '../../app.fixture.ts'
import type { Application } from '../../application/application.ts'
import { actor, counter, each, query, range } from '../../index.ts'
import { Lot, observe, playLive, sleep } from '../../live/live.fixture.ts'
import { RemoteClient } from '../groups/remote/client.ts'
import type { Database } from '../model/reads.ts'
import { deploy } from './deployments.fixture.ts'
import { filterLimits } from './filter.ts'

const defaults = { ...filterLimits }
afterEach(() => {
  vi.restoreAllMocks()
  Object.assign(filterLimits, defaults)
})

const Issue = actor({
  type: 'issues',
  state: () => ({ priority: 0, isOpen: false, labels: [] as string[] }),
  index: { priority: 'priority', label: each(['labels', 'priority']) },
})
type Fields = { priority: number; isOpen: boolean; labels: string[] }
const actors = [Issue]
const filter = (issue: Fields) => issue.isOpen
const keysOf = (listed: readonly { key: string }[]) => listed.map(({ key }) => key)
const compare = <T>(a: T, b: T) => (a < b ? -1 : Number(a > b))

async function create(app: Application, count: number, fieldsAt: (at: number) => Partial<Fields>) {
  for (let from = 0; from < count; from += 300)
    await app.transaction(async tx => {
      for (let at = from; at < Math.min(count, from + 300); at++)
        await tx.get(Issue, `p/${1_000 + at}`).create(fieldsAt(at))
    })
}

describe.each([undefined, 3])('with replicas %s', replicas => {
  test.each([1, 2])('[QF1, QF3, QF4] pages equal those of a model, seed %i', seed =>
    deploy({ actors, replicas }, async ({ members: [writer, member], connect }) => {
      Object.assign(filterLimits, { pageRows: 7 })
      const random = seededRandom(seed)
      const client = connect({ actors })
      const model = new Map<string, Fields>()
      const write = (): [string, Fields] => [
        `${random.pick(['a', 'a-1', keyIn(1), keyIn(3)])}/${random.pick([...'0123456789'])}`,
        {
          priority: random.pick([1, 2, 3]),
          isOpen: random.chance(0.4),
          labels: ['bug', 'docs'].filter(() => random.chance(0.6)),
        },
      ]
      const apply = async (
        tx: Parameters<Parameters<Application['transaction']>[0]>[0],
        writes: [string, Fields][],
      ) => {
        for (const [key, fields] of writes)
          await ((await tx.exists(Issue, key))
            ? tx.get(Issue, key).update(fields)
            : tx.get(Issue, key).create(fields))
      }
      for (let step = 0; step < 15; step++) {
        const writes = Array.from({ length: 5 }, write)
        for (const [key, fields] of writes) model.set(key, fields)
        const rows = [...model].sort(([a], [b]) => compare(a, b))
        const byPriority = rows.toSorted(([, a], [, b]) => a.priority - b.priority)
        const [entries, read] = random.pick<
          [typeof rows, (db: Database, options: object) => ReturnType<Database['list']>]
        >([
          [rows, (db, options) => db.list(Issue, '', options)],
          [rows.filter(([key]) => key.startsWith('a/')), (db, options) => db.list(Issue, 'a/', options)],
          [
            rows.filter(([, { priority }]) => priority === 2),
            (db, options) => db.find(Issue, 'priority', 2, options),
          ],
          [byPriority, (db, options) => db.find(Issue, 'priority', range({}), options)],
          [
            ['bug', 'docs'].flatMap(label => byPriority.filter(([, { labels }]) => labels.includes(label))),
            (db, options) => db.find(Issue, 'label', range({}), options),
          ],
        ])
        const reverse = random.chance(0.5)
        const limit = random.pick([1, 3, 50, 0]) || undefined
        const maxExamined = random.pick([0, 0, 0, 1, 4, 9]) || undefined
        const offset = maxExamined === undefined ? random.pick([0, 0, 2]) : 0
        const expected = (reverse ? entries.toReversed() : entries)
          .filter(([, one]) => filter(one))
          .slice(offset)
        const check = async (db: Database, mayRepeat = false) => {
          const keys: string[] = []
          let after: string | undefined
          do {
            const examined = new Set<string>()
            const counted = (issue: Fields, key: string) => examined.add(key) && filter(issue)
            const options = { filter: counted, reverse, after, offset: after === undefined ? offset : 0 }
            const page = await read(db, { ...options, limit, maxExamined })
            if (!mayRepeat) expect(examined.size).toBeLessThanOrEqual(maxExamined ?? entries.length)
            if (page.next !== undefined) {
              if (maxExamined === undefined) expect(page).toHaveLength(limit ?? 0)
              expect(keysOf(await read(db, { ...options, until: page.next }))).toEqual(keysOf(page))
            }
            keys.push(...keysOf(page))
            after = page.next
          } while (after !== undefined)
          return keys
        }
        const inTransaction = await random.pick([writer, client]).transaction(async tx => {
          await apply(tx, writes)
          return check(tx)
        })
        await member.count(Issue)
        const reader = random.pick([member, client])
        for (const keys of [inTransaction, await check(reader, true), await reader.query(check)])
          expect(keys).toEqual(expected.map(([key]) => key))
      }
    }),
  )
})

test('[QF2] a call throws beyond the bound, unless it accepts short pages', () =>
  deploy({ actors }, async ({ members: [app] }) => {
    Object.assign(filterLimits, { examined: 20 })
    await create(app, 20, at => ({ isOpen: at === 0 }))
    expect(keysOf(await app.list(Issue, '', { filter, limit: 2 }))).toEqual(['p/1000'])
    await app.get(Issue, 'p/2000').create({ isOpen: true })
    const message = /examined 20 issues, of which 1 matched: use a more selective index, or pass maxExamined/
    for (const limit of [2, undefined]) {
      await expect(app.list(Issue, '', { filter, limit })).rejects.toThrow(message)
      await expect(app.transaction(tx => tx.list(Issue, '', { filter, limit }))).rejects.toThrow(message)
    }
    const page = await app.list(Issue, '', { filter, limit: 2, maxExamined: 20 })
    expect([keysOf(page), page.next]).toEqual([['p/1000'], 'p/1019'])
  }))

test('[QF1, QF3, QF6] invalid options are named', () =>
  deploy({ actors }, async ({ members: [app] }) => {
    await create(app, 2, () => ({}))
    const list = (options: object) => app.list(Issue, '', options)
    await expect(list({ filter: async () => Promise.reject(new Error('late')) })).rejects.toThrow(
      'returned a promise',
    )
    await expect(list({ filter, maxExamined: 0 })).rejects.toThrow(
      'maxExamined is 0 (a number): use an integer from 1 to 10000',
    )
    await expect(list({ filter, maxExamined: 5, offset: 1 })).rejects.toThrow(
      'cannot be combined with offset',
    )
    await expect(list({ filter: () => JSON.parse('{') })).rejects.toThrow(SyntaxError)
    await expect(app.query(db => db.list(Issue, '', { filter: 'open' as never }))).rejects.toThrow(
      'use a function',
    )
    await expect(list({ filter: 'open' })).rejects.toThrow('use a function')
    const page = await list({ filter: () => true, maxAgeMs: 1_000 })
    expect([page.ageMs, page.unreadable, Object.keys(page)]).toEqual([0, [], ['0', '1']])
  }))

test('[QF1] the filter gets the key and a copy of the state, and only the result gets counters', () => {
  const Post = actor({
    type: 'posts',
    state: () => ({ title: '', views: counter(0) }),
    on: {
      view(post, title: string) {
        post.title = title
        post.views.add(1)
      },
    },
  })
  return deploy({ actors: [Post] }, async ({ members: [app] }) => {
    for (const key of ['a', 'b']) await app.get(Post, key).view(key)
    const [page, unfiltered] = await app.query(async db => [
      await db.list(Post, '', {
        limit: 2,
        counters: true,
        filter: (post, key) => !('views' in post) && (key === 'b' || !Object.assign(post, { title: '' })),
      }),
      await db.list(Post, '', { limit: 2 }),
    ])
    expect(page).toEqual([{ key: 'b', state: { title: 'b', views: 1 } }])
    expect(unfiltered?.map(({ state }) => state.title)).toEqual(['a', 'b'])
  })
})

test('[QF4] a transaction can examine all the rows that it may read, and names the filter beyond that', () =>
  deploy({ actors }, async ({ members: [app] }) => {
    await create(app, 1_100, at => ({ isOpen: at === 899 }))
    const first = (limit: number) =>
      app.transaction(async tx => keysOf(await tx.list(Issue, '', { filter, limit })))
    expect(await first(1)).toEqual(['p/1899'])
    await expect(first(2)).rejects.toThrow('including those that a filter rejects')
  }))

test('[QF4] transactions that open an issue only if none is open do not both commit', () =>
  deploy({ actors }, async ({ members }) => {
    await create(members[0], 9, () => ({}))
    const open = (app: Application, at: number) =>
      app.transaction(async tx => {
        const others = await tx.find(Issue, 'priority', 0, { filter, limit: 1 })
        if (others.length === 0) await tx.get(Issue, `p/${1_000 + 3 * at}`).update({ isOpen: true })
      })
    await Promise.all(members.map(open))
    expect(await members[0].list(Issue, '', { filter })).toHaveLength(1)
  }))

test('[QF5, QF6] a client gets a snapshot while writes keep moving the matches between its pages', () =>
  deploy({ actors }, async ({ members: [app], connect }) => {
    Object.assign(filterLimits, { pageRows: 50 })
    await create(app, 1_200, at => ({ priority: at, isOpen: at % 300 === 0 }))
    const client = connect({ actors })
    const random = seededRandom(1)
    let isDone = false
    const move = async (key: string) => {
      while (!isDone) await app.get(Issue, key).update({ priority: 1_200 * random.next() })
    }
    const writers = Promise.all(['p/1000', 'p/1300', 'p/1600', 'p/1900'].map(move))
    const requests = vi.spyOn(RemoteClient.prototype, 'round')
    try {
      for (let round = 0; round < 3; round++) {
        const page = await client.find(Issue, 'priority', range({}), { filter, limit: 10 })
        expect(keysOf(page).sort()).toEqual(['p/1000', 'p/1300', 'p/1600', 'p/1900'])
      }
    } finally {
      isDone = true
      await writers
    }
    expect(requests.mock.calls.filter(([, { type }]) => type === 'page').length).toBeLessThan(3 * 40)
  }))

test('[QF4] a live query follows the actors that enter and leave its filter', async () => {
  const open = query({
    run: async db => keysOf(await db.find(Issue, 'priority', range({}), { filter, limit: 2 })).join(),
  })
  await playLive(
    { open },
    async ({ apps: [app], connect }) => {
      await create(app, 30, at => ({ priority: at, isOpen: at % 10 === 9 }))
      const seen = [0, 3].map(at => observe(connect(at)[0].open))
      const after = async (key: string, isOpen: boolean) => {
        await app.get(Issue, key).update({ isOpen })
        await sleep(1_500)
        return seen.map(one => one.data())
      }
      expect(await after('p/1009', true)).toEqual(Array(2).fill('p/1009,p/1019'))
      expect(await after('p/1012', true)).toEqual(Array(2).fill('p/1009,p/1012'))
      expect(await after('p/1009', false)).toEqual(Array(2).fill('p/1012,p/1019'))
      expect(await after('p/1012', false)).toEqual(Array(2).fill('p/1019,p/1029'))
    },
    { actors: [Lot, Issue] },
  )
})

test('[QF4] the rejected actors may exceed the size limit of a list', () => {
  const Document = actor({ type: 'documents', state: () => ({ number: 0, text: '' }) })
  return deploy({ actors: [Document], replicas: 3 }, async ({ members: [app] }) => {
    const text = 'x'.repeat(500_000)
    for (let number = 0; number < 70; number++)
      await app.get(Document, `${100 + number}`).create({ number, text })
    await expect(app.query(db => db.list(Document, ''))).rejects.toThrow('exceeds 32 MB')
    const examined: number[] = []
    const page = await app.list(Document, '', {
      filter: ({ number }) => examined.push(number) > 0 && number % 23 === 0,
    })
    expect(keysOf(page)).toEqual(['100', '123', '146', '169'])
    expect(new Set(examined).size).toBe(70)
  })
})

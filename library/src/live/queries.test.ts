import { AsyncLocalStorage } from 'node:async_hooks'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { z } from 'zod'
import { GroupReader } from '../data/groups/pages.ts'
import { checked } from '../data/model/actors/schema.ts'
import { actor, mutation, PublicError, type QueryDatabase, query, range, serve, simulate } from '../index.ts'
import { auction, Lot, observe, playLive, sleep } from './live.fixture.ts'

const Paging = z
  .object({ limit: z.number(), after: z.string(), until: z.string(), reverse: z.boolean() })
  .partial()

describe.each([
  ['a member', 1],
  ['a client', 3],
])('a query on %s', (_, at) => {
  test('[LQ2] runs again only for its keys and for its range up to the last row', () => {
    let runs = 0
    const page = query({
      async run(db) {
        runs++
        await Promise.all([db.read(Lot, 'own'), db.list(Lot, 'p/')])
        return (await db.find(Lot, 'byPrice', range({ prefix: ['art'] }), { limit: 2 }))
          .map(({ key }) => key)
          .join()
      },
    })
    return playLive({ page }, async ({ apps: [app], connect }) => {
      const set = (key: string, category: string, price: number) => app.get(Lot, key).set({ category, price })
      await Promise.all([set('a', 'art', 10), set('b', 'art', 20), set('c', 'art', 30)])
      const seen = observe(connect(at)[0].page)
      const after = async (write: Promise<unknown>) => {
        const before = runs
        await write.then(() => sleep(300))
        return [runs - before, seen.data()]
      }
      await sleep(300)
      const outside = [
        set('c', 'art', 21),
        set('d', 'cars', 1),
        set('q/1', '', 1),
        set('own2', 'ar', 1),
        app.get(Lot, 'a').view(),
      ]
      expect(await after(Promise.all(outside))).toEqual([0, 'a,b'])
      expect(await after(app.get(Lot, 'own').view())).toEqual([1, 'a,b'])
      expect(await after(set('p/1', '', 1))).toEqual([1, 'a,b'])
      expect(seen.states).toHaveLength(1)
      expect(await after(set('d', 'art', 15))).toEqual([1, 'a,d'])
      expect(await after(set('a', 'cars', 10))).toEqual([1, 'd,b'])
      expect(await after(app.get(Lot, 'd').remove())).toEqual([1, 'b,c'])
    })
  })

  test('[LQ1] stays consistent and current while its rows change during every run', () => {
    const both = query({
      async run(db) {
        const { state } = await db.read(Lot, 'a')
        await sleep(40)
        const [cheapest] = await db.find(Lot, 'byPrice', range({ prefix: ['art'] }), { limit: 1 })
        return [state.price, cheapest?.state.price ?? 0]
      },
    })
    return playLive({ both }, async ({ apps: [app], connect }) => {
      const seen = observe(connect(at)[0].both)
      for (let price = 1; price <= 80; price++) {
        await app.transaction(async tx => {
          await tx.get(Lot, 'a').set({ price })
          await tx.get(Lot, `b${price - 1}`).remove()
          await tx.get(Lot, `b${price}`).set({ category: 'art', price })
        })
        await sleep(5)
      }
      expect(seen.states.length).toBeGreaterThan(3)
      expect(seen.states.filter(({ data, isStale }) => isStale || data?.[0] !== data?.[1])).toEqual([])
    })
  })
})

test.each([false, true])('[LQ2] pages that end at a cursor leave no gap (reverse: %s)', reverse => {
  const page = query({
    args: Paging,
    run: (db, _, paging) => db.find(Lot, 'byPrice', range({}), { ...paging, reverse }),
  })
  return playLive({ page }, async ({ apps: [app], connect }) => {
    const add = (price: number) => app.get(Lot, `${price}`).set({ category: 'art', price })
    await Promise.all([2, 4, 6, 8].map(add))
    const [client] = connect()
    const { next } = await client.page.read({ limit: 2 })
    const pages = [observe(client.page, { until: next }), observe(client.page, { after: next })]
    await Promise.all([3, 5, 7].map(add))
    await sleep(300)
    expect(
      pages.map(({ data }) =>
        data()
          ?.map(({ key }) => key)
          .join(''),
      ),
    ).toEqual(reverse ? ['876', '5432'] : ['234', '5678'])
  })
})

test('[LQ4] equal queries share a run, until it reads the caller', () => {
  const request = new AsyncLocalStorage<string>()
  const contexts: unknown[] = []
  const lot = query({
    args: z.object({ a: z.number(), b: z.number() }),
    async run(db, caller) {
      contexts.push(request.getStore())
      const { price } = (await db.read(Lot, 'a')).state
      return price < 2 ? price : { ...caller }.user
    },
  })
  return playLive({ lot }, async ({ apps: [app], connect, endpoint }) => {
    const args = [
      { a: 1, b: 2 },
      { b: 2, a: 1 },
    ]
    const all = args.map((own, at) =>
      request.run('first', () => observe(connect(0, { token: `u${at}` })[0].lot, own)),
    )
    for (const runs of [1, 2, 4]) {
      await sleep(300)
      expect(contexts).toEqual(Array(runs).fill(undefined))
      await request.run('writer', () => app.get(Lot, 'a').raise('x'))
    }
    expect(all.map(({ states }) => states.map(({ data }) => data))).toEqual([
      [0, 1, 'u0'],
      [0, 1, 'u1'],
    ])
    for (const { stop } of all) stop()
    await sleep(10)
    expect(endpoint(0).usage()).toMatchObject({ subscriptions: 0, queries: 0 })
    expect(endpoint(0).queries.bytes).toBe(0)
  })
})

test('[LQ5, LQ12] a query that throws recovers, and reveals only public errors', () => {
  const lot = query({
    async run(db) {
      const { price } = (await db.read(Lot, 'a')).state
      if (price === 1) throw new PublicError('closed')
      if (price === 2) throw new Error('password')
      return price
    },
  })
  return playLive({ lot }, async ({ apps: [app], connect, logs }) => {
    const [client, { received }] = connect()
    const { states } = observe(client.lot)
    for (const ms of [200, 200, 2_500]) await sleep(ms).then(() => app.get(Lot, 'a').raise('x'))
    await sleep(300)
    expect(states.map(({ data, error }) => data ?? error?.code)).toEqual([0, 'REJECTED', 'INTERNAL', 3])
    expect(received.join()).not.toContain('password')
    const entry = { errorId: states[2]?.error?.id, err: { message: 'password' } }
    expect(logs).toMatchObject([entry, entry])
  })
})

test('[LQ2] a query must not read through the application', () => {
  let read = async (): Promise<unknown> => 0
  return playLive({ untracked: query({ run: () => read() }) }, async ({ apps: [app], connect, logs }) => {
    read = () => app.read(Lot, 'a')
    await expect(connect()[0].untracked.read()).rejects.toMatchObject({ code: 'INTERNAL' })
    expect(logs).toMatchObject([{ err: { message: expect.stringContaining('inside a query') } }])
  })
})

describe('[LQ9] beside an actor of newer code', () => {
  const define = (version: number, step = () => ({ n: 0 })) =>
    actor({
      type: 'notes',
      version,
      migrations: { [version]: { from: [], to: ['n'], run: step } },
      state: () => ({ n: 0, tag: 'x' }),
      index: { n: 'n', tag: 'tag', computed: note => note.n },
      on: { add: note => ++note.n, remove: (_note, _, { deleteActor }) => deleteActor() },
    })
  const [Old, New] = [define(2), define(3)]
  const lengthOf = (read: (db: QueryDatabase) => Promise<readonly unknown[]>) =>
    query({ run: async db => (await read(db)).length })
  const queries = {
    list: lengthOf(db => db.list(Old, '')),
    filtered: lengthOf(db => db.list(Old, '', { filter: () => true })),
    byTag: lengthOf(db => db.find(Old, 'tag', 'x')),
    byMigrated: lengthOf(db => db.find(Old, 'n', 1)),
    byFunction: lengthOf(db => db.find(Old, 'computed', 1)),
    count: query({ run: db => db.count(Old, 'n', 1) }),
    countByFunction: query({ run: db => db.count(Old, 'computed', 1) }),
  }
  const api = {
    ...queries,
    omitted: lengthOf(async db => (await db.list(Old, '', { allowIncomplete: true })).unreadable),
    total: mutation({ run: async tx => (await tx.list(Old, '')).length }),
  }

  test.each([0, 3])('lists and counts of process %i become stale, keep their data, and recover', at =>
    playLive(
      api,
      async ({ apps: [app, newer], connect }) => {
        for (const key of ['a', 'b']) await app.get(Old, key).add()
        const [client] = connect(at)
        const seen = Object.keys(queries).map(name => observe(client[name as 'list']))
        const omitted = observe(client.omitted)
        await sleep(1_000)
        newer.wiring.define([New])
        await newer.get(New, 'a').add()
        const total = client.total()
        await sleep(6_000)
        expect(omitted.last()).toMatchObject({ data: 1, isStale: false })
        await newer.get(New, 'a').remove()
        expect(await total).toBe(1)
        await sleep(6_000)
        const expected = [
          { data: 2, isStale: false },
          { data: 2, isStale: true },
          { data: 1, isStale: false },
        ]
        expect(seen.map(({ states }) => states)).toMatchObject(seen.map(() => expected))
      },
      { actors: [Lot, Old] },
    ),
  )

  test('a list still fails if a migration throws', () => {
    const Broken = define(3, () => {
      throw new Error('planned')
    })
    return playLive({ list: lengthOf(db => db.list(Broken, '')) }, async ({ apps: [app], connect }) => {
      await app.transaction(tx => tx.get(Old, 'a').add())
      await expect(connect()[0].list.read()).rejects.toMatchObject({ code: 'INTERNAL' })
    })
  })
})

test('[LQ5] in simulate, a query expires after a day of skipped time', () =>
  simulate({ actors: [Lot], faults: false }, async app => {
    const endsAt = Date.now() + 86_400_000
    const isOpen = query({
      run(db) {
        db.expiresAt(endsAt)
        return Date.now() < endsAt
      },
    })
    const client = serve(app, { api: { ...auction, isOpen }, authenticate: () => ({ user: 'u' }) }).client()
    const [open, price] = [observe(client.isOpen), observe(client.price, 'a')]
    expect([await client.raise('a'), price.data(), open.data()]).toEqual([1, 1, true])
    for (let hour = 0; hour < 25; hour++) await sleep(3_600_000)
    expect(open.states.map(({ data }) => data)).toEqual([true, false])
    expect(await client.raise('a')).toBe(2)
    expect(price.states.filter(({ isStale }) => isStale)).toEqual([])
  }))

test('[LQ1] a range that depends on the time stays current under constant writes', () => {
  const before = (time: number) => range({ prefix: ['art'], lt: time })
  const api = {
    single: query({ run: db => db.find(Lot, 'byPrice', before(Date.now())) }),
    several: query({ run: db => db.find(Lot, 'byPrice', before(db.now), { counters: true }) }),
  }
  return playLive(api, async ({ apps: [app], connect }) => {
    const [client] = connect(3)
    const seen = [observe(client.single), observe(client.several)]
    await sleep(300)
    for (let price = 1; price <= 80; price++) await app.get(Lot, 'a').set({ category: 'art', price })
    for (const { states } of seen) expect(states.length).toBeGreaterThan(5)
  })
})

test('[LQ4] a personal query does not wait for the run of another user', () =>
  playLive(
    { own: query({ run: (_, { user }) => (user === 'slow' ? new Promise(() => {}) : user) }) },
    async ({ connect }) => {
      observe(connect(0, { token: 'slow' })[0].own)
      await sleep(100)
      expect(await connect(0, { timeoutMs: 500 })[0].own.read()).toBe('guest')
    },
  ))

test('[LQ13] a schema that throws, or a read that fails early, causes no unhandled rejection', () => {
  const host = z.string().transform(text => new URL(text).host)
  const api = {
    host: query({ args: host, run: (_db, _, name) => name }),
    early: query({
      async run(db) {
        const reading = db.read(Lot, '')
        await sleep(100)
        return reading
      },
    }),
  }
  expect(() => checked(host, 'x', 'a host')).toThrow('that does not throw')
  return playLive(api, async ({ connect, logs }) => {
    const [client] = connect()
    await expect(client.host.read('x')).rejects.toMatchObject({ code: 'INTERNAL' })
    await expect(client.early.read()).rejects.toMatchObject({ code: 'INTERNAL' })
    expect(logs).toMatchObject([{ err: { message: 'Invalid URL' } }, { message: 'query early failed' }])
  })
})

test('[LQ16] slow reads of one connection do not pile up, and do not delay a query that it shares', () =>
  playLive(
    { ...auction, all: query({ args: z.number(), run: db => db.list(Lot, '') }) },
    async ({ connect }) => {
      const seek = vi.spyOn(GroupReader.prototype, 'seek').mockReturnValue(new Promise(() => {}))
      onTestFinished(() => seek.mockRestore())
      const [greedy] = connect(3)
      const lists = Array.from({ length: 50 }, (_, at) => observe(greedy.all, at))
      observe(greedy.price, 'a')
      await sleep(1_500)
      for (const { stop } of lists.slice(0, 10)) stop()
      await sleep(1_500)
      expect(await connect(3, { timeoutMs: 500 })[0].price.read('a')).toBe(0)
      expect(seek).toHaveBeenCalledTimes(4)
    },
  ))

test('[LQ16] runs that read more than expected take turns, and all of them finish', () => {
  let [holders, maxHolders] = [0, 0]
  const large = query({
    args: z.number(),
    async run(db) {
      const { length } = await db.list(Lot, 'p/')
      maxHolders = Math.max(maxHolders, ++holders)
      await sleep(100)
      holders--
      return length
    },
  })
  return playLive(
    { large },
    async ({ apps: [app], connect }) => {
      await app.get(Lot, 'p/a').set({ text: 'x'.repeat(20_000) } as never)
      const reads = Array.from({ length: 10 }, (_, at) => connect(3)[0].large.read(at))
      expect([await Promise.all(reads), maxHolders]).toEqual([Array(10).fill(1), 2])
    },
    { limits: { maxBytes: 100_000 } },
  )
})

test('[LQ4] an error whose data is the caller is not shared', () =>
  playLive(
    { denied: query({ run: (_, caller) => Promise.reject(new PublicError('denied', { caller })) }) },
    async ({ connect }) => {
      const seen = ['ann', 'bob'].map(token => observe(connect(0, { token })[0].denied))
      await sleep(300)
      expect(seen.map(({ states }) => states.map(({ error }) => error?.data))).toEqual([
        [{ caller: { user: 'ann' } }],
        [{ caller: { user: 'bob' } }],
      ])
    },
  ))

test('[LQ13] a read that the function has not awaited neither fails nor delays the result', () => {
  const errors: unknown[] = []
  const early = query({
    args: z.number(),
    run(db, _, microtasks) {
      const prefetch = async () => {
        for (let count = 0; count < microtasks; count++) await undefined
        await db.list(Lot, '')
      }
      prefetch().catch(error => errors.push(error))
    },
  })
  return playLive({ early }, async ({ connect }) => {
    const [client] = connect()
    for (let microtasks = 0; microtasks < 12; microtasks++)
      await client.early.read(microtasks).then(() => sleep(50))
    expect(errors).toEqual([])
  })
})

test('[SN4] a count and a page agree if a row leaves their range between the two reads', () => {
  const art = range({ prefix: ['art'] })
  const summary = query({
    async run(db) {
      const total = await db.count(Lot, 'byPrice', art)
      await sleep(200)
      return [total, (await db.find(Lot, 'byPrice', art)).length]
    },
  })
  return playLive({ summary }, async ({ apps: [app], connect }) => {
    const { states } = observe(connect()[0].summary)
    await sleep(2_000)
    await app.get(Lot, 'a').set({ category: 'art' })
    await sleep(100)
    await app.get(Lot, 'a').set({ category: 'sold' })
    await sleep(2_000)
    expect(new Set(states.flatMap(({ data }) => data?.join() ?? []))).toEqual(new Set(['0,0']))
  })
})

import { expect, onTestFinished, test, vi } from 'vitest'
import { z } from 'zod'
import { type LiveClient, type LiveError, withOptimisticUpdate } from '../browser/index.ts'
import { mutation, PublicError, query, serve, simulate, Unavailable } from '../index.ts'
import { board, renders } from './board.fixture.ts'
import { Lot, observe, playLive, sleep } from './live.fixture.ts'

/** `before` runs at the start of each attempt of `append`. */
const boardWith = (before: (text: string) => unknown, ordered = true) => ({
  ...board,
  append: mutation({
    ordered,
    args: z.tuple([z.string(), z.string()]),
    async run(tx, _, [key, text]) {
      await before(text)
      return tx.get(Lot, key).raise(text)
    },
  }),
})

const optimisticAppend = (client: LiveClient<typeof board>) =>
  withOptimisticUpdate(client.append, (store, [key, text]) =>
    store.update(client.log, key, log => [...log, text]),
  )

test.each([
  [true, 'abc'],
  [false, 'cba'],
])('[LQ23] with ordered: %s, a retried and a slow mutation commit as %s', (ordered, expected) => {
  let failures = 4
  const api = boardWith(
    text =>
      text === 'a' && failures-- > 0 ? Promise.reject(new Unavailable('busy')) : text === 'b' && sleep(80),
    ordered,
  )
  return playLive(api, async ({ connect }) => {
    const [client] = connect()
    await Promise.all([...'abc'].map(text => client.append(['log', text])))
    expect(await client.log.read('log')).toEqual([...expected])
  })
})

test('[LQ23] a mutation that has timed out on one member cannot commit after the next one on another', () =>
  playLive(
    boardWith(text => text === 'old' && sleep(4_000)),
    async ({ connect, endpoint }) => {
      const [client, network] = connect(0, { timeoutMs: 2_000 })
      await expect(client.append(['log', 'old'])).rejects.toMatchObject({ mayHaveTakenEffect: true })
      network.to = 1
      endpoint(0).disconnectAll()
      await client.append(['log', 'new'])
      await sleep(10_000)
      expect(await client.log.read('log')).toEqual(['new'])
    },
  ))

test('[LQ23] a mutation that the client has given up frees its place', () =>
  playLive(
    boardWith(text => text === 'stuck' && Promise.reject(new Unavailable('busy'))),
    async ({ connect }) => {
      const [client] = connect(0, { timeoutMs: 2_000 })
      await expect(client.append(['log', 'stuck'])).rejects.toMatchObject({ code: 'UNAVAILABLE' })
      expect(await client.append(['log', 'next'])).toBe(1)
    },
  ))

test.each([
  ['keeps failing', 1, () => Promise.reject(new Unavailable('busy')), 'rejected'],
  ['hangs', 1, () => new Promise(() => undefined), 'rejected'],
  ['is one of many slow ones', 50, () => sleep(1_000), 'fulfilled'],
])('[LQ23] a save does not time out behind a mutation that %s', (_, count, before, status) =>
  playLive(
    boardWith(text => text === 'earlier' && before()),
    async ({ connect }) => {
      const [client] = connect()
      const texts = [...Array(count).fill('earlier'), 'last']
      const outcomes = await Promise.allSettled(texts.map(text => client.append(['log', text])))
      expect(outcomes.slice(-2)).toMatchObject([{ status }, { status: 'fulfilled' }])
    },
  ),
)

test('[LQ23] the timeouts of mutations that all keep failing do not add up', () =>
  playLive(
    boardWith(() => Promise.reject(new Unavailable('busy'))),
    async ({ connect }) => {
      const [client] = connect()
      const calls = Promise.all(
        [...'abcdef'].map(text => client.append(['log', text]).catch(({ code }) => code)),
      )
      expect(await Promise.race([calls, sleep(61_000)])).toEqual(Array(6).fill('UNAVAILABLE'))
    },
  ))

test.each([
  ['unordered', 'append'],
  ['ordered', 'orderedAppend'],
] as const)(
  '[LQ23] an unordered mutation times out in time, although an earlier %s one ends late',
  (_, earlier) => {
    const before = (text: string) => (text === 'late' ? sleep(1_500) : new Promise(() => undefined))
    return playLive(
      { ...boardWith(before, false), orderedAppend: boardWith(before).append },
      async ({ connect }) => {
        const [client] = connect(0, { timeoutMs: 2_000 })
        const first = client[earlier](['log', 'late'])
        const second = client.append(['other', 'hangs']).catch(({ code }) => code)
        expect([await Promise.race([second, sleep(2_100)]), await first]).toEqual(['UNAVAILABLE', 1])
      },
    )
  },
)

test('[LQ23] a save that exceeds maxMutations waits for the slow ones before it', () =>
  playLive(
    boardWith(() => sleep(1_000)),
    async ({ connect }) => {
      const [client] = connect(0, { timeoutMs: 2_000 })
      expect(await Promise.all([...'abcdef'].map(text => client.append(['log', text])))).toEqual([
        1, 2, 3, 4, 5, 6,
      ])
    },
    { limits: { maxMutations: 2 } },
  ))

test('[LQ24] an optimistic call does not repeat the updates of earlier ones', () =>
  playLive(board, async ({ connect }) => {
    const [client] = connect()
    const price = observe(client.price, 'a')
    await sleep(300)
    const increment = vi.fn((price: number) => price + 1)
    const raise = withOptimisticUpdate(client.raise, store => store.update(client.price, 'a', increment))
    const calls = Array.from({ length: 50 }, () => raise('a'))
    expect([price.data(), increment.mock.calls.length]).toEqual([50, 50])
    await Promise.all(calls)
    expect(price.data()).toBe(50)
  }))

test('[LQ13, LQ23] the order holds if memory is short', () =>
  playLive(
    board,
    async ({ connect, endpoint }) => {
      const [client] = connect()
      const counts = await Promise.all([...'abcdefgh'].map(text => client.append(['log', text])))
      expect([counts, endpoint(0).mutationBytes]).toEqual([[1, 2, 3, 4, 5, 6, 7, 8], 0])
    },
    { limits: { maxBytes: 80_000 } },
  ))

test.each([
  ['the page closes', 3],
  ['its user is revoked', 1],
])('[LQ11, LQ23] if %s, %i of three queued mutations commit', (_, count) =>
  playLive(
    boardWith(() => sleep(300)),
    async ({ apps: [app], connect, endpoint }) => {
      const [client] = connect()
      const calls = Promise.allSettled([...'abc'].map(text => client.append(['log', text])))
      await sleep(100)
      if (count === 1) endpoint(0).revoke('guest')
      client.$close()
      await Promise.all([calls, sleep(3_000)])
      expect([await app.get(Lot, 'log').price(), endpoint(0).mutationBytes]).toEqual([count, 0])
    },
  ),
)

test('[LQ24] an optimistic update shows at once, never twice, and rolls back on failure', () =>
  playLive(
    boardWith(text => text === 'x' && Promise.reject(new PublicError('no')), false),
    async ({ connect }) => {
      const [client, network] = connect()
      const log = observe(client.log, 'log')
      await sleep(300)
      network.carry = () => sleep(20).then(() => true)
      const calls = [...'axb'].map(text => optimisticAppend(client)(['log', text]).catch(({ code }) => code))
      expect(log.data()).toEqual([...'axb'])
      expect(await Promise.all(calls)).toEqual([1, 'REJECTED', 2])
      expect(log.states.map(({ data }) => data?.join(''))).toEqual(['', 'a', 'ax', 'axb', 'ab'])
    },
  ))

test('[LQ24] an optimistic update that throws is reported, and changes nothing', () =>
  playLive(board, async ({ connect }) => {
    const report = vi.spyOn(console, 'error').mockReturnValue()
    onTestFinished(() => report.mockRestore())
    const [client] = connect()
    const price = observe(client.price, 'a')
    await sleep(300)
    await withOptimisticUpdate(client.raise, store => {
      store.updateAll(client.price, () => 100)
      throw new Error(`saw ${store.get(client.price, 'a')}`)
    })('a')
    expect([price.states, report.mock.calls]).toMatchObject([
      [{ data: 0 }, { data: 1 }],
      [[expect.any(String), { message: 'saw 100' }]],
    ])
  }))

const pick = <Item>(items: readonly Item[]) => items[Math.floor(Math.random() * items.length)] as Item
const seeds = Array.from(
  { length: Number(process.env.SEEDS ?? 9) },
  (_, at) => Number(process.env.SEED ?? 1) + at,
)

test.each(seeds)(
  '[LQ19, LQ23, LQ24] under faults, logs keep their order, and no render shows half a move: seed %i',
  { timeout: 300_000 },
  seed => {
    const [cards, columns] = [[...'abc'], ['todo', 'doing', 'done']]
    const api = boardWith(() =>
      pick([
        () => 0,
        () => 0,
        () => 0,
        () => sleep(pick([50, 1_500])),
        () => Promise.reject(pick([new Unavailable('busy'), new PublicError('no')])),
      ])(),
    )
    return simulate(
      { actors: [Lot], from: seed, seeds: 1, ...[{}, { clients: 2 }, { replicas: 3 }][seed % 3] },
      async app => {
        const live = serve(app, { api, authenticate: () => ({ user: 'u', expiresAt: Date.now() + 6_000 }) })
        const patient = live.client({ timeoutMs: 600_000 })
        for (const card of cards) await patient.move([card, 'todo'])
        const visit = async (key: string) => {
          const client = live.client({ token: 't', timeoutMs: pick([2_000, 30_000]) })
          const seen = renders(client, 'column', columns)
          const log = observe(client.log, key)
          const calls = []
          const outcomeOf = (call: Promise<unknown>) =>
            call.then(
              () => true,
              (error: LiveError) => (error.mayHaveTakenEffect ? undefined : false),
            )
          for (let at = 0; at < 20; at++) {
            calls.push(outcomeOf(pick([client.append, optimisticAppend(client)])([key, `${at}`])))
            void outcomeOf(client.move([pick(cards), pick(columns)]))
            await sleep(pick([0, 10, 80, 900]))
          }
          return { key, seen, log, outcomes: await Promise.all(calls) }
        }
        return Promise.all(['one', 'two'].map(visit))
      },
      async (app, visitors) => {
        await sleep(40_000)
        for (const { key, seen, log, outcomes } of visitors) {
          const stored = (await app.entries(Lot, key, 'bids')).entries.map(({ value }) => value)
          expect(stored).toEqual(
            outcomes.flatMap((outcome, at) => ((outcome ?? stored.includes(`${at}`)) ? `${at}` : [])),
          )
          expect(log.data()).toEqual(stored)
          for (const { data = [] } of log.states) expect(data).toEqual([...new Set(data)])
          const current = seen.filter(states => !states.some(({ isStale }) => isStale))
          const shown = current.map(states =>
            states
              .flatMap(({ data = [] }) => data.map(card => card.key))
              .sort()
              .join(''),
          )
          expect(new Set(shown)).toEqual(new Set(['abc']))
        }
      },
    )
  },
)

test.each([300, 800, 5_000])(
  '[LQ24] an input keeps every keystroke, although its query takes %i ms',
  delayMs => {
    const text = query({
      run: db => db.read(Lot, 'note').then(({ state }) => sleep(delayMs).then(() => state.category)),
    })
    return playLive({ ...board, text }, async ({ connect }) => {
      const [client] = connect()
      const input = observe(client.text)
      const save = withOptimisticUpdate(client.move, (store, [, typed]) =>
        store.updateAll(client.text, () => typed),
      )
      const [typed, calls] = ['0123456789'.repeat(6), [] as unknown[]]
      await sleep(6_000)
      for (const key of typed) await sleep(120).then(() => calls.push(save(['note', input.data() + key])))
      await Promise.all([...calls, sleep(15_000)])
      expect([input.last(), await client.text.read()]).toMatchObject([{ data: typed, isStale: false }, typed])
    })
  },
)

test.each([0, 700])(
  '[LQ24] a query of %i ms that loads again shows the calls that are still queued',
  delayMs => {
    const log = query({
      args: z.string(),
      run: (db, caller, key) =>
        Promise.all([board.log.run(db as never, caller, key as never) as string[], sleep(delayMs)]).then(
          ([entries]) => entries,
        ),
    })
    return playLive({ ...boardWith(() => sleep(80)), log }, async ({ connect }) => {
      const [client] = connect()
      const { states } = observe(client.log, 'log')
      const letters = [...'abcdefghijklmnopqrstuvwxyz']
      await sleep(1_000)
      const calls = letters.map(letter => optimisticAppend(client)(['log', letter]))
      await sleep(100)
      states.length = 0
      client.$reconnect()
      await Promise.all(calls)
      expect(new Set(states.map(({ data }) => data?.join()))).toEqual(new Set([undefined, letters.join()]))
    })
  },
)

import { expect, test, vi } from 'vitest'
import { z } from 'zod'
import { sliceLimits } from '../data/budget/time-slices.ts'
import { validateWithinLimit, validationLimits } from '../data/model/actors/bounded-validation.ts'
import { actor, range as indexRange, mutation, type QueryDatabase, query } from '../index.ts'
import { overrideLimits, range } from '../runs/workflows/workflows.fixture.ts'
import { auction, Lot, observe, playLive, sleep } from './live.fixture.ts'

/** A loop that is never paused reaches this number, and fails its test instead of blocking it. */
const maxCalls = 50_000

test.each<[string, (db: QueryDatabase) => Promise<unknown>]>([
  ['read', db => db.read(Lot, 'a')],
  ['list', db => db.list(Lot, '')],
  ['find', db => db.find(Lot, 'byPrice', indexRange({}))],
  ['entries', db => db.entries(Lot, 'a', 'bids')],
  ['an invalid read', db => db.read(Lot, '')],
])('[LQ17] a query that repeats %s is abandoned and stops, and its connection is served', (_, read) => {
  overrideLimits(sliceLimits, { simulatedCallMs: 2 })
  const runs: { calls: number }[] = []
  const endless = query({
    async run(db) {
      const run = { calls: 0 }
      runs.push(run)
      while (++run.calls < maxCalls) await read(db).catch(() => undefined)
    },
  })
  return playLive({ ...auction, endless }, async ({ connect, logs, apps: [app] }) => {
    const [client] = connect()
    const [stuck, price] = [observe(client.endless), observe(client.price, 'b')]
    await sleep(1_000)
    await app.get(Lot, 'b').raise('u')
    await sleep(100)
    expect(price.last()).toMatchObject({ data: 1, isStale: false })
    await sleep(10_500)
    const calls = runs[0]?.calls
    await sleep(500)
    expect([runs[0]?.calls, stuck.last()]).toMatchObject([calls, { isLoading: true, isStale: true }])
    expect(logs).toMatchObject([{ cause: 'it has not returned within 10 seconds' }])
  })
})

test('[LQ17] the retries of a query that times out back off, and it recovers', () => {
  const startsMs: number[] = []
  const hang = query({ run: () => (startsMs.push(Date.now()) < 7 ? new Promise(() => undefined) : 'done') })
  return playLive({ hang }, async ({ connect }) => {
    const seen = observe(connect()[0].hang)
    await sleep(135_000)
    const delays = startsMs
      .slice(2)
      .map((atMs, at) => Math.round((atMs - (startsMs[at + 1] as number)) / 1_000) - 11)
    expect([delays, seen.data()]).toEqual([[2, 4, 8, 16, 32], 'done'])
  })
})

test('[LQ17] many endless queries, and their retries, delay a healthy one only until they are stale', () => {
  overrideLimits(sliceLimits, { simulatedCallMs: 2 })
  const walk = query({
    args: z.number(),
    async run(db) {
      for (let calls = 0; calls < maxCalls && (await db.read(Lot, 'cycle')).state.price > 0; ) calls++
    },
  })
  return playLive({ ...auction, walk }, async ({ connect, apps: [app] }) => {
    const [client] = connect()
    for (const at of range(200)) observe(client.walk, at)
    const price = observe(client.price, 'a')
    await sleep(500)
    await app.get(Lot, 'cycle').raise('u')
    for (let count = 1; count < 150; count++) {
      await app.get(Lot, 'a').raise('u')
      await sleep(count === 1 ? 600 : 100)
      expect(price.data()).toBe(count)
    }
  })
})

test.each(['new', 'known'])(
  '[LQ17] %s queries that hold much and never end do not delay small updates',
  kind => {
    const hoard = query({
      args: z.number(),
      async run(db) {
        if ((await db.read(Lot, 'large')).state.price > 0)
          await db.read(Lot, 'text').then(() => new Promise(() => undefined))
      },
    })
    return playLive(
      { ...auction, hoard },
      async ({ connect, apps: [app] }) => {
        const [client] = connect()
        const price = observe(client.price, 'a')
        await app.get(Lot, 'text').set({ text: 'x'.repeat(300_000) } as never)
        if (kind === 'known') observe(client.hoard, 0)
        await sleep(300)
        await app.get(Lot, 'large').raise('u')
        if (kind === 'new') for (const at of range(20)) observe(client.hoard, at)
        // The first update waits until the known query is marked stale (LQ19).
        await app.get(Lot, 'a').raise('u')
        await sleep(2_000)
        await app.get(Lot, 'a').raise('u')
        await sleep(100)
        expect(price.data()).toBe(2)
      },
      { limits: { maxBytes: 4e6 } },
    )
  },
)

test('[LQ17] a loop over empty ranges reaches the limit of its reads, and then takes no more memory', () => {
  const scan = query({
    args: z.number(),
    async run(db, _, count) {
      for (const at of range(count)) await db.list(Lot, `${at}/`).catch(() => undefined)
      await db.read(Lot, 'a')
    },
  })
  return playLive(
    { scan },
    async ({ connect, endpoint }) => {
      const seen = observe(connect()[0].scan, 2_000)
      await sleep(500)
      expect(seen.last()?.error?.code).toBe('LIMIT_EXCEEDED')
      expect([...endpoint(0).queries.all][0]?.reads.ranges.length).toBeLessThan(300)
    },
    { limits: { maxBytes: 400_000 } },
  )
})

test.each(['query', 'mutation'] as const)(
  '[LQ18] large arguments of a %s are validated a few at a time, and connections take turns',
  kind => {
    const running = { now: 0, most: 0 }
    const args = {
      '~standard': {
        types: undefined as { input: number[] } | undefined,
        validate: async (value: unknown) => {
          running.most = Math.max(running.most, ++running.now)
          await sleep(100)
          running.now -= 1
          return (value as number[])[0] === 0 ? { value } : { issues: [{ message: 'invalid' }] }
        },
      },
    }
    const api = {
      query: query({ args, run: () => 'valid' }),
      mutation: mutation({ args, run: () => 'valid' }),
    }
    return playLive(
      api,
      async ({ connect }) => {
        const send = (client: ReturnType<typeof connect>[0], first: number) => {
          const rows = [first, ...range(2_000)]
          return (kind === 'query' ? client.query.read(rows) : client.mutation(rows)).catch(
            ({ code }) => code,
          )
        }
        const pages = range(2).map(() => connect()[0])
        const flood = pages.flatMap((page, number) => range(12).map(at => send(page, 1 + at + 12 * number)))
        await sleep(200)
        const startMs = Date.now()
        expect(await send(connect()[0], 0)).toBe('valid')
        expect(Date.now() - startMs).toBeLessThan(600)
        expect([new Set(await Promise.all(flood)), running.most]).toEqual([new Set(['INVALID_ARGUMENTS']), 2])
      },
      { limits: { maxBytes: 16 << 20 } },
    )
  },
)

test('[LQ18] a validation that takes too much memory is stopped, also in a method', () => {
  overrideLimits(validationLimits, { maxBytes: -1, maxBytesPerValue: -1 })
  const check = vi.fn(() => false)
  const args = z.array(z.custom(check))
  const Import = actor({
    type: 'imports',
    state: () => ({}),
    schema: { args: { add: args } },
    on: { add: (_, rows: unknown[]) => rows.length },
  })
  const api = {
    direct: mutation({ args, run: () => 1 }),
    method: mutation({ args: z.any(), run: (tx, _, rows) => tx.get(Import, 'a').add(rows) }),
  }
  return playLive(
    api,
    async ({ connect }) => {
      const [client] = connect()
      await expect(client.direct(range(5_000))).rejects.toMatchObject({
        code: 'INVALID_ARGUMENTS',
        message: expect.stringContaining('too many'),
      })
      await expect(client.method(range(5_000))).rejects.toMatchObject({ code: 'INTERNAL' })
      expect(check.mock.calls.length).toBeLessThan(2_000)
    },
    { actors: [Lot, Import] },
  )
})

test('[LQ18] a large valid value is unchanged, and keeps what its schema assigns', () => {
  const rows = range(1_000).map(id => ({ id }))
  validateWithinLimit(rows, () => {
    for (const row of rows) row.id += 1
    return true
  })
  const expected = range(1_000).map(id => ({ id: id + 1 }))
  expect([rows, ...rows].map(Object.getOwnPropertyDescriptors)).toEqual(
    [expected, ...expected].map(Object.getOwnPropertyDescriptors),
  )
})

test('[LQ18] the message of an issue is cut', () =>
  playLive({ strict: mutation({ args: z.strictObject({}), run: () => 1 }) }, async ({ connect }) => {
    const error = await connect()[0]
      .strict({ ['x'.repeat(50_000)]: 1 } as never)
      .catch(({ message }) => message)
    expect(error).toHaveLength(2_001)
  }))

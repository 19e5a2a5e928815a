/**
 * Compares every live result with a fresh run of its query, under random writes and faults. Each write appends itself to
 * a log in its transaction, and each query also reads the length of that log. So a result names the state that it claims.
 */
import { expect, test } from 'vitest'
import { z } from 'zod'
import type { LiveError } from '../browser/types.ts'
import { sliceLimits } from '../data/budget/time-slices.ts'
import {
  type Application,
  type Database,
  IndefiniteError,
  range as indexRange,
  mutation,
  PublicError,
  query,
  serve,
  simulate,
  type Transaction,
  Unavailable,
} from '../index.ts'
import { overrideLimits, range } from '../runs/workflows/workflows.fixture.ts'
import { Lot, observe, sleep } from './live.fixture.ts'

interface Write {
  readonly id: number
  readonly key: string
  readonly kind: 'set' | 'raise' | 'view' | 'remove'
  readonly fields: { category: string; price: number }
}

const keys = ['s/a', 's/b', 's/c', 's/p/a', 's/p/b', 's/p/c']
const pick = <Item>(items: readonly Item[]) => items[Math.floor(Math.random() * items.length)] as Item

const reads: ((db: Database) => Promise<unknown>)[] = [
  async db => (await db.read(Lot, 's/a')).state,
  db => db.list(Lot, 's/p/', { limit: 2, counters: true }),
  db => db.list(Lot, 's/', { limit: 2, reverse: true, after: 's/p/b' }),
  db => db.find(Lot, 'byPrice', indexRange({ prefix: ['art'] }), { limit: 2 }),
  db =>
    db.find(Lot, 'byPrice', indexRange({ prefix: ['cars'], gte: 2 }), {
      limit: 1,
      reverse: true,
      counters: true,
    }),
  db => db.find(Lot, 'byPrice', ['art', 1]),
  db => db.count(Lot, 'byPrice', indexRange({ prefix: ['art'], gte: 2 })),
  db => db.find(Lot, 'byPrice', indexRange({ prefix: ['art'] }), { offset: 1, limit: 1 }),
  async db => {
    const [first] = await db.find(Lot, 'byPrice', indexRange({}), { limit: 1 })
    await sleep(Math.random() * 30)
    return (
      first && [
        first.state.bids,
        (await db.entries(Lot, first.key, 'bids', { limit: 2, reverse: true })).entries,
      ]
    )
  },
]

async function apply(tx: Transaction, write: Write) {
  const lot = tx.get(Lot, write.key)
  await (write.kind === 'set'
    ? lot.set(write.fields)
    : write.kind === 'raise'
      ? lot.raise(`${write.id}`)
      : lot[write.kind]())
  return tx.get(Lot, 's').raise(JSON.stringify(write))
}

const api = {
  plain: query({ args: z.number(), run: (db, _, at) => reads[at]?.(db) }),
  stamped: query({
    args: z.number(),
    async run(db, caller, at) {
      const value = await reads[at]?.(db)
      const { price: count } = (await db.read(Lot, 's')).state
      return { count, value, user: at === 0 && count > 5 ? caller.user : undefined }
    },
  }),
  write: mutation({ args: z.custom<Write>(), run: (tx, _, write) => apply(tx, write) }),
}

async function visit(app: Application) {
  const live = serve(app, {
    api,
    authenticate: ({ token = '' }) => ({ user: token, expiresAt: Date.now() + 9_000 }),
  })
  const outcomes = new Map<number, number | 'none' | 'unknown'>()
  const confirmed: { at: number; count: number; value: string }[] = []
  const run = async (user: string, number: number) => {
    const client = live.client({ token: user, timeoutMs: pick([2_000, 30_000]) })
    const plain = reads.map((_, at) => observe(client.plain, at))
    const stamped = reads.map((_, at) => observe(client.stamped, at))
    for (let id = 100 * number; id < 100 * number + 12; id++) {
      const kind = pick(['set', 'set', 'set', 'raise', 'raise', 'view', 'remove'] as const)
      const write = {
        id,
        kind,
        key: pick(keys),
        fields: { category: pick(['art', 'art', 'cars', '']), price: pick([1, 2, 3]) },
      }
      const outcome = await client
        .write(write)
        .catch((error: LiveError) => (error.mayHaveTakenEffect ? 'unknown' : 'none'))
      outcomes.set(id, outcome)
      for (const { last, data } of stamped)
        if (typeof outcome === 'number' && !last()?.isStale)
          expect(data()?.count).toBeGreaterThanOrEqual(outcome)
      for (const [at, { last, data }] of plain.entries())
        if (typeof outcome === 'number' && !last()?.isStale)
          confirmed.push({ at, count: outcome, value: JSON.stringify(data()) })
      await sleep(pick([0, 0, 20, 500]))
    }
    return { user, plain, stamped, confirmed }
  }
  return { outcomes, visitors: await Promise.all(['u1', 'u2', 'u2'].map(run)) }
}

const from = Number(process.env.SEED ?? 1)
const seeds = Array.from({ length: Number(process.env.SEEDS ?? 12) }, (_, at) => from + at)

test.each(seeds)('[LQ1, LQ2, LQ3, LQ4, LQ6, LQ7, LQ8] seed %i', { timeout: 300_000 }, async seed => {
  const layout = [{}, { clients: 2 }, { replicas: 3 }][seed % 3]
  let log: Write[] = []
  let seen: Awaited<ReturnType<typeof visit>>['visitors'] = []
  await simulate(
    { actors: [Lot], from: seed, seeds: 1, ...layout },
    visit,
    async (app, { outcomes, visitors }) => {
      await sleep(12_000)
      const all = visitors.flatMap(({ plain, stamped }) => [...plain, ...stamped])
      for (let count = 0; all.some(({ last }) => last()?.isStale); count++)
        await sleep(100).then(() => expect(count).toBeLessThan(300))
      log = (await app.entries(Lot, 's', 'bids')).entries.map(({ value }) => JSON.parse(value))
      for (const [id, outcome] of outcomes) {
        const places = log.flatMap((write, at) => (write.id === id ? [at + 1] : []))
        expect(places).toEqual(
          outcome === 'unknown' ? places.slice(0, 1) : outcome === 'none' ? [] : [outcome],
        )
      }
      seen = visitors
    },
  )
  const fresh: string[][] = []
  await simulate({ actors: [Lot], faults: false }, async app => {
    for (const write of [undefined, ...log]) {
      if (write !== undefined) await app.transaction(tx => apply(tx, write))
      fresh.push(await Promise.all(reads.map(async read => JSON.stringify(await read(app)))))
    }
  })
  for (const { user, plain, stamped, confirmed } of seen) {
    for (const { at, count, value } of confirmed)
      expect(fresh.slice(count).map(results => results[at])).toContain(value)
    for (const [at, { states }] of stamped.entries()) {
      const results = states.flatMap(({ data }) => data ?? [])
      expect(states.filter(({ error }) => error !== undefined)).toEqual([])
      expect(results.map(({ value }) => JSON.stringify(value))).toEqual(
        results.map(({ count }) => fresh[count]?.[at]),
      )
      expect(results).toEqual(results.toSorted((a, b) => a.count - b.count))
      expect([results.at(-1)?.count, results.every(result => (result.user ?? user) === user)]).toEqual([
        log.length,
        true,
      ])
    }
    // Without the log among their reads, these depend on their own keys and ranges alone.
    for (const [at, { states, data }] of plain.entries()) {
      const history = fresh.map(results => results[at])
      let count = 0
      for (const state of states.filter(({ isLoading }) => !isLoading)) {
        count = history.indexOf(JSON.stringify(state.data), count)
        expect(count).not.toBe(-1)
      }
      expect(JSON.stringify(data())).toBe(history.at(-1))
    }
  }
})

const faults = ['block', 'throw', 'loop', 'catch', 'hang', 'fail'] as const
type Fault = (typeof faults)[number]

/** Synchronous code takes no virtual time, so `block` computes for seconds between calls instead. */
async function misbehave(fault: Fault, call: () => Promise<unknown>): Promise<never> {
  await call()
  if (fault === 'block') for (const _ of range(500)) await call()
  if (fault === 'loop') for (;;) await call()
  if (fault === 'catch') for (;;) await call().catch(() => undefined)
  if (fault === 'hang') await new Promise(() => undefined)
  throw fault === 'fail' ? new PublicError('rejected') : new TypeError('a bug')
}

const mixedApi = {
  count: query({ run: async db => (await db.read(Lot, 's')).state.price }),
  write: mutation({ args: z.string(), run: (tx, _, id) => tx.get(Lot, 's').raise(id) }),
  /** It misbehaves while the price of its lot is odd. */
  badQuery: query({
    args: z.tuple([z.enum(faults), z.string()]),
    async run(db, _, [fault, key]) {
      const { price } = (await db.read(Lot, key)).state
      return price % 2 === 0 ? price : misbehave(fault, () => db.list(Lot, 's/'))
    },
  }),
  badMutation: mutation({
    args: z.enum(faults),
    async run(tx, _, fault) {
      await tx.get(Lot, 's').raise('uncommitted')
      await misbehave(fault, () => tx.get(Lot, 's').price())
    },
  }),
}

const hourMs = 3_600_000

async function until(condition: () => boolean, timeoutMs: number): Promise<void> {
  for (const dueMs = Date.now() + timeoutMs; !condition(); await sleep(100))
    expect(Date.now()).toBeLessThan(dueMs)
}

/** The call is idempotent, and a storm can outlast its deadline. */
async function setPrice(app: Application, key: string, price: number): Promise<void> {
  for (;;) {
    try {
      return void (await app.get(Lot, key).set({ price }))
    } catch (error) {
      if (!(error instanceof Unavailable || error instanceof IndefiniteError)) throw error
    }
  }
}

/** Three days, in each of which the functions misbehave for a while. One query never recovers. */
async function liveForDays(app: Application, timeoutMs: number) {
  const live = serve(app, { api: mixedApi, authenticate: ({ token = '' }) => ({ user: token }) })
  const writers = ['u1', 'u2'].map(token => live.client({ token, timeoutMs: 600_000 }))
  const hasty = live.client({ token: 'u3', timeoutMs: 3_000 })
  const clients = [...writers, hasty]
  await setPrice(app, 'broken', 1)
  observe(pick(clients).badQuery, [pick(faults), 'broken'])
  const counts = clients.map(client => observe(client.count))
  const recovering = faults.map(fault => observe(pick(clients).badQuery, [fault, 'switch']))
  const results = new Map<string, number>()
  for (const day of range(3)) {
    await setPrice(app, 'switch', 2 * day + 1)
    const failing = range(3).map(() => expect(hasty.badMutation(pick(faults))).rejects.toThrow())
    const write = async (client: typeof hasty, number: number) => {
      for (const at of range(5)) {
        const [id, startMs] = [`${day} ${number} ${at}`, Date.now()]
        results.set(id, await client.write(id))
        expect(Date.now() - startMs).toBeLessThan(timeoutMs)
        await sleep(pick([0, 20, 3_000]))
      }
    }
    await Promise.all([...writers.map(write), ...failing])
    await until(
      () => counts.every(({ last, data }) => data() === results.size && !last()?.isStale),
      timeoutMs,
    )
    await setPrice(app, 'switch', 2 * day + 2)
    await until(() => recovering.every(({ data }) => data() === 2 * day + 2), timeoutMs + 45_000)
    await sleep(24 * hourMs)
  }
  return { results, counts }
}

test.each(seeds.slice(0, Math.ceil(seeds.length / 3)))(
  '[LQ6, LQ17] healthy work finishes once beside functions that misbehave for days, seed %i',
  { timeout: 600_000 },
  async seed => {
    overrideLimits(sliceLimits, { simulatedCallMs: 2 })
    const layout = [{ faults: false }, {}, { clients: 2 }, { replicas: 3 }][seed % 4]
    await simulate(
      { actors: [Lot], from: seed, seeds: 1, ...layout },
      // Without faults, a response waits at most until the endless queries of its connection are stale.
      app => liveForDays(app, layout?.faults === false ? 6_000 : 300_000),
      async (app, { results, counts }) => {
        const { entries } = await app.entries(Lot, 's', 'bids')
        expect(new Map(entries.map(({ value }, at) => [value, at + 1]))).toEqual(results)
        expect(entries).toHaveLength(30)
        for (const { states } of counts) {
          const seen = states.flatMap(({ data }) => data ?? [])
          expect(seen).toEqual(seen.toSorted((a, b) => a - b))
          expect(states.filter(({ error }) => error !== undefined)).toEqual([])
        }
      },
    )
  },
)

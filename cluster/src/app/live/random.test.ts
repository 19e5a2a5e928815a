/**
 * Compares every live result with a fresh run of its query, under random writes and faults. Each write appends itself to
 * a log in its transaction, and each query also reads the length of that log. So a result names the state that it claims.
 */
import { expect, test } from 'vitest'
import { z } from 'zod'
import type { LiveError } from '../../browser/types.ts'
import {
  type Application,
  mutation,
  type QueryDatabase,
  query,
  serve,
  simulate,
  type Transaction,
} from '../index.ts'
import { Lot, observe, sleep } from './live.fixture.ts'

interface Write {
  readonly id: number
  readonly key: string
  readonly kind: 'set' | 'raise' | 'view' | 'remove'
  readonly fields: { category: string; price: number }
}

type Database = Omit<QueryDatabase, 'expiresAt' | 'now'>

const keys = ['s/a', 's/b', 's/c', 's/p/a', 's/p/b', 's/p/c']
const pick = <Item>(items: readonly Item[]) => items[Math.floor(Math.random() * items.length)] as Item

const reads: ((db: Database) => Promise<unknown>)[] = [
  async db => (await db.read(Lot, 's/a')).state,
  db => db.list(Lot, 's/p/', { limit: 2, counters: true }),
  db => db.list(Lot, 's/', { limit: 2, reverse: true, after: 's/p/b' }),
  db => db.find(Lot, 'byPrice', { prefix: ['art'] }, { limit: 2 }),
  db => db.find(Lot, 'byPrice', { prefix: ['cars'], gte: 2 }, { limit: 1, reverse: true, counters: true }),
  db => db.find(Lot, 'byPrice', ['art', 1]),
  async db => {
    const [first] = await db.find(Lot, 'byPrice', {}, { limit: 1 })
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

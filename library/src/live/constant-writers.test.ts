/**
 * The seeded model of queries under writers that never pause. Step `n` moves a window of sales by one, and stores `n` in a head.
 * Each query also reads the head, so its result names the state that it claims.
 */
import { expect, onTestFinished, test, vi } from 'vitest'
import { z } from 'zod'
import { keyIn } from '../app.fixture.ts'
import type { Application } from '../application/application.ts'
import { countLimits } from '../data/queries/count.ts'
import { filterLimits } from '../data/queries/filter.ts'
import { offsetLimits } from '../data/queries/offset.ts'
import { ChangeStream } from '../data/replica/change-stream.ts'
import {
  actor,
  collection,
  counter,
  type Database,
  IndefiniteError,
  query,
  range,
  type Transaction,
  Unavailable,
} from '../index.ts'
import { overrideLimits } from '../runs/workflows/workflows.fixture.ts'
import { type LiveCluster, Lot, observe, playLive, sleep } from './live.fixture.ts'

const Sale = actor({
  type: 'sales',
  state: () => ({ shop: '', n: 0, views: counter(0), notes: collection<number>() }),
  index: { report: ['shop', 'n'] },
  on: {
    open(sale, n: number) {
      Object.assign(sale, { shop: 'own', n })
      sale.views.add(n)
      sale.notes.append(n)
    },
    sellElsewhere: (sale, n: number) => void Object.assign(sale, { shop: 'other', n }),
    remove: (_sale, _, { deleteActor }) => deleteActor(),
  },
})
const Product = actor({ type: 'products', state: () => ({ n: 0 }) })

const size = 12
const products = 200
const prefix = `${keyIn(0, 'own')}/`
const head = `${prefix}head`
const saleKey = (n: number) => `${prefix}${100_000 + n}`
/** With `replicas`, these lie in other groups than the sales. */
const productKey = (n: number) => keyIn(2, `${n % products}`)
const otherKey = keyIn(3, 'other')
const own = range({ prefix: ['own'] })
const windowAt = (n: number) => Array.from({ length: size }, (_, at) => n - size + 1 + at)
const numbersOf = (page: readonly { state: { n: number } }[]) => page.map(({ state }) => state.n)

/** What each query reads once it has the head, and what it must get. */
const reads: Record<
  string,
  [read: (db: Database, n: number) => Promise<unknown>, model: (n: number) => unknown]
> = {
  totals: [
    async db => [await db.aggregate(Sale, 'report', own, { of: ['n'] }), await db.count(Sale, prefix)],
    n => [
      [
        {
          count: size,
          n: { count: size, sum: windowAt(n).reduce((a, b) => a + b), min: n - size + 1, max: n },
        },
      ],
      size,
    ],
  ],
  offset: [
    async db => numbersOf(await db.list(Sale, prefix, { offset: 8, limit: 2 })),
    n => windowAt(n).slice(8, 10),
  ],
  movingRange: [
    async (db, n) => numbersOf(await db.find(Sale, 'report', range({ prefix: ['own'], gte: n - 1 }))),
    n => [n - 1, n],
  ],
  filter: [
    async db => numbersOf(await db.list(Sale, prefix, { filter: ({ n }) => n % 4 === 0 })),
    n => windowAt(n).filter(one => one % 4 === 0),
  ],
  // The next step deletes this sale.
  oldest: [
    async (db, n) => {
      const key = saleKey(n - size + 1)
      const [{ state }, { entries }] = await Promise.all([db.read(Sale, key), db.entries(Sale, key, 'notes')])
      return [state.n, state.views, entries[0]?.value]
    },
    n => Array(3).fill(n - size + 1),
  ],
  otherGroup: [async (db, n) => (await db.read(Product, productKey(n))).state.n, n => n % products],
}
const names = Object.keys(reads)

async function stamped(db: Database, name: string) {
  const { price: n } = (await db.read(Lot, head)).state
  // A step commits meanwhile, also where the reads are local.
  await sleep(15)
  return { name, n, value: await reads[name]?.[0](db, n) }
}

function check({ name, n, value }: Awaited<ReturnType<typeof stamped>>): void {
  expect(value, `${name} at step ${n}`).toEqual(reads[name]?.[1](n))
}

async function step(tx: Transaction): Promise<number> {
  const n = (await tx.get(Lot, head).price()) + 1
  await Promise.all([
    tx.get(Lot, head).set({ price: n }),
    tx.get(Sale, saleKey(n)).open(n),
    tx.get(Sale, saleKey(n - size)).remove(),
  ])
  return n
}

const api = { stamped: query({ args: z.string(), run: (db, _, name) => stamped(db, name) }) }
const durationMs = 1_500
const maxGapMs = 500

type Fault = 'none' | 'a lagging replica' | 'members of 0.8.0'

async function run({ sim, apps, connect }: LiveCluster<typeof api>, fault: Fault): Promise<void> {
  const random = sim.random.fork('test')
  const [writer] = apps
  const readers = [random.pick([1, 2]), apps.length - 1]
  await writer.transaction(tx =>
    Promise.all(Array.from({ length: products }, (_, n) => tx.get(Product, productKey(n)).create({ n }))),
  )
  let acknowledged = 0
  while (acknowledged < size) acknowledged = await writer.transaction(step)
  if (fault === 'members of 0.8.0') {
    // They ignore the position of a read. Which member responds is a matter of chance.
    const { replacedSince } = ChangeStream.prototype
    const served = vi.spyOn(ChangeStream.prototype, 'replacedSince')
    onTestFinished(() => served.mockRestore())
    served.mockImplementation(function (this: ChangeStream, ...args) {
      return random.next() < 0.3 ? undefined : replacedSince.apply(this, args)
    })
  }
  let [isOver, pauseMs] = [false, 0]
  const repeat = async (work: () => Promise<unknown>) => {
    while (!isOver) {
      if (pauseMs > 0) await sleep(pauseMs)
      await work().catch((error: unknown) => {
        if (fault === 'none' || !(error instanceof Unavailable || error instanceof IndefiniteError))
          throw error
      })
    }
  }
  const pages = readers.flatMap(at => names.map(name => observe(connect(at)[0].stamped, name)))
  const ask = async (app: Application, name: string) => {
    const [before, startMs] = [acknowledged, Date.now()]
    const result = await app.query(db => stamped(db, name))
    check(result)
    expect(result.n).toBeGreaterThanOrEqual(before)
    if (fault === 'none') expect(Date.now() - startMs, name).toBeLessThan(maxGapMs)
  }
  const background = Promise.all([
    repeat(async () => {
      acknowledged = await writer.transaction(step)
    }),
    // These writes concern no query, though they have the types that the queries read.
    repeat(async () => {
      await writer.get(Sale, otherKey).sellElsewhere(acknowledged)
      await sleep(10)
    }),
    ...readers.map(at => repeat(() => ask(apps[at] as Application, random.pick(names)))),
  ])
  const checkProgress = async () => {
    const before = acknowledged
    await sleep(maxGapMs)
    expect(acknowledged).toBeGreaterThan(before + 5)
    for (const [at, { data }] of pages.entries())
      expect(data()?.n, `${names[at % names.length]} of page ${at}`).toBeGreaterThan(before)
  }
  // A request that a partition has lost ends only with its timeout.
  const catchUp = async (n: number) => {
    for (const dueMs = Date.now() + 10_000; pages.some(({ data }) => (data()?.n ?? 0) < n); await sleep(50))
      expect(Date.now()).toBeLessThan(dueMs)
  }
  const observeWrites = async () => {
    if (fault === 'a lagging replica') {
      await sleep(random.between(100, 500))
      const node = sim.nodes[readers[0] as number] as string
      sim.partition(
        [node],
        sim.nodes.filter(other => other !== node),
      )
      await sleep(random.between(100, 700))
      sim.heal()
      await sleep(200)
      // The wait can take seconds, which would be slow to simulate at the full rate.
      pauseMs = 200
      await catchUp(acknowledged)
      pauseMs = 0
    }
    for (let ms = 0; ms < durationMs; ms += maxGapMs)
      await (fault === 'members of 0.8.0' ? sleep(maxGapMs) : checkProgress())
  }
  await Promise.race([observeWrites(), background]).finally(() => {
    isOver = true
  })
  await background
  await catchUp(await writer.transaction(step))
  for (const { states } of pages) {
    const results = states.flatMap(({ data }) => data ?? [])
    expect(states.filter(({ error }) => error !== undefined)).toEqual([])
    expect(results).toEqual(results.toSorted((a, b) => a.n - b.n))
    for (const result of results) check(result)
  }
}

const from = Number(process.env.SEED ?? 1)
const seeds = Array.from({ length: Number(process.env.SEEDS ?? 6) }, (_, at) => from + at)

test.each(seeds)(
  '[LQ1, LQ3, SN3, SN9, SN10] queries are correct and make progress under constant writers, seed %i',
  { timeout: 300_000 },
  seed => {
    // With these, a small window takes the paths of a large one.
    for (const limits of [countLimits, offsetLimits, filterLimits]) overrideLimits(limits, { pageRows: 5 })
    const fault = (['members of 0.8.0', 'none', 'a lagging replica'] as const)[seed % 3] as Fault
    const replicas = seed % 2 === 0 ? 3 : undefined
    return playLive(api, cluster => run(cluster, fault), { seed, replicas, actors: [Lot, Sale, Product] })
  },
)

/**
 * An application with migration steps, indexes and constraints of both kinds, queued jobs, and workflows that wait in races.
 * It stands for a program that follows the manual of 0.7.0. The fixture contains histories of
 * its workflow, whose operations therefore cannot be edited.
 */
import { createServer, type IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'
import {
  actor,
  each,
  type JobContext,
  type JoinOptions,
  job,
  join,
  queue,
  type StartOptions,
  unique,
  type WorkflowContext,
  workflow,
} from '@synod/library'
import type { Start } from './office.ts'

export interface AuctionSettings extends Pick<JoinOptions, 'restore' | 'leaseMs' | 'replicas' | 'worker'> {
  /** The URL of the service that jobs and workflows call. */
  readonly provider: string
  /**
   * The version of this program. The fixture of 0.7.0 has seen 1 and 2, and later ones 1 and 3. Deployment 3 follows the upgrade
   * steps of 0.8.0: it replaces `migrate` with a step, and `Promise.race` with `ctx.race`.
   */
  readonly deployment: 1 | 2 | 3
  /** Deployment 3 omits the second upgrade step. */
  readonly keepsPromiseRace?: boolean
  /** Added to the wall clock. */
  readonly clockOffsetMs?: number
}
const settings = JSON.parse(process.argv[2] ?? '') as Start & AuctionSettings
const { provider, deployment, keepsPromiseRace = deployment < 3, clockOffsetMs = 0, ...start } = settings
const systemNow = Date.now
Date.now = () => systemNow() + clockOffsetMs

const isFirst = deployment === 1
type Named = { name: string }
const byLowerCase = (state: Named): string => state.name.toLowerCase()

/** The constraints of a new type are enforced at once. */
const Bidder = actor({
  type: 'bidders',
  state: () => ({ name: '', email: '' }),
  index: { email: unique('email'), name: unique(byLowerCase) },
})
/** Deployment 2 adds the constraints of these two types, and enforces them. */
const Paddle = actor({
  type: 'paddles',
  state: () => ({ hall: '', number: 0 }),
  index: { number: isFirst ? ['hall', 'number'] : unique(['hall', 'number']) },
})
const Seller = actor({
  type: 'sellers',
  state: () => ({ name: '' }),
  index: { name: isFirst ? byLowerCase : unique(byLowerCase) },
})

const byWord = each((lot: { title: string }) => lot.title.split(' '))
const FirstLot = actor({
  type: 'lots',
  state: () => ({ title: '', hall: '', euros: 0 }),
  index: { hall: 'hall', word: byWord },
})
const Lot = actor({
  type: 'lots',
  state: () => ({ title: '', hall: '', cents: 0, isSold: false }),
  migrations: {
    2: { from: ['euros'], to: ['cents'], run: ({ euros }: { euros: number }) => ({ cents: 100 * euros }) },
  },
  index: { hall: 'hall', word: byWord, band: lot => Math.floor(lot.cents / 10_000) },
  indexIds: { band: 'hundreds-1' },
})

const toLines = ({ text }: { text: string }): { lines: string[] } => ({
  lines: text.split('\n').filter(Boolean),
})
const laterNote = {
  version: 2,
  state: () => ({ author: '', lines: [] as string[] }),
  index: { author: 'author', length: (note: { lines: string[] }) => note.lines.length },
}
const notes = {
  1: { state: () => ({ author: '', text: '' }), index: { author: 'author' } },
  2: { ...laterNote, migrate: ({ text, ...rest }: { text: string }) => ({ ...rest, ...toLines({ text }) }) },
  3: { ...laterNote, migrations: { 2: { from: ['text'], to: ['lines'], run: toLines } } },
}
const Note = actor({ type: 'notes', ...(notes[deployment] as { state: () => object }) })

/** Append-only, so that a transaction that runs twice is visible. */
const Ledger = actor({
  type: 'ledgers',
  state: () => ({ entries: [] as string[] }),
  on: { append: (ledger, entry: string) => ledger.entries.push(entry) },
})
const actors = [Bidder, Paddle, Seller, isFirst ? FirstLot : Lot, Note, Ledger]

async function call(action: string, order: string, { key }: { readonly key: string }): Promise<void> {
  const body = JSON.stringify({ action, key, args: { order } })
  const response = await fetch(provider, { method: 'POST', body })
  await response.text()
  if (!response.ok) throw new Error(`${action} failed with ${response.status}`)
}

async function bill({ order }: { order: string }, context: JobContext): Promise<void> {
  await context.transaction('book', tx => tx.get(Ledger, order).append('billed'))
  await call('bill', order, context)
}

const centuryMs = 36_500 * 86_400_000
/** A failed attempt waits until a test calls `retry`. */
const backoff = { initialMs: centuryMs }

export interface SalePlan {
  /** When the sleep of the race ends. */
  readonly until: number | { readonly at: number }
  /** What the race holds instead of the plain `receive`: a callback of it, or an async function that awaits it. */
  readonly bidder?: 'callback' | 'function'
  readonly usesContextRace?: boolean
  /** How many signals it receives after the race. */
  readonly laterBids: number
}

function raceForBid(ctx: WorkflowContext, plan: SalePlan): Promise<unknown> {
  const receive = () => ctx.receive('bid') as Promise<string>
  const ask = async () => await receive()
  // This loser has taken a signal in the recorded history, which `ctx.race` could not replay.
  if (plan.bidder === 'function') return Promise.race([ask(), ctx.sleep(plan.until)])
  const bid = plan.bidder === 'callback' ? receive().then(bid => bid.trim()) : receive()
  const elements = [bid, ctx.sleep(plan.until)]
  return keepsPromiseRace && !plan.usesContextRace ? Promise.race(elements) : ctx.race(elements)
}

const runs = {
  bills: job({ type: 'bills', queue: queue({ name: 'billing', concurrency: 1 }), backoff, run: bill }),
  fees: job({ type: 'fees', backoff, run: bill }),
  sales: workflow({
    type: 'sales',
    async run(ctx, plan: SalePlan) {
      const bids = [(await raceForBid(ctx, plan)) ?? 'none']
      await ctx.step('announce', step => call('announce', ctx.key, step))
      while (bids.length <= plan.laterBids) bids.push((await ctx.receive('bid')) as string)
      await ctx.transaction('close', tx => tx.get(Ledger, ctx.key).append('closed'))
      return bids
    },
  }),
}

export interface RunName {
  readonly type: keyof typeof runs
  readonly key: string
}

interface Row {
  readonly type: string
  readonly key: string
  readonly state: object
  readonly index: string
  readonly value: unknown
}

/** The routes take the names of types and indexes from the request, so the compiler cannot check them. */
function typeOf(type: string): typeof Seller {
  const found = actors.find(one => one.type === type)
  if (found === undefined) throw new Error(`no type ${type}`)
  return found as typeof Seller
}

const routes: Readonly<Record<string, (call: never) => Promise<unknown>>> = {
  '/create': ({ type, key, state }: Row) => app.get(typeOf(type), key).create(state as Named),
  '/get': ({ type, key }: Row) => app.get(typeOf(type), key).get(),
  '/find': async ({ type, index, value }: Row) =>
    (await app.find(typeOf(type), index as 'name', value as string)).map(({ key }) => key),
  '/count': ({ type, index, value }: Row) => app.count(typeOf(type), index as 'name', value as string),
  '/constraints': () => app.constraints.list(),
  '/enforce': ({ type, index }: Row) => app.constraints.enforce(typeOf(type), index as 'name'),
  '/check': async () => (await app.check({ actors })).problems,
  '/start': async ({ type, args, ...options }: RunName & StartOptions & { args: { order: string } }) =>
    (await app.start(runs[type] as typeof runs.fees, args, options)).key,
  '/bid': ({ key, bid }: RunName & { bid: string }) =>
    app.transaction(tx => tx.signal(runs.sales, key, 'bid', bid)),
  '/status': ({ type, key }: RunName) => app.sagas.status({ type }, key),
  '/history': async ({ type, key }: RunName) => (await app.sagas.history({ type }, key)).steps,
  '/result': ({ key }: RunName) => app.handle(runs.sales, key).result(),
  '/retry': ({ type, key }: RunName) => app.sagas.retry({ type }, key),
  '/cancel': ({ type, key }: RunName) => app.sagas.cancel({ type }, key),
  '/pause': () => app.queues.pause('billing'),
  '/resume': () => app.queues.resume('billing'),
  '/ledger': async ({ key }: Row) => (await app.read(Ledger, key)).state.entries,
  '/backup': ({ file }: { file: string }) => app.backup(file),
}

async function handle(request: IncomingMessage): Promise<unknown> {
  const route = routes[request.url ?? '']
  if (route === undefined) throw new Error(`no route ${request.url}`)
  return route(JSON.parse(await text(request)) as never)
}

const server = createServer((request, response) => {
  handle(request).then(
    result => response.end(JSON.stringify(result ?? null)),
    (error: Error) => response.writeHead(409).end(JSON.stringify(`${error.name}: ${error.message}`)),
  )
})
const app = await join({ ...start, server, actors, runs: Object.values(runs) })
server.listen(Number(start.members[start.name]?.split(':')[1]), '127.0.0.1')
process.once('SIGTERM', () => void app.leave().then(() => process.exit()))

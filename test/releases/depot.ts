/**
 * An application with jobs, schedules, dates, bigints and live queries. It stands for a user's program.
 * It runs as a member, or as a `connect` client.
 */
import { createServer, type IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'
import {
  type Application,
  actor,
  type Connected,
  collection,
  connect,
  Impossible,
  type Job,
  type JobContext,
  type JobDefinition,
  type Joined,
  type JoinOptions,
  job,
  join,
  mutation,
  PublicError,
  type QueueLimits,
  query,
  queue,
  type ScheduleOptions,
  type Schema,
  type StartOptions,
  serve,
} from '@synod/library'
import type { Start } from './office.ts'

export interface DepotSettings extends Pick<JoinOptions, 'restore' | 'leaseMs' | 'replicas' | 'worker'> {
  /** The URL of the service that jobs call. */
  readonly provider: string
  /** Makes the process a client of these members. */
  readonly client?: { readonly urls: string[]; readonly token: string }
  /** The job types that it defines. Default: all. */
  readonly types?: readonly JobType[]
  /** The process stops at the start of its first job, before it can record the claim in the journal (QU15). */
  readonly freezes?: boolean
  /** Added to the wall clock. */
  readonly clockOffsetMs?: number
}
const settings = JSON.parse(process.argv[2] ?? '') as Start & DepotSettings
const { provider, client, types: definedTypes, freezes, clockOffsetMs = 0, ...start } = settings
const systemNow = Date.now
Date.now = () => systemNow() + clockOffsetMs

/** A failed attempt waits until a test calls `retry`. */
const backoff = { initialMs: 36_500 * 86_400_000 }
/** An attempt that hangs does not time out during a test. */
const timeoutMs = 3_600_000

export interface Payment {
  readonly cents: bigint
  readonly at: Date
}

const Account = actor({
  type: 'accounts',
  state: () => ({ cents: 0n, paidAt: new Date(0), payments: collection<Payment>() }),
  index: { paidAt: account => account.paidAt },
  on: {
    credit(account, { cents, at }: Payment): bigint {
      if (cents <= 0n) throw new PublicError('the amount must be positive', { cents })
      account.cents += cents
      account.paidAt = at
      account.payments.append({ cents, at })
      return account.cents
    },
  },
})

export interface Order extends Payment {
  readonly order: string
  readonly revision?: number
}

/** The service receives the arguments. The result has a date and a bigint, too. */
async function deliver(args: Order, { key, signal, progress }: JobContext): Promise<Payment> {
  if (freezes) process.kill(process.pid, 'SIGSTOP')
  progress('calling')
  const body = JSON.stringify({ action: 'deliver', key, args }, tagged)
  const response = await fetch(provider, { method: 'POST', body, signal })
  await response.text()
  if (response.status === 402) throw new Impossible('the delivery was declined')
  if (!response.ok) throw new Error(`the delivery failed with ${response.status}`)
  return { cents: args.cents, at: args.at }
}

/** Changes an actor as the guide of 0.5.0 recommends. The service receives the balance after that change. */
async function creditAndDeliver(args: Order, context: JobContext): Promise<Payment> {
  const cents = await (await started).once(context.key, tx => tx.get(Account, args.order).credit(args))
  return deliver({ ...args, cents }, context)
}

type DeliveryOptions = Partial<Pick<JobDefinition<Order>, 'run' | 'queue' | 'backoff' | 'maxAttempts'>>

function delivery(type: string, options: DeliveryOptions = {}): Job<Order> {
  return job<Order>({ type, backoff, timeoutMs, run: deliver, ...options })
}

const Load = queue({ name: 'load', concurrency: 8 })
const types = {
  letters: delivery('letters'),
  reminders: delivery('reminders', { backoff: { initialMs: 1_000, maxMs: 1_000 } }),
  cheques: delivery('cheques', { maxAttempts: 1 }),
  parcels: delivery('parcels', { queue: queue({ name: 'parcels', concurrency: 1 }) }),
  couriers: delivery('couriers', { queue: queue({ name: 'couriers', concurrency: 2 }) }),
  freight: delivery('freight', { queue: queue({ name: 'freight', concurrency: 1 }) }),
  flyers: delivery('flyers', { queue: Load }),
  credits: delivery('credits', { run: creditAndDeliver }),
  refunds: delivery('refunds', { run: creditAndDeliver, queue: Load }),
}
export type JobType = keyof typeof types

export interface JobName {
  readonly type: JobType
  readonly key: string
}

function schemaOf<Value>(
  isValid: (value: Value) => boolean,
): Schema & { readonly '~standard': { readonly types?: { input: Value; output: Value } } } {
  return {
    '~standard': {
      validate: value => (isValid(value as Value) ? { value } : { issues: [{ message: 'is invalid' }] }),
    },
  }
}

const key = schemaOf<string>(value => typeof value === 'string')
const api = {
  account: query({ args: key, run: async (db, _, id) => (await db.read(Account, id)).state }),
  accounts: query({ args: key, run: (db, _, prefix) => db.list(Account, prefix) }),
  credit: mutation({
    args: schemaOf<Order>(({ cents, at }) => typeof cents === 'bigint' && at instanceof Date),
    run: (tx, _, args) => tx.get(Account, args.order).credit(args),
  }),
  send: mutation({
    args: schemaOf<Order>(({ order }) => typeof order === 'string'),
    run: (tx, _, args) => tx.start(types.letters, args, { key: args.order }),
  }),
}
export type DepotApi = typeof api

type JobCall = JobName & { readonly args: Order }
const routes: Readonly<Record<string, (call: never) => Promise<unknown>>> = {
  '/start': async ({ type, args, ...options }: JobCall & StartOptions) =>
    (await app.start(types[type], args, options)).key,
  '/status': ({ type, key }: JobName) => app.handle(types[type], key).status(),
  '/result': ({ type, key }: JobName) => app.handle(types[type], key).result(),
  '/cancel': ({ type, key }: JobName) => app.handle(types[type], key).cancel(),
  '/retry': (run: JobName) => app.sagas.retry(run, run.key),
  '/restart': (run: JobName) => app.sagas.restart(run, run.key),
  '/list': async ({ type }: JobName) => (await app.sagas.list({ type })).runs,
  '/queues': () => app.queues.list(),
  '/pause': ({ name }: { name: string }) => app.queues.pause(name),
  '/resume': ({ name }: { name: string }) => app.queues.resume(name),
  '/limit': ({ name, limits }: { name: string; limits: QueueLimits | null }) =>
    app.queues.setLimits(name, limits),
  '/schedule': ({ type, ...options }: Omit<JobCall, 'key'> & ScheduleOptions) =>
    app.schedules.set(types[type], options),
  '/unschedule': ({ type, name }: { type: JobType; name: string }) => app.schedules.remove({ type }, name),
  '/schedules': async () => (await app.schedules.list()).schedules,
  '/credit': (args: Order) => app.get(Account, args.order).credit(args),
  '/account': async ({ key }: { key: string }) => (await app.read(Account, key)).state,
  '/payments': ({ key }: { key: string }) => app.entries(Account, key, 'payments'),
  '/paid-at': async ({ at }: Payment) => (await app.find(Account, 'paidAt', at)).map(({ key }) => key),
  '/backup': ({ file }: { file: string }) => (app as Joined).backup(file),
}

/** In requests and responses, a bigint is `"7n"`, and a date is `"@2020-06-01T00:00:00.000Z"`. */
function tagged(this: Record<string, unknown>, name: string, value: unknown): unknown {
  if (this[name] instanceof Date) return `@${value}`
  return typeof value === 'bigint' ? `${value}n` : value
}

function untagged(_name: string, value: unknown): unknown {
  if (typeof value !== 'string') return value
  if (value.startsWith('@')) return new Date(value.slice(1))
  return /^-?\d+n$/.test(value) ? BigInt(value.slice(0, -1)) : value
}

async function handle(request: IncomingMessage): Promise<unknown> {
  // A member responds to this route itself. A client is ready when it listens.
  if (request.url === '/_synod/readyz') return true
  const route = routes[request.url ?? '']
  if (route === undefined) throw new Error(`no route ${request.url}`)
  return route(JSON.parse(await text(request), untagged) as never)
}

const server = createServer((request, response) => {
  handle(request).then(
    result => response.end(JSON.stringify(result ?? null, tagged)),
    (error: Error) => response.writeHead(409).end(JSON.stringify(error.message)),
  )
})
const definitions = {
  actors: [Account],
  runs: definedTypes?.map(type => types[type]) ?? Object.values(types),
}
const { deadlineMs, leaseMs, worker } = start
const started: Promise<Application> =
  client === undefined
    ? join({ ...start, ...definitions, server })
    : connect({ ...client, ...definitions, deadlineMs, leaseMs, worker })
const app = await started
serve(app, { api, server, authenticate: ({ token }) => (token === undefined ? undefined : { user: token }) })
server.listen(Number(start.members[start.name]?.split(':')[1]), '127.0.0.1')
process.once('SIGTERM', async () => {
  await (client === undefined ? (app as Joined).leave() : (app as Connected).close())
  process.exit()
})

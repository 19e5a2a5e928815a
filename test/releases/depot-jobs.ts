/** The jobs, schedules and accounts that are left in depot.ts. Dates and bigints are in the notation of its routes. */
import assert from 'node:assert/strict'
import type { QueueLimits, SagaState, SagaStatus, ScheduleStatus } from '@synod/library'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { until } from '../processes/cluster.fixture.ts'
import { pastDate } from './club-data.ts'
import type { DepotSettings, JobName, JobType } from './depot.ts'
import { Offices, secret } from './offices.ts'
import type { Provider } from './provider.ts'

export interface Depot {
  readonly app: Offices
  readonly provider: Provider
}

/** The amount exceeds the safe integers. */
export const payment = { cents: '9007199254740993n', at: '@2020-02-29T12:00:00.123Z' } as const
const centuryMs = 36_500 * 86_400_000

export interface JobCase {
  readonly type: JobType
  /** The options of its start, besides the key. */
  readonly start?: object
  /** It is requested three times with this option instead of a key, with the revisions 1 to 3. */
  readonly merge?: 'debounce' | 'dedupe'
  /** The response to its first call, if the writer waits for one. */
  readonly call?: 'succeed' | 'fail' | 'hang' | 'decline'
  /** The state in which it is left. */
  readonly left: SagaState
  /** The command that continues it. `request` is a fourth request, without a delay. Without one, it continues automatically. */
  readonly resume?: 'retry' | 'restart' | 'cancel' | 'request' | 'nothing'
  /** Default: `completed`. */
  readonly end?: SagaState
  /** What the idempotency key of its remaining call has after that of the run. Without this field, no call remains. */
  readonly remains?: string
  /** The revision in the arguments of that call. Default: 1. */
  readonly revision?: number
}
export type JobCases = Readonly<Record<string, JobCase>>

const once = { remains: '/run' } as const
const inBackoff = { call: 'fail', left: 'running', resume: 'retry', ...once } as const
const inCall = { call: 'hang', left: 'running', ...once } as const
const dated = { type: 'letters', start: { at: pastDate }, left: 'waiting', ...once } as const
const delayed = { type: 'letters', start: { delayMs: centuryMs }, left: 'running' } as const

/** These do not change until they get a command. The types `credits` and `refunds` have already changed their account. */
export const idleJobs: JobCases = {
  completed: { type: 'letters', call: 'succeed', left: 'completed', resume: 'nothing' },
  failed: { type: 'letters', call: 'decline', left: 'compensated', resume: 'restart', remains: '/run~1' },
  delayed: { ...delayed, resume: 'cancel', end: 'compensated' },
  debouncing: { ...delayed, merge: 'debounce', resume: 'request', ...once, revision: 4 },
  retrying: { type: 'letters', ...inBackoff },
  'retrying-in-queue': { type: 'flyers', ...inBackoff },
  'retrying-after-credit': { type: 'credits', ...inBackoff },
  'retrying-in-queue-after-credit': { type: 'refunds', ...inBackoff },
}

/** These continue after a crash, and with a later wall clock than that of the writer. */
export const activeJobs: JobCases = {
  dated,
  debounced: { ...dated, merge: 'debounce', revision: 3 },
  deduplicated: { ...dated, merge: 'dedupe' },
  'retrying-soon': { type: 'reminders', call: 'fail', left: 'running', ...once },
  'in-call': { type: 'letters', ...inCall },
  'in-call-after-credit': { type: 'credits', ...inCall },
  'in-only-attempt': { type: 'cheques', call: 'hang', left: 'running', end: 'compensated' },
}

export const allJobs: JobCases = { ...idleJobs, ...activeJobs }

export interface WrittenJob extends JobName {
  /** The name of its case. */
  readonly name: string
  readonly order: string
  /** What its writer reported. */
  readonly status: SagaStatus
}

export function jobStatus(app: Offices, run: JobName, member = 0): Promise<SagaStatus> {
  return app.call(member, '/status', run) as Promise<SagaStatus>
}

export function untilJob(app: Offices, run: JobName, state: SagaState, failedAttempts = 0): Promise<void> {
  return until(`${run.key} is ${state}`, async () => {
    const status = await jobStatus(app, run)
    const hasFailed = (status.steps[0]?.failedAttempts ?? 0) >= failedAttempts
    assert.ok(status.state === state && hasFailed, JSON.stringify(status))
    return true
  })
}

/** Without `debounce` or `dedupe` among the options, the order is also the key of the run. */
export async function startJob(
  app: Offices,
  type: JobType,
  order: string,
  { revision = 1, ...options }: { readonly revision?: number; readonly [option: string]: unknown } = {},
): Promise<JobName> {
  const isMerged = 'debounce' in options || 'dedupe' in options
  const args = { order, revision, ...payment }
  const key = await app.call(revision, '/start', { type, args, ...(!isMerged && { key: order }), ...options })
  return { type, key: key as string }
}

/** Fields of 0.5.0, at any depth of a status. Messages are left out, because any release may reword them. */
const comparedFields = [
  ...[
    'type',
    'key',
    'state',
    'at',
    'startedAt',
    'endedAt',
    'failure',
    'step',
    'args',
    'order',
    'revision',
    'cents',
  ],
  ...['steps', 'name', 'kind', 'failedAttempts', 'isParked', 'attempts', 'result', 'queue', 'since'],
]

/** A batch has each case once, under orders that start with its name. */
export function writeJobs(depot: Depot, batch: string, cases: JobCases): Promise<WrittenJob[]> {
  const writes = Object.entries(cases).map(async ([name, job]) => {
    const order = `${batch}-${name}`
    const run = await writeJob(depot, order, job)
    const text = JSON.stringify(await jobStatus(depot.app, run), comparedFields)
    return { ...run, name, order, status: JSON.parse(text) }
  })
  return Promise.all(writes)
}

async function writeJob({ app, provider }: Depot, order: string, job: JobCase): Promise<JobName> {
  const { type, start, merge, call, left } = job
  if (call !== undefined && call !== 'succeed') provider.setFaults(order, { deliver: call })
  const request = (revision: number): Promise<JobName> =>
    startJob(app, type, order, { ...start, ...(merge && { [merge]: order }), revision })
  const run = await request(1)
  if (merge !== undefined) for (const revision of [2, 3]) assert.deepEqual(await request(revision), run)
  if (call !== undefined) await until(`${order} calls`, () => provider.actionsOf(order).length > 0)
  await untilJob(app, run, left, call === 'fail' ? 1 : 0)
  provider.takeCalls(order)
  return run
}

/** Leaves two runs with one debounce ID: the first is in backoff, and the second has later arguments and a delay. */
export async function writeSuccessor(depot: Depot): Promise<JobName[]> {
  const { app, provider } = depot
  const debounce = 'edited'
  provider.setFaults(debounce, { deliver: 'fail' })
  const first = await startJob(app, 'letters', debounce, { debounce })
  await untilJob(app, first, 'running', 1)
  return [first, await startJob(app, 'letters', debounce, { debounce, revision: 2, delayMs: centuryMs })]
}

/** In order of arrival, with their priorities. */
export const parcels: Readonly<Record<string, number>> = { late: -10, first: 0, second: 0, urgent: 10 }

/** Leaves jobs behind one that holds the only slot. The journal has its lease, because it has stored its progress. */
export async function writeParcels(depot: Depot): Promise<void> {
  const holder = await writeJob(depot, 'holder', { type: 'parcels', ...inCall })
  await until(
    'the holder has progress',
    async () => (await jobStatus(depot.app, holder)).progress === 'calling',
  )
  for (const [order, priority] of Object.entries(parcels))
    await untilJob(depot.app, await startJob(depot.app, 'parcels', order, { priority }), 'waiting')
}

export const freightLimits: QueueLimits = { concurrency: 3, rate: { count: 100, perMs: 1_000 } }
export const freight: readonly string[] = ['freight-1', 'freight-2']

/** Leaves a paused queue with overridden limits. Returns its deduplicated run, which waits behind `freight`. */
export async function writeFreight({ app }: Depot): Promise<JobName> {
  await untilJob(app, await startJob(app, 'freight', 'freight-0'), 'completed')
  await app.call(0, '/pause', { name: 'freight' })
  await app.call(0, '/limit', { name: 'freight', limits: freightLimits })
  for (const order of freight) await startJob(app, 'freight', order)
  return startJob(app, 'freight', 'pallet', { dedupe: 'pallet' })
}

export const couriers: readonly string[] = ['courier-1', 'courier-2', 'courier-3']

export const yearly = {
  type: 'letters',
  name: 'acme/yearly',
  cron: '0 0 1 1 *',
  timeZone: 'Asia/Tokyo',
} as const
/** Its first run is in backoff, so it skips each further date. */
export const overlapping = { type: 'letters', name: 'overlapping', cron: '* * * * * *' } as const

export function schedulesOf(app: Offices): Promise<readonly ScheduleStatus[]> {
  return app.call(0, '/schedules') as Promise<readonly ScheduleStatus[]>
}

/** Returns the run of the schedule `overlapping`. */
export async function writeSchedules({ app, provider }: Depot): Promise<JobName> {
  provider.setFaults(overlapping.name, { deliver: 'fail' })
  for (const schedule of [yearly, overlapping])
    await app.call(0, '/schedule', { ...schedule, args: { order: schedule.name, revision: 1, ...payment } })
  const lastKey = async (): Promise<string | undefined> =>
    (await schedulesOf(app)).find(({ name }) => name === overlapping.name)?.lastKey
  await until('the schedule starts a run', async () => (await lastKey()) !== undefined)
  const run = { type: overlapping.type, key: (await lastKey()) as string }
  await untilJob(app, run, 'running', 1)
  return run
}

/** One process of `program` that connects to the members. The caller starts and stops it. */
export function clientOf(members: Offices, program: string, settings: DepotSettings): Offices {
  const client = { urls: members.names.map((_, at) => members.url(at)), token: adminToken(secret) }
  return new Offices(() => program, '', { ...settings, client }, 1)
}

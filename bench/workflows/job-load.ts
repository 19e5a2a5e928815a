/** The loads that Synod and its baselines share. Each process both starts and runs the work. */
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'

/** The titles of the workloads in which each call starts one job. */
export const singleJobWorkloads = {
  job: 'single jobs',
  key: 'jobs with their own key',
  delay: 'jobs with a delay',
  'queue-key': 'jobs with a queue key',
  'no-queue': 'jobs without a queue',
  'no-options': 'jobs without options',
  transaction: 'jobs in a transaction',
  wait: 'jobs that wait 20 ms',
  large: 'jobs with 2 kB',
} as const

export const sharedWorkloads = {
  ...singleJobWorkloads,
  bulk: 'bulk jobs',
  workflow: 'workflows of three calls',
  saga: 'sagas',
} as const

export type Workload = keyof typeof sharedWorkloads | 'soak'

export interface Load {
  readonly workload: Workload
  readonly seconds: number
  /** The jobs per second of all processes. Default: as many as the system accepts. */
  readonly rate?: number
}

export interface JobProcess {
  /** Resolves to the number of jobs that it has enqueued, or of runs that it has completed. */
  produce(load: Load): Promise<number>
  /** The number of jobs whose handler has returned in this process. */
  handled(): Promise<number>
  /** Of the jobs at a fixed rate that this process has run since the previous call. */
  takeLatenciesMs(): Promise<number[]>
  /** Whether all jobs have completed and have been deleted. */
  isDrained(): Promise<boolean>
}

export interface PeerSettings {
  readonly url: string
  /** The number of processes that share the load. */
  readonly count: number
  /** For a baseline whose best settings differ between the two. */
  readonly tuning: 'throughput' | 'latency'
}

export interface Payload {
  readonly to: string
  readonly template: string
  readonly waitMs?: number
  /** Only at a fixed rate: the time of the call that started the job, plus its delay. */
  readonly dueMs?: number
}

type Operation = (args: Payload) => Promise<unknown>
type Operations = Partial<Record<Workload, Operation>>

/** Both are totals of all processes. */
export const producers = 63
export const concurrency = 300
/** The connections of each process to PostgreSQL. */
export const poolSize = 27
export const bulkSize = 500
export const delayMs = 50
export const queueKeys = 100
export const accounts = 10_000
export const payload: Payload = { to: 'ada@example.com', template: 'welcome' }
/** Random, so that no system can compress it. */
const largeTemplate = randomBytes(1_500).toString('base64')

let handledJobs = 0
const latenciesMs: number[] = []

/** Monotonic, and the same in all processes of a machine. */
export const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6
export const randomKey = (keys: number): string => String(Math.floor(Math.random() * keys))
export const handled = async (): Promise<number> => handledJobs
export const takeLatenciesMs = async (): Promise<number[]> => latenciesMs.splice(0)
export const call = async (): Promise<string> => 'receipt'

export async function handle({ waitMs, dueMs }: Payload): Promise<void> {
  if (dueMs !== undefined) latenciesMs.push(nowMs() - dueMs)
  if (waitMs !== undefined) await sleep(waitMs)
  handledJobs++
}

/** The workloads that need only a system's ordinary queue. It also stands in for Synod's jobs without a queue. */
export function jobOperations(
  enqueue: Operation,
  enqueueMany: (list: Payload[]) => Promise<unknown>,
): Operations {
  return {
    job: enqueue,
    'no-queue': enqueue,
    'no-options': enqueue,
    wait: args => enqueue({ ...args, waitMs: 20 }),
    large: args => enqueue({ ...args, template: largeTemplate }),
    bulk: args => enqueueMany(Array.from({ length: bulkSize }, () => args)),
  }
}

/** `count`: the number of processes. */
export function producerOf(count: number, operations: Operations): JobProcess['produce'] {
  return async ({ workload, seconds, rate }) => {
    const operation = operations[workload]
    if (operation === undefined) throw new Error(`this system has no workload ${workload}`)
    const untilMs = nowMs() + seconds * 1_000
    if (rate !== undefined) {
      const offsetMs = workload === 'delay' ? delayMs : 0
      return openLoop(() => operation({ ...payload, dueMs: nowMs() + offsetMs }), rate / count, untilMs)
    }
    if (workload === 'bulk') return bulkSize * (await closedLoop(() => operation(payload), 1, untilMs))
    return closedLoop(() => operation(payload), producers / count, untilMs)
  }
}

/** Each caller waits for its previous call. Resolves to the number of calls. */
async function closedLoop(start: () => Promise<unknown>, callers: number, untilMs: number): Promise<number> {
  let calls = 0
  const caller = async (): Promise<void> => {
    for (; nowMs() < untilMs; calls++) await start()
  }
  await Promise.all(Array.from({ length: callers }, caller))
  return calls
}

/** No call waits for another. The gaps are exponential, so that the calls cannot fall in step with a system's timers. */
async function openLoop(start: () => Promise<unknown>, rate: number, untilMs: number): Promise<number> {
  const gapMs = (): number => (-Math.log(1 - Math.random()) * 1_000) / rate
  const calls: Promise<unknown>[] = []
  for (let atMs = nowMs() + gapMs(); atMs < untilMs; atMs += gapMs()) {
    const remainingMs = atMs - nowMs()
    if (remainingMs > 0) await sleep(remainingMs)
    calls.push(start())
  }
  await Promise.all(calls)
  return calls.length
}

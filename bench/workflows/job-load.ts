/** The loads that Synod and its baselines share. Each process both starts and runs the work. */
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'

/** Compared with the baselines. */
export const sharedWorkloads = {
  job: 'single jobs',
  bulk: 'bulk jobs',
  wait: 'jobs that wait 20 ms',
  large: 'jobs with 2 kB',
  workflow: 'workflows of three calls',
  saga: 'sagas',
} as const

/** Compared with Synod's single jobs. */
export const variants = {
  key: 'jobs with their own key',
  delay: 'jobs with a delay',
  'queue-key': 'jobs with a queue key',
  'no-queue': 'jobs without a queue',
  transaction: 'jobs in a transaction',
} as const

export type Workload = keyof typeof sharedWorkloads | keyof typeof variants | 'soak'

export interface JobProcess {
  /** Resolves to the number of jobs that it has enqueued, or of runs that it has completed. */
  produce(load: { readonly workload: Workload; readonly seconds: number }): Promise<number>
  /** The number of jobs whose handler has returned in this process. */
  handled(): Promise<number>
  /** Whether all jobs have completed and have been deleted. */
  isDrained(): Promise<boolean>
}

export interface PeerSettings {
  readonly url: string
  /** The number of processes that share the load. */
  readonly count: number
}

export interface Payload {
  readonly to: string
  readonly template: string
  readonly waitMs?: number
}

type Operations = Partial<Record<Workload, () => Promise<unknown>>>

/** Both are totals of all processes. */
export const producers = 63
export const concurrency = 300
/** The connections of each process to PostgreSQL. */
export const poolSize = 27
export const bulkSize = 500
export const payload: Payload = { to: 'ada@example.com', template: 'welcome' }
/** Random, so that no system can compress it. */
const largePayload: Payload = { ...payload, template: randomBytes(1_500).toString('base64') }

let handledJobs = 0

export const handled = async (): Promise<number> => handledJobs
export const call = async (): Promise<string> => 'receipt'

export async function handle({ waitMs }: Payload): Promise<void> {
  if (waitMs !== undefined) await sleep(waitMs)
  handledJobs++
}

export function jobOperations(
  enqueue: (args: Payload) => Promise<unknown>,
  enqueueMany: (list: Payload[]) => Promise<unknown>,
): Operations {
  return {
    job: () => enqueue(payload),
    bulk: () => enqueueMany(Array.from({ length: bulkSize }, () => payload)),
    wait: () => enqueue({ ...payload, waitMs: 20 }),
    large: () => enqueue(largePayload),
  }
}

/** `count`: the number of processes. Each has one producer of bulk jobs. */
export function producerOf(count: number, operations: Operations): JobProcess['produce'] {
  return async ({ workload, seconds }) => {
    const operation = operations[workload]
    if (operation === undefined) throw new Error(`this system has no workload ${workload}`)
    const [length, size] = workload === 'bulk' ? [1, bulkSize] : [producers / count, 1]
    const untilMs = performance.now() + seconds * 1_000
    let total = 0
    const producer = async (): Promise<void> => {
      for (; performance.now() < untilMs; total += size) await operation()
    }
    await Promise.all(Array.from({ length }, producer))
    return total
  }
}

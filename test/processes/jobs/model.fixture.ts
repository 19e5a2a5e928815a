/** Jobs, and sagas with one queued step, for the current library and for a released one. */
import type * as Synod from '@synod/library'
import type { Request } from '../../contract/channel.ts'

export const limits = {
  outgoing: { concurrency: 3, perKey: { concurrency: 2 } },
  metered: { rate: { count: 3, perMs: 1_000 } },
} as const

export type Role = 'member' | 'client' | 'released client'

interface Kind {
  readonly queue?: keyof typeof limits
  /** Per process. */
  readonly concurrency?: number
  readonly maxAttempts?: number
  /** Only these processes define it, so that each role is certain to get work. */
  readonly runsOn?: Role
  readonly isSaga?: true
}

const table = {
  mails: { queue: 'outgoing', runsOn: 'client' },
  charges: { queue: 'outgoing', runsOn: 'client', maxAttempts: 1 },
  reports: { queue: 'outgoing', runsOn: 'member' },
  payouts: { queue: 'outgoing', runsOn: 'member', maxAttempts: 1 },
  pings: { queue: 'metered' },
  digests: { concurrency: 1 },
  letters: { queue: 'outgoing', isSaga: true },
  cheques: { queue: 'outgoing', isSaga: true, maxAttempts: 1 },
  faxes: { queue: 'outgoing', isSaga: true, runsOn: 'released client' },
  polls: { queue: 'metered', isSaga: true },
} as const satisfies Record<string, Kind>

export type JobType = keyof typeof table
export const kinds: Readonly<Record<JobType, Kind>> = table
export const jobTypes: readonly JobType[] = (Object.keys(kinds) as JobType[]).filter(
  type => !kinds[type].isSaga,
)
export const sagaTypes: readonly JobType[] = (Object.keys(kinds) as JobType[]).filter(
  type => kinds[type].isSaga,
)

/** In a queue, a `crowd` of jobs with generated keys shares a chunk, and a `lone` job has a journal (JB70). */
export type StartKind =
  | 'own key'
  | 'delay'
  | 'lone'
  | 'crowd'
  | 'lone in transaction'
  | 'crowd in transaction'

export interface JobArgs {
  readonly id: string
  readonly tenant: string
  readonly failsOnce?: boolean
  readonly startKind?: StartKind
  /** The execution of the transaction body that has started it. */
  readonly execution?: number
}

/** A job returns the receipt of its call. A saga has it as the result of its step. */
export type Definition = Synod.Job<JobArgs, number | { readonly send: number }>

export function define({ job, queue, saga }: typeof Synod, type: JobType, service: Request): Definition {
  const { queue: name, concurrency, maxAttempts, isSaga } = kinds[type]
  const options = {
    ...(name && {
      queue: queue({ name, ...limits[name] }),
      queueKey: ({ tenant }: JobArgs): string => tenant,
    }),
    ...(concurrency && { concurrency }),
    // A call that the test holds must not time out.
    timeoutMs: 600_000,
    ...(maxAttempts && { maxAttempts }),
  }
  const call = (args: JobArgs): Promise<number> => service('call', type, args)
  return isSaga
    ? (saga({ type, steps: { send: { ...options, call } } }) as unknown as Definition)
    : job({ type, ...options, run: call })
}

/**
 * Claims that are recorded in the row of a queue, so that a short job writes its journal only at its start and its end
 * (../../queues/SPEC.md, QU15 to QU18). Pure.
 */
import type { Claim, Fence, SagaEvent } from '../sagas/events.ts'
import { isPlain, isQueued, isSafeToRepeat, type Journal, type StepRecord } from '../sagas/journal.ts'
import type { StoredJournal } from '../sagas/journal-format.ts'

export type LeasedJob = readonly [row: string, journalId: string, queueKey: string]

/** The jobs that one admission has given to one worker. */
export interface QueueLease {
  readonly worker: string
  /** The sequence number of the queue's row after that admission. */
  readonly sequence: number
  /** The lease did not start earlier than this, by the clock of the worker. */
  readonly sinceMs: number
  readonly durationMs: number
  /** In Unix milliseconds. For monitoring only. */
  readonly startedAtMs: number
  readonly jobs: readonly LeasedJob[]
}

export const leaseLimits = {
  /** A worker with this many unrecorded claims gets no further slots. */
  jobsPerWorker: 256,
  /** Beyond this size of a queue's leases, slots are recorded in the journals. */
  bytes: 64 << 10,
  /** How many of the workers that have left are remembered. */
  departedWorkers: 32,
}

/** Whether the run is one queued call that may be repeated, and on whose claim no deadline, parent or compensation depends. */
export function isSimpleJob({ steps, withinMs, parent }: Journal): boolean {
  const step = steps[0] as StepRecord
  if (steps.length !== 1 || withinMs !== undefined || parent !== undefined) return false
  const isQueuedCall = step.kind === 'call' && step.queue !== undefined && isPlain(step)
  return isQueuedCall && step.undo === undefined && !step.irreversible && isSafeToRepeat(step)
}

/** Whether the job looks as if it waits for a slot, so that only its queue knows whether it is running. */
export function mayBeLeased(journal: Journal): boolean {
  const { isLeasable, attempt, failure, steps } = journal
  return isLeasable === true && attempt === 0 && failure === null && isQueued(journal, steps[0] as StepRecord)
}

/** Whether the lease is still the only record of the claim. That can include a cancelled job. */
export function isUnrecorded([, id]: LeasedJob, journal: StoredJournal | undefined): boolean {
  return journal?.id === id && journal.isLeasable === true
}

export function leaseOf(leases: readonly QueueLease[] | undefined, id: string): QueueLease | undefined {
  return leases?.find(({ jobs }) => jobs.some(job => job[1] === id))
}

/** Omits leases that become empty. */
export function filterJobs(
  leases: readonly QueueLease[],
  keeps: (job: LeasedJob, lease: QueueLease) => boolean,
): QueueLease[] {
  return leases
    .map(lease => ({ ...lease, jobs: lease.jobs.filter(job => keeps(job, lease)) }))
    .filter(({ jobs }) => jobs.length > 0)
}

export function fenceOf({ worker, sequence }: QueueLease): Fence {
  return { owner: `${worker}.${sequence}`, attempt: 1 }
}

/** The events that record a claim in its journal. They apply only once, whichever process sends them. */
export function claimEvents(
  lease: QueueLease,
  { steps }: Journal,
  code: Pick<Claim, 'definition' | 'hasOnFailure'> = { definition: steps },
): [SagaEvent, Claim] {
  return [
    { type: 'admit', queuedAt: steps[0]?.queuedAt ?? 0, isLeased: true },
    {
      ...code,
      type: 'claim',
      owner: fenceOf(lease).owner,
      leaseMs: lease.durationMs,
      startedAtMs: lease.startedAtMs,
    },
  ]
}

/** The queue that holds the lease of a job. */
export function queueOf({ steps }: Journal): string {
  return steps[0]?.queue?.name ?? ''
}

/**
 * [QU25] A leader of 0.7.0 records the first claim of a short job only in a _lease_ in the row of its queue. The journal still looks
 * as if it waits, and has `isLeasable`. This release grants no such leases. It honours them, and its leaders move them to the journals.
 */

import type { RunEvent } from '../runs/journal/events.ts'
import { isQueued, type Journal, type StepRecord } from '../runs/journal/journal.ts'
import type { StoredJournal } from '../runs/journal/journal-format.ts'
import type { QueueState } from '../runs/queues/model/queue-actor.ts'

export type LeasedJob = readonly [row: string, journalId: string, queueKey: string]

export interface QueueLease {
  readonly worker: string
  readonly sequence: number
  readonly sinceMs: number
  readonly durationMs: number
  readonly startedAtMs: number
  readonly jobs: readonly LeasedJob[]
}

/** The queue that may have the only record of the run's claim. */
export function leasingQueue(journal: Journal): string | undefined {
  const { isLeasable, attempt, failure, steps } = journal
  const step = steps[0] as StepRecord
  return isLeasable && attempt === 0 && failure === null && isQueued(journal, step)
    ? step.queue?.name
    : undefined
}

/** The events that record the leased claim of a run, if it has one. The worker of 0.7.0 uses the same fence. */
export function leasedClaim(
  journal: StoredJournal,
  state: Pick<QueueState, 'leases'> | undefined,
): RunEvent[] {
  const lease = state?.leases?.find(({ jobs }) => jobs.some(([, id]) => id === journal.id))
  if (lease === undefined || leasingQueue(journal) === undefined) return []
  const { worker, sequence, durationMs: leaseMs, startedAtMs } = lease
  return [
    { type: 'admit', queuedAt: journal.steps[0]?.queuedAt ?? 0 },
    { type: 'claim', owner: `${worker}.${sequence}`, definition: journal.steps, leaseMs, startedAtMs },
  ]
}

/** For a leader of 0.7.0: the journal IDs of those leased jobs that the counts of its queue include as waiting. */
export function unrecordedAmong(
  leased: readonly LeasedJob[],
  journalIn: (row: string) => StoredJournal | undefined,
): string[] {
  return leased.flatMap(([row, id]) => (journalIn(row)?.id === id && journalIn(row)?.isLeasable ? id : []))
}

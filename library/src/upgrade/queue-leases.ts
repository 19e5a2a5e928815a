/**
 * [QU25] Up to 0.7.0, a leader recorded the first claim of a short job only in a _lease_ in the row of its queue. The journal still looks
 * as if it waits, and has `isLeasable`. The first admission moves such leases to the journals.
 */

import type { RunEvent } from '../runs/journal/events.ts'
import { isQueued, type StepRecord } from '../runs/journal/journal.ts'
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

/** The events that record the leased claim of a run, if it has one. */
export function leasedClaim(journal: StoredJournal, state: Pick<QueueState, 'leases'>): RunEvent[] {
  const lease = state.leases?.find(({ jobs }) => jobs.some(([, id]) => id === journal.id))
  const { isLeasable, attempt, failure, steps } = journal
  const isWaiting =
    isLeasable && attempt === 0 && failure === null && isQueued(journal, steps[0] as StepRecord)
  if (lease === undefined || !isWaiting) return []
  const { worker, sequence, durationMs: leaseMs, startedAtMs } = lease
  return [
    { type: 'admit', queuedAt: journal.steps[0]?.queuedAt ?? 0 },
    { type: 'claim', owner: `${worker}.${sequence}`, definition: journal.steps, leaseMs, startedAtMs },
  ]
}

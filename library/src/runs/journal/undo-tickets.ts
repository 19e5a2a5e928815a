/** Places the compensating calls of a failed run in the queues of their steps (QU8, QU9). They need a slot only while they have a ticket. Pure. */
import type { RunEffects } from './events.ts'
import {
  actionFor,
  delaysCompensations,
  hasUndoTicket,
  isRunnable,
  type Journal,
  needsSlot,
  outstanding,
  type StepRecord,
  sharesQueueKey,
} from './journal.ts'
import { enqueue, nextTicketTime } from './step-transitions.ts'

/** Only a step whose turn has come gets a ticket. Otherwise it could hold the slot that its predecessor needs. */
export function issueUndoTickets(journal: Journal, out: RunEffects): void {
  if (journal.failure === null || journal.lease !== null) return
  for (const step of outstanding(journal).filter(isRunnable)) {
    if (step.queue !== undefined && step.undo === 'call' && !hasUndoTicket(journal, step)) {
      // A call in doubt is repeated first, and keeps its place for that.
      if (actionFor(journal, step) === 'execute') enqueue(journal, step, out)
      else step.queuedAt = borrowedTime(journal, step) ?? nextTicketTime(journal, out)
      step.isUndoQueued = true
    }
    if (!needsSlot(journal, step) || delaysCompensations(journal, step)) return
  }
}

/** The place just before a call in doubt with the same key, so that no other run overtakes that call while it yields the key. */
function borrowedTime(journal: Journal, step: StepRecord): number | undefined {
  const times = outstanding(journal)
    .filter(other => actionFor(journal, other) === 'execute' && sharesQueueKey(step, other))
    .flatMap(({ queuedAt }) => queuedAt ?? [])
  if (times.length === 0) return undefined
  let time = Math.min(...times)
  while (journal.steps.some(other => other !== step && other.queuedAt === time)) time -= 1
  return time
}

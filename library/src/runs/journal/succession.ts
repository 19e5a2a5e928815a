/** The part of a run's state machine that orders the runs of a deduplication ID (../jobs/SPEC.md, JB15 to JB18). Pure. */
import type { RunEffects, Succession } from './events.ts'
import { isTerminal, type Journal, outstanding } from './journal.ts'
import { resume, schedule } from './scheduling.ts'
import { awaitStartDate } from './start-date.ts'
import { park, resetReport } from './step-transitions.ts'

/** Whether the run can have no further effects. A cancelled job is terminal while its last attempt is still running. */
export function hasEnded(journal: Journal): boolean {
  const task = journal.lease?.task.type
  return isTerminal(journal) && task !== 'execute' && task !== 'compensate'
}

export function holdBehind(journal: Journal, predecessor: string, out: RunEffects): void {
  journal.predecessor = predecessor
  out.cancelTimer('wait')
  schedule(journal, out)
}

/** These events also apply to a finished run, because a restart must find their result. */
export function onSuccession(journal: Journal, event: Succession, out: RunEffects): boolean {
  switch (event.change) {
    case 'followed':
      journal.followedBy = event.option
      // The new run has taken its place, so nothing would release it after a restart.
      journal.predecessor &&= undefined
      return true
    case 'released':
      if (journal.predecessor === undefined) return false
      journal.predecessor = undefined
      if (journal.failure !== null) return true
      awaitStartDate(journal, out)
      return resume(journal, out)
    case 'superseded':
      journal.supersededBy = event.by
      if (!isTerminal(journal) || journal.lease !== null || journal.transactions !== undefined) return true
      // Nothing was compensated, and the successor does the work, so this is not a failure to report.
      resetReport(journal, 0)
      return schedule(journal, out)
    case 'parked':
      if (journal.lease !== null || isTerminal(journal)) return false
      for (const step of outstanding(journal))
        if (step.parked === undefined) park(journal, step, 'error', event.message)
      return schedule(journal, out)
  }
}

/** [IK2, IK6, IK7] How long a run that has ended is retained, and whether an operator is notified of it. Pure. */
import type { Period } from '../../data/idempotency/model/records.ts'
import { isTerminal, type Journal } from './journal.ts'
import type { StoredJournal } from './journal-format.ts'

/** Without a journal, the row holds the signals for a key. */
export function periodOfRun(journal: (Journal & Pick<StoredJournal, 'argsDigest'>) | undefined): Period {
  if (journal === undefined) return 'chosenKey'
  const { failure, retention, parent, argsDigest } = journal
  const explicitMs = failure === null ? retention?.completedMs : retention?.failedMs
  if (explicitMs !== undefined) return explicitMs
  // A workflow that fails cancels its children, and its restart needs them.
  const awaitsRepair = failure !== null && (failure.cause !== 'cancelled' || parent !== undefined)
  return awaitsRepair && argsDigest === undefined ? 'failedRun' : periodOfKey(journal)
}

export function periodOfKey({ hasGeneratedKey, parent }: Journal): Period {
  return hasGeneratedKey || parent !== undefined ? 'generatedKey' : 'chosenKey'
}

/** [IK8] Whether a finished run may be deleted early, to keep the results within their limit. */
export function expiresWhole(journal: StoredJournal): boolean {
  return journal.hasGeneratedKey === true && periodOfRun(journal) === 'generatedKey'
}

/** A parent handles the failure of its child, and a caller of `run` handles a rejection, such as that of a sold-out seat. */
export function isUnhandledFailure(journal: Journal): boolean {
  const { failure, parent, isAwaited } = journal
  if (failure === null || failure.cause === 'cancelled' || parent !== undefined) return false
  return !(isAwaited && failure.cause === 'rejected') && isTerminal(journal)
}

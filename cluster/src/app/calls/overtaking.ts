/** [WT22, WT23] Lets methods run on a draft that still has missed timer runs. */
import type { Draft } from '../model/actors/draft.ts'
import type { Backlog } from '../model/schedules/backlog.ts'
import { dueTimers, timerIn } from '../model/schedules/timers.ts'

/** Fires the timers that must precede a method. Returns false, and changes nothing, if methods must still wait. */
export function overtake(draft: Draft, backlog: Backlog, cancelled: readonly string[] = []): boolean {
  if (!draft.isBehind) return true
  const before = draft.scheduled
  const names = backlog.overtakable(before, draft.now(), cancelled)
  if (names === undefined) return false
  const rollBack = draft.checkpoint()
  draft.fireExcept([...names, ...cancelled])
  // A handler that ends a schedule must not fire early, because the earlier runs would be lost.
  const keepsRuns = names.every(name => timerIn(draft.scheduled, name) === timerIn(before, name))
  if (keepsRuns && !draft.isBehind) return true
  rollBack()
  return false
}

/**
 * Runs methods that `overtake` does not admit, provided that they cancel the runs for which they would wait. Otherwise it
 * returns undefined, and changes nothing. `run` must not throw, and may be called twice.
 */
export function runIfCancelling<Result extends object>(
  draft: Draft,
  backlog: Backlog,
  run: () => Result,
): Result | undefined {
  const { scheduled: before, failedTimer } = draft
  const isCancelled = (name: string): boolean =>
    backlog.recurs(before, name)
      ? timerIn(draft.scheduled, name) !== timerIn(before, name)
      : name === failedTimer && timerIn(draft.scheduled, name) === undefined

  // This trial only finds the cancelled timers. Its result is discarded, because overdue timers have not fired.
  const endTrial = draft.checkpoint()
  const due = dueTimers(before, () => draft.now())
  draft.fireExcept(due)
  run()
  const cancelled = due.filter(isCancelled)
  endTrial()
  if (cancelled.length === 0) return undefined

  const rollBack = draft.checkpoint()
  draft.fireExcept(cancelled)
  if (overtake(draft, backlog, cancelled)) {
    // The methods may decide differently now. A cancellation by a handler must not count as theirs.
    draft.restoreTimers(cancelled, before)
    const result = run()
    if (cancelled.every(isCancelled)) return result
  }
  rollBack()
  return undefined
}

/** [WT22, WT23] Lets methods run on a draft that still has missed timer runs. */
import type { Draft } from '../model/actors/draft.ts'
import type { Backlog } from '../timers/model/backlog.ts'
import { dueTimers, effectiveMs, overdueMs, timerIn } from '../timers/model/timers.ts'

/** Fires the timers that must precede a method. Returns false, and changes nothing, if methods must still wait. */
export function overtake(draft: Draft, backlog: Backlog, cancelled: readonly string[] = []): boolean {
  if (!draft.timers.isBehind) return true
  const before = draft.row
  const names = backlog.overtakable(before, draft.now(), cancelled)
  if (names === undefined) return false
  const rollBack = draft.checkpoint()
  draft.timers.fireExcept([...names, ...cancelled])
  // A handler that ends a schedule must not fire early, because the earlier runs would be lost.
  const keepsRuns = names.every(name => timerIn(draft.row, name) === timerIn(before, name))
  if (keepsRuns && !draft.timers.isBehind) return true
  rollBack()
  return false
}

/** [OB10] Postpones the due timers for a message, unless one that does not recur came due before its origin time. */
export function overtakeLater({ row, now, timers }: Draft, backlog: Backlog, originMs: number): boolean {
  const due = dueTimers(row, now)
  const mayPostpone = due.every(name => {
    const [timer, time] = [timerIn(row, name), now()]
    if (typeof timer !== 'object') return time.wallMs - overdueMs(row, name, time) >= originMs
    return timer.schedule !== undefined || backlog.recurs(row, name) || effectiveMs(timer) >= originMs
  })
  if (mayPostpone) timers.fireExcept(due)
  return mayPostpone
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
  const [before, failedTimer] = [draft.row, draft.timers.failure?.timer]
  const isCancelled = (name: string): boolean =>
    backlog.recurs(before, name)
      ? timerIn(draft.row, name) !== timerIn(before, name)
      : name === failedTimer && timerIn(draft.row, name) === undefined

  // This trial only finds the cancelled timers. Its result is discarded, because overdue timers have not fired.
  const endTrial = draft.checkpoint()
  const due = dueTimers(before, () => draft.now())
  draft.timers.fireExcept(due)
  run()
  const cancelled = due.filter(isCancelled)
  endTrial()
  if (cancelled.length === 0) return undefined

  const rollBack = draft.checkpoint()
  draft.timers.fireExcept(cancelled)
  if (overtake(draft, backlog, cancelled)) {
    // The methods may decide differently now. A cancellation by a handler must not count as theirs.
    draft.timers.restore(cancelled, before)
    const result = run()
    if (cancelled.every(isCancelled)) return result
  }
  rollBack()
  return undefined
}

import type { Failed, RunEffects } from './events.ts'
import {
  actionFor,
  allSteps,
  irreversibleCall,
  type Journal,
  outstanding,
  type ParkCause,
  runLimits,
  type SagaFailure,
  type StepRecord,
} from './journal.ts'
import { closeWaits } from './waits.ts'

/** Only the first failure counts. */
export function fail(journal: Journal, step: StepRecord, cause: SagaFailure['cause'], message: string): void {
  if (journal.failure !== null) return
  journal.failure = { step: step.name, message, cause }
  // A report in progress describes the run before this failure, so it must not count for it.
  if (journal.lease?.task.type === 'report') journal.lease = null
  // An evaluation has no effect, so there is no need to wait for it.
  if (journal.lease?.task.type === 'evaluate') journal.lease = null
  closeWaits(journal)
  // [QU2] An admitted step will not start now, so it frees its slot.
  for (const one of allSteps(journal)) if (one.slot === 'admitted') delete one.slot
  resetReport(journal, runLimits.maxReports)
  delete step.backoffMs
  delete step.isUnconfirmed
  if (step.undo === undefined || actionFor(journal, step) === 'compensate') clearErrors(step)
  // After an irreversible call, only an operator's cancellation gets here.
  if (cause !== 'cancelled') holdCompensations(journal)
}

/** [SG32] For a failed run. Compensations that were held or approved in the journal `before` stay as they are. */
export function holdCompensations(journal: Journal, before?: Journal): void {
  const call = irreversibleCall(journal)
  if (call === undefined) return
  const decided = before !== undefined && irreversibleCall(before) !== undefined ? outstanding(before) : []
  const message = `the irreversible step ${call.name} may have happened: skip the compensation, or run it with retry`
  for (const step of outstanding(journal)) {
    if (!decided.some(({ name }) => name === step.name)) park(journal, step, 'error', message)
  }
}

export function park(journal: Journal, step: StepRecord, cause: ParkCause, message: string): void {
  delete step.backoffMs
  delete step.isUndoQueued
  // [QU2] A parked run must not hold slots that other runs could use.
  for (const one of [step, ...(journal.workflow?.open ?? [])]) if (one.slot === 'admitted') delete one.slot
  Object.assign(step, { parked: cause, error: message })
  resetReport(journal, runLimits.maxReports)
}

export function resetReport(journal: Journal, attempts: number): void {
  journal.reportAttemptsLeft = attempts
  // Not deleted, because a claim copies its changes back with `Object.assign`.
  if (journal.isReportDeferred) journal.isReportDeferred = undefined
}

export function conclude(step: StepRecord, state: StepRecord['state']): void {
  step.state = state
  clearErrors(step)
}

export function clearErrors(step: StepRecord): void {
  for (const field of [
    'error',
    'failingSinceMs',
    'backoffMs',
    'parked',
    'crashes',
    'interruptions',
    'needsSpace',
    'wasPending',
  ] as const)
    delete step[field]
}

export function increment(step: StepRecord, counter: Counter): number {
  step[counter] = (step[counter] ?? 0) + 1
  return step[counter]
}

type Counter =
  | 'failures'
  | 'undoFailures'
  | 'losses'
  | 'undoLosses'
  | 'timeouts'
  | 'interruptions'
  | 'crashes'

/** The start and end times of four attempts. */
const maxTimes = 8

/** [SG4] The call may take effect even if its outcome is never recorded. */
export function markInDoubt(step: StepRecord): void {
  // Only such a call can be postponed before it has ever run.
  if (step.state === 'pending' && step.maxAttempts === 1) step.wasPending = true
  else if (step.wasPending) delete step.wasPending
  step.state = 'inDoubt'
}

export function beginAttempt(step: StepRecord, wallMs: number | undefined): void {
  if (step.slot !== undefined) step.slot = 'running'
  if (wallMs !== undefined && (step.times?.length ?? 0) % 2 === 0)
    step.times = [...(step.times?.slice(2 - maxTimes) ?? []), wallMs]
}

/** [QU2] The commit that ends an attempt also frees its slot. */
export function endAttempt(step: StepRecord, wallMs: number | undefined): void {
  if (step.slot !== undefined) delete step.slot
  if (step.isUndoQueued) delete step.isUndoQueued
  if (step.isOverdue) delete step.isOverdue
  if (wallMs !== undefined && step.times !== undefined && step.times.length % 2 === 1)
    step.times = [...step.times, wallMs]
}

/** [SG44] Records the time at which an attempt to compensate starts. */
export function beginUndo(step: StepRecord, wallMs: number | undefined): void {
  if (wallMs !== undefined && step.undo !== undefined && (step.undoTimes?.length ?? 0) % 2 === 0)
    step.undoTimes = [...(step.undoTimes?.slice(2 - maxTimes) ?? []), wallMs]
}

export function endUndo(step: StepRecord, wallMs: number | undefined): void {
  if (wallMs !== undefined && step.undoTimes !== undefined && step.undoTimes.length % 2 === 1)
    step.undoTimes = [...step.undoTimes, wallMs]
}

/** A poll, a shutdown and a lost worker also leave an error, but they do not show that the step fails (JB21). */
export function isFailing({ error, parked, crashes, failingSinceMs }: StepRecord): boolean {
  return parked !== undefined || (error !== undefined && crashes === undefined && failingSinceMs !== null)
}

/** [SG4, SG7, SG40] `attempt` identifies it if it was abandoned. */
export function countFailure(
  step: StepRecord,
  { kind, isFailure, isShutdown, isThrottled, needsSpace, isPostponed }: Failed,
  isForward: boolean,
  attempt: number,
  wallMs: number | undefined,
): void {
  // The date outlasts a lost worker.
  const sinceMs = isFailing(step) ? step.failingSinceMs : undefined
  step.failingSinceMs = isFailure && !isShutdown ? (sinceMs ?? wallMs) : null
  const isFree =
    kind === 'interrupted' || (isShutdown && (isForward ? step.maxAttempts : step.maxUndoAttempts) !== 1)
  if (!isThrottled) increment(step, isFree ? 'interruptions' : isForward ? 'failures' : 'undoFailures')
  if (!isShutdown && (kind === 'timeout' || kind === 'abandoned')) increment(step, 'timeouts')
  if (kind === 'abandoned' && isForward) step.abandoned = [...(step.abandoned ?? []), attempt]
  if (isForward && isPostponed && step.wasPending) step.state = 'pending'
  delete step.wasPending
  if (needsSpace) step.needsSpace = true
  else delete step.needsSpace
  delete step.crashes
}

/**
 * [SG8] Records that a step has lost its worker. `counter`: absent unless it is a call. Returns whether the step has no attempts
 * left. Until the last loss, another step may be the cause, so a loss is as free as a shutdown.
 */
export function countLoss(
  step: StepRecord,
  counter?: 'failures' | 'undoFailures',
  wasOverdue = false,
): boolean {
  const { freeCrashes, maxCrashes } = runLimits
  const max = (counter === 'failures' ? step.maxAttempts : step.maxUndoAttempts) ?? Number.POSITIVE_INFINITY
  step.error = 'its process crashed or stopped responding'
  const isLast = increment(step, 'crashes') >= maxCrashes
  if (counter === undefined || !(isLast || wasOverdue || max === 1)) {
    increment(
      step,
      counter === undefined ? 'interruptions' : counter === 'failures' ? 'losses' : 'undoLosses',
    )
    return false
  }
  const before = step[counter] ?? 0
  step[counter] = Math.max(before + 1, Math.min(max, before + (isLast ? maxCrashes - freeCrashes : 1)))
  return step[counter] >= max
}

export function enqueue(journal: Journal, step: StepRecord, out: RunEffects): void {
  step.queuedAt ??= nextTicketTime(journal, out)
}

/** [QU4] The tickets of one journal have different times, which therefore identify them. */
export function nextTicketTime(journal: Journal, out: RunEffects): number {
  return Math.max(out.order?.() ?? 0, ...allSteps(journal).map(({ queuedAt = 0 }) => queuedAt + 1))
}

/** [SG44] The stack of a failure stays. */
export function recordStack(journal: Journal, stack: string | undefined): void {
  if (journal.failure === null && journal.stack !== stack) journal.stack = stack
}

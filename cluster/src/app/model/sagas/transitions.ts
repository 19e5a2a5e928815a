/** The saga state machine (../../sagas/SPEC.md). Pure: time arrives as timer events, and user code runs elsewhere (../../sagas/worker.ts). */
import { activeSteps, adopt } from './adoption.ts'
import type {
  Abort,
  Cancel,
  Claim,
  Evaluated,
  Failed,
  Fence,
  SagaEffects,
  SagaEvent,
  Start,
  Succeeded,
  TaskOutcome,
} from './events.ts'
import {
  actionFor,
  awaitsReporter,
  copyJournal,
  hasIncident,
  irreversibleCall,
  isFinished,
  isTerminal,
  isWaiting,
  type Journal,
  type Lease,
  nextTask,
  outstanding,
  type ParkCause,
  pendingRollback,
  type SagaFailure,
  type Signal,
  type StepRecord,
  sagaLimits,
  stepNamed,
  supports,
  type Task,
} from './journal.ts'
import { advanceWaits, closeWaits, onReschedule, signalOutcome } from './waits.ts'

export function startSaga(
  { args, definition, hasOnFailure, delayMs, withinMs, atMs, signals }: Start,
  out: SagaEffects,
): Journal {
  out.setTimer('wake', delayMs ?? 0)
  if (withinMs !== undefined) out.setTimer('deadline', withinMs)
  const journal: Journal = {
    args,
    steps: activeSteps(definition),
    hasStepList: true,
    attempt: 0,
    lease: null,
    isDue: delayMs === undefined,
    failure: null,
    reportAttemptsLeft: 0,
  }
  const retired = definition.filter(spec => spec.retired)
  if (retired.length > 0) journal.retiredSteps = retired.map(({ name }) => name)
  if (hasOnFailure) journal.hasOnFailure = true
  if (signals !== undefined) journal.signals = signals
  if (atMs !== undefined) {
    journal.startAtMs = atMs
    out.setTimer('wait', { at: atMs })
  }
  if (atMs !== undefined || (journal.isDue && journal.steps[0]?.kind === 'wait')) resume(journal, out)
  return journal
}

/** Changes the journal in place. Returns false, and changes nothing, if the event does not apply. */
export function transition(journal: Journal, event: SagaEvent, out: SagaEffects): boolean {
  // [SG2]
  if (isFinished(journal)) return false
  switch (event.type) {
    case 'wake':
      return onWake(journal, out)
    case 'deadline':
      return onDeadline(journal, event, out)
    case 'wait':
      return onWaitTimer(journal, out)
    case 'signal':
      return onSignal(journal, event.signal, out)
    case 'reschedule':
      return onReschedule(journal, event, out)
    case 'cancel':
      return onCancel(journal, event, out)
    case 'retry':
      return onRetry(journal, out)
    case 'skip':
      return onSkip(journal, out)
    case 'claim':
      return onClaim(journal, event, out)
    case 'returned':
      return onReturned(journal, event.attempt, out)
    case 'renew':
      return holdsLease(journal, event) && extendLease(journal, out)
    case 'evaluated':
    case 'succeeded':
    case 'rejected':
    case 'failed':
    case 'compensated':
    case 'reported':
      return holdsLease(journal, event) && onOutcome(journal, journal.lease, event, out)
  }
}

export const noEffects: SagaEffects = { setTimer() {}, cancelTimer() {}, retain() {} }

/** The journal as these events would leave it, or undefined if one of them does not apply. */
export function preview<Of extends Journal>(journal: Of, ...events: readonly SagaEvent[]): Of | undefined {
  const copy = copyJournal(journal)
  return events.every(event => transition(copy, event, noEffects)) ? copy : undefined
}

/** [SG1] An expired lease counts until it is taken over: safety does not depend on clocks. */
export function holdsLease(
  journal: Journal,
  { owner, attempt }: Fence,
): journal is Journal & { lease: Lease } {
  return journal.lease?.owner === owner && journal.attempt === attempt
}

function onWake(journal: Journal, out: SagaEffects): true {
  if (journal.lease === null && !journal.isDue) for (const step of journal.steps) delete step.backoffMs
  journal.isDue = true
  // The timer stays due until a claim, so that processes keep finding the saga.
  out.setTimer('wake', 0)
  return true
}

/** [SG22, SG27] */
function onWaitTimer(journal: Journal, out: SagaEffects): boolean {
  if (!isWaiting(journal)) return false
  const step = journal.steps.find(({ state }) => state === 'waiting')
  if (step === undefined) journal.startAtMs = null
  else if (step.signal === undefined) conclude(step, 'done')
  else {
    conclude(step, 'timedOut')
    if (!step.continuesOnTimeout)
      fail(journal, step, 'timeout', `signal ${step.signal} did not arrive in time`)
  }
  return resume(journal, out)
}

/** [SG23] An early signal must not disturb a delay or a backoff. */
function onSignal(journal: Journal, signal: Signal, out: SagaEffects): boolean {
  if (signalOutcome(journal, signal) !== 'accepted') return false
  journal.signals = [...(journal.signals ?? []), signal]
  return !isWaiting(journal) || resume(journal, out)
}

/** Continues outside a task. If that completes the saga, a worker must still count it, which the report task does. */
function resume(journal: Journal, out: SagaEffects): true {
  advanceWaits(journal, out)
  if (journal.failure === null && isTerminal(journal)) journal.reportAttemptsLeft ||= 1
  return schedule(journal, out)
}

function onDeadline(journal: Journal, { definition }: Abort, out: SagaEffects): boolean {
  // [SG21]
  if (irreversibleCall(journal, definition) !== undefined) return false
  const error = outstanding(journal)[0]?.error
  return onAbort(journal, 'deadline', `it did not end in time${error === undefined ? '' : `: ${error}`}`, out)
}

function onCancel(journal: Journal, { message, definition, isAutomatic }: Cancel, out: SagaEffects): boolean {
  const call = irreversibleCall(journal, definition)
  if (call !== undefined) {
    // [SG21] A saga that lacks only a worker resumes without an operator.
    const parked = outstanding(journal)[0]?.parked
    if (isAutomatic || parked === undefined || parked === 'definition' || journal.failure !== null)
      return false
    // Otherwise the next claim would ask the operator again (SG32).
    call.irreversible = true
  }
  return onAbort(journal, 'cancelled', message, out)
}

function onAbort(journal: Journal, cause: SagaFailure['cause'], message: string, out: SagaEffects): boolean {
  const [step] = outstanding(journal)
  if (journal.failure !== null || step === undefined) return false
  if (isWaiting(journal)) out.cancelTimer('wait')
  fail(journal, step, cause, message)
  return schedule(journal, out)
}

function onRetry(journal: Journal, out: SagaEffects): boolean {
  const steps = outstanding(journal).filter(step => step.parked !== undefined || step.backoffMs !== undefined)
  if (steps.length === 0) return false
  for (const step of steps) {
    if (step.parked === 'abandoned') delete step.abandoned
    if (step.parked !== undefined) delete step[failureCounter(journal, step)]
    clearErrors(step)
  }
  return schedule(journal, out)
}

function onSkip(journal: Journal, out: SagaEffects): boolean {
  // [SG33]
  if (awaitsReporter(journal)) {
    journal.lease = null
    resetReport(journal, 0)
    return schedule(journal, out)
  }
  const steps = outstanding(journal).filter(({ parked }) => parked !== undefined)
  if (journal.failure === null || steps.length === 0) return false
  for (const step of steps) conclude(step, 'skipped')
  return schedule(journal, out)
}

function onReturned(journal: Journal, attempt: number, out: SagaEffects): boolean {
  const step = journal.steps.find(({ abandoned }) => abandoned?.includes(attempt))
  if (step?.abandoned === undefined) return false
  step.abandoned = step.abandoned.filter(other => other !== attempt)
  if (step.abandoned.length === 0) delete step.abandoned
  if (step.parked !== 'abandoned') return true
  clearErrors(step)
  return schedule(journal, out)
}

function onClaim(stored: Journal, claim: Claim, out: SagaEffects): boolean {
  if (!stored.isDue || stored.lease?.owner === claim.owner) return false
  const journal = copyJournal(stored)
  if (journal.lease !== null) revokeLease(journal, journal.lease)
  if (claim.hasOnFailure) journal.hasOnFailure = true
  if (!isTerminal(journal)) adopt(journal, claim.definition)
  if (journal.failure !== null) holdCompensations(journal, stored)
  enforceMaxAttempts(journal)
  for (const step of outstanding(journal)) {
    if (supports(claim.definition, journal, step)) {
      if (step.parked !== 'definition') continue
      // [SG8] Its crashes still count: they may be why it had no worker.
      delete step.parked
      delete step.error
    } else if (claim.isLastResort === true && step.parked === undefined) {
      park(journal, step, 'definition', 'the deployed code does not define this step as the saga recorded it')
    }
  }
  const task = nextTask(journal)
  if (task?.steps.some(name => !supports(claim.definition, journal, stepNamed(journal, name)))) return false
  if (task?.type === 'report' && journal.isReportDeferred && defersReport(journal, claim)) return false
  // [SG5] The timer must stay due, or a leader without the code would hide the saga from a process that has it.
  const needsOtherCode =
    task === undefined && outstanding(journal).some(({ parked }) => parked === 'definition')
  if (needsOtherCode && stored.lease === null && claim.isLastResort !== true) return false
  Object.assign(stored, journal)
  if (isTerminal(stored)) schedule(stored, out)
  else resume(stored, out)
  if (task !== undefined && (claim.only === undefined || isSameTask(task, claim.only))) {
    grantLease(stored, claim, task, out)
  }
  return true
}

function isSameTask(task: Task, other: Task | null): boolean {
  return task.type === other?.type && task.steps[0] === other.steps[0]
}

/** [SG33] */
function defersReport(journal: Journal, { definition, hasOnFailure, isLastResort }: Claim): boolean {
  if (hasOnFailure || !hasIncident(journal)) return false
  return definition.length === 0 || (journal.hasOnFailure === true && !isLastResort)
}

function grantLease(journal: Journal, claim: Claim, task: Task, out: SagaEffects): void {
  const step = task.type === 'report' ? undefined : stepNamed(journal, task.steps[0])
  // [SG4]
  if (task.type === 'execute' && step?.kind === 'call') step.state = 'inDoubt'
  const isProvisional =
    task.type === 'report'
      ? defersReport(journal, claim)
      : task.type === 'compensate' && step?.undo === 'call' && step.abandoned !== undefined
  journal.attempt += 1
  journal.lease = { owner: claim.owner, task, ...(isProvisional && { isProvisional }) }
  extendLease(journal, out)
}

function extendLease(journal: Journal, out: SagaEffects): true {
  journal.isDue = false
  out.setTimer('wake', sagaLimits.leaseMs)
  return true
}

/** [SG8] */
function revokeLease(journal: Journal, { task: { type, steps }, isProvisional }: Lease): void {
  journal.lease = null
  if (type === 'report' && !isProvisional) journal.reportAttemptsLeft -= 1
  for (const step of outstanding(journal).filter(({ name }) => steps.includes(name))) {
    const kind = type === 'execute' ? step.kind : step.undo
    if (type === 'evaluate' || kind === 'change') increment(step, 'interruptions')
    else increment(step, type === 'execute' ? 'failures' : 'undoFailures')
    step.error = 'its process crashed or stopped responding'
    if (increment(step, 'crashes') >= sagaLimits.maxCrashes) {
      park(journal, step, 'crashes', `${step.error} ${step.crashes} times in a row`)
    }
  }
}

function onOutcome(journal: Journal, lease: Lease, outcome: TaskOutcome, out: SagaEffects): boolean {
  const { task } = lease
  const names = 'steps' in outcome ? outcome.steps : task.steps
  const steps = names.map(name => stepNamed(journal, name))
  const [step] = steps as [StepRecord]
  // [SG11] A worker rolls back changes while its call is still running. That does not end its task.
  const endsTask = names.every(name => task.steps.includes(name))
  if (!endsTask && !steps.every(one => pendingRollback(journal).includes(one))) return false
  switch (outcome.type) {
    case 'evaluated':
      onEvaluated(journal, step, outcome)
      break
    case 'succeeded':
      // Unlike a call, a change can still be prevented.
      if (step.kind === 'change' && journal.failure !== null) return false
      onSucceeded(journal, step, outcome)
      break
    case 'rejected':
      conclude(step, 'rejected')
      fail(journal, step, 'rejected', outcome.message)
      break
    case 'failed':
      for (const one of steps) onFailed(journal, one, outcome, endsTask && task.type === 'execute')
      break
    case 'compensated':
      for (const one of steps) onCompensated(journal, one, endsTask && lease.isProvisional === true)
      break
    case 'reported':
      if (lease.isProvisional) journal.isReportDeferred = true
      else resetReport(journal, 0)
      break
  }
  if (endsTask) journal.lease = null
  return schedule(journal, out)
}

/** [SG26] */
function onEvaluated(journal: Journal, step: StepRecord, { isOmitted, atMs, error }: Evaluated): void {
  if (error !== undefined) {
    park(journal, step, 'error', error)
    return
  }
  conclude(step, isOmitted ? 'omitted' : 'pending')
  step.isEvaluated = true
  // [SG27] The date may have been moved meanwhile.
  step.atMs ??= atMs
}

function onSucceeded(journal: Journal, step: StepRecord, { result, resultError }: Succeeded): void {
  conclude(step, 'done')
  Object.assign(step, { result, resultError })
  // [SG13]
  if (resultError !== undefined && step.undo !== undefined) fail(journal, step, 'invalidResult', resultError)
}

function onFailed(journal: Journal, step: StepRecord, failed: Failed, isForward: boolean): void {
  const { kind, message, backoffMs } = failed
  if (!outstanding(journal).includes(step)) return
  increment(step, kind === 'interrupted' ? 'interruptions' : isForward ? 'failures' : 'undoFailures')
  if (kind === 'timeout' || kind === 'abandoned') increment(step, 'timeouts')
  if (kind === 'abandoned' && isForward) step.abandoned = [...(step.abandoned ?? []), journal.attempt]
  delete step.crashes
  // With `byKey`, the errors of the call do not delay its compensation.
  if (isForward && actionFor(journal, step) === 'compensate') return
  Object.assign(step, { error: message, backoffMs })
  if (kind === 'permanent') park(journal, step, 'error', message)
  else if (isForward && (step.abandoned?.length ?? 0) >= sagaLimits.maxAbandoned) {
    park(journal, step, 'abandoned', `${sagaLimits.maxAbandoned} attempts ignored their abort signal`)
  }
}

/** [SG7] If the abandoned attempts returned during a provisional compensation, it is repeated at once. */
function onCompensated(journal: Journal, step: StepRecord, isProvisional: boolean): void {
  if (!isProvisional) conclude(step, 'compensated')
  else if (step.abandoned !== undefined) {
    const message = 'it was compensated, but an attempt that ignored its abort signal may still take effect'
    park(journal, step, 'abandoned', message)
  }
}

/** Arms the timer for whatever comes next. While there is a lease, the timer is that of the lease. */
function schedule(journal: Journal, out: SagaEffects): true {
  advanceWaits(journal, out)
  if (journal.lease === null) enforceMaxAttempts(journal)
  const steps = outstanding(journal)
  if (journal.failure !== null || steps.length === 0) out.cancelTimer('deadline')
  if (steps.length === 0) out.retain()
  if (journal.lease !== null) return true
  const delays = steps.flatMap(({ backoffMs }) => backoffMs ?? [])
  journal.isDue = nextTask(journal) !== undefined
  if (journal.isDue) out.setTimer('wake', 0)
  else if (delays.length > 0) out.setTimer('wake', Math.max(...delays))
  else if (steps.some(({ parked }) => parked === 'definition'))
    out.setTimer('wake', sagaLimits.definitionWaitMs)
  else out.cancelTimer('wake')
  return true
}

/** [SG4, SG12] */
function enforceMaxAttempts(journal: Journal): void {
  if (journal.steps.every(step => step.failures === undefined && step.undoFailures === undefined)) return
  const isExhausted = (step: StepRecord): boolean => {
    const counter = failureCounter(journal, step)
    const max = counter === 'failures' ? step.maxAttempts : step.maxUndoAttempts
    return step.parked === undefined && max !== undefined && (step[counter] ?? 0) >= max
  }
  for (const step of outstanding(journal).filter(isExhausted)) {
    if (irreversibleCall(journal) === undefined)
      fail(journal, step, 'maxAttempts', `no attempts are left: ${step.error}`)
  }
  for (const step of outstanding(journal).filter(isExhausted)) {
    const what = actionFor(journal, step) === 'execute' ? 'its outcome is unknown' : 'its compensation failed'
    park(journal, step, 'maxAttempts', `${what}, and no attempts are left: ${step.error}`)
  }
}

function failureCounter(journal: Journal, step: StepRecord): 'failures' | 'undoFailures' {
  return actionFor(journal, step) === 'execute' ? 'failures' : 'undoFailures'
}

/** Only the first failure counts. */
function fail(journal: Journal, step: StepRecord, cause: SagaFailure['cause'], message: string): void {
  if (journal.failure !== null) return
  journal.failure = { step: step.name, message, cause }
  // A report in progress describes the saga before this failure, so it must not count for it.
  if (journal.lease?.task.type === 'report') journal.lease = null
  // An evaluation has no effect, so there is no need to wait for it.
  if (journal.lease?.task.type === 'evaluate') journal.lease = null
  closeWaits(journal)
  resetReport(journal, sagaLimits.maxCrashes)
  delete step.backoffMs
  if (step.undo === undefined || actionFor(journal, step) === 'compensate') clearErrors(step)
  // After an irreversible call, only an operator's cancellation gets here.
  if (cause !== 'cancelled') holdCompensations(journal)
}

/** [SG32] For a failed saga. Compensations that were held or approved in the journal `before` stay as they are. */
function holdCompensations(journal: Journal, before?: Journal): void {
  const call = irreversibleCall(journal)
  if (call === undefined) return
  const decided = before !== undefined && irreversibleCall(before) !== undefined ? outstanding(before) : []
  const message = `the irreversible step ${call.name} may have happened: skip the compensation, or run it with retry`
  for (const step of outstanding(journal)) {
    if (!decided.some(({ name }) => name === step.name)) park(journal, step, 'error', message)
  }
}

function park(journal: Journal, step: StepRecord, cause: ParkCause, message: string): void {
  delete step.backoffMs
  Object.assign(step, { parked: cause, error: message })
  resetReport(journal, sagaLimits.maxCrashes)
}

function resetReport(journal: Journal, attempts: number): void {
  journal.reportAttemptsLeft = attempts
  // Not deleted, because a claim copies its changes back with `Object.assign`.
  if (journal.isReportDeferred) journal.isReportDeferred = undefined
}

function conclude(step: StepRecord, state: StepRecord['state']): void {
  step.state = state
  clearErrors(step)
}

function clearErrors(step: StepRecord): void {
  for (const field of ['error', 'backoffMs', 'parked', 'crashes', 'interruptions'] as const)
    delete step[field]
}

type Counter = 'failures' | 'undoFailures' | 'timeouts' | 'interruptions' | 'crashes'

function increment(step: StepRecord, counter: Counter): number {
  step[counter] = (step[counter] ?? 0) + 1
  return step[counter]
}

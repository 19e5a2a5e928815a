/** The saga state machine (../../sagas/SPEC.md). Pure: time arrives as timer events, and user code runs elsewhere (../../sagas/worker.ts). */

import { mayBeLeased } from '../queues/leases.ts'
import { setArgs } from '../workflows/moved-args.ts'
import { newWorkflow, replayDelayMs } from '../workflows/state.ts'
import {
  onAdvance,
  onChildEnded,
  onDates,
  onLateReturn,
  onWorkflowSignal,
  requestCancellation,
  retryOperations,
  revokeOperations,
  unwindsOnCancel,
  wakeBody,
} from '../workflows/transitions.ts'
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
  allSteps,
  awaitsReporter,
  copyJournal,
  hasIncident,
  irreversibleCall,
  isFinished,
  isRunnable,
  isTerminal,
  isWaiting,
  type Journal,
  type Lease,
  needsSlot,
  nextTask,
  outstanding,
  pendingRollback,
  type SagaFailure,
  type Signal,
  type StepRecord,
  sagaLimits,
  stepNamed,
  supports,
  type Task,
  usesQueue,
} from './journal.ts'
import { ticketsOf } from './lanes.ts'
import { checkInput, resetForRestart, unconfirmedStep } from './restart.ts'
import {
  beginAttempt,
  beginUndo,
  clearErrors,
  conclude,
  countFailure,
  endAttempt,
  endUndo,
  enqueue,
  fail,
  holdCompensations,
  increment,
  park,
  recordStack,
  resetReport,
} from './step-transitions.ts'
import { issueUndoTickets } from './undo-tickets.ts'
import { advanceWaits, onReschedule, signalOutcome } from './waits.ts'

export function startSaga(
  { args, definition, hasOnFailure, delayMs, withinMs, atMs, signals, parent, retention, priority }: Start,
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
  if (withinMs !== undefined) journal.withinMs = withinMs
  if (parent !== undefined) journal.parent = parent
  if (retention !== undefined) journal.retention = retention
  if (priority !== undefined) journal.priority = priority
  if (journal.steps[0]?.kind === 'workflow') {
    journal.workflow = newWorkflow()
    setArgs(journal, args)
  }
  if (atMs !== undefined) {
    journal.startAtMs = atMs
    out.setTimer('wait', { at: atMs })
  }
  if (atMs !== undefined || (journal.isDue && (journal.steps[0]?.kind === 'wait' || journal.steps[0]?.queue)))
    resume(journal, out)
  return journal
}

/** Changes the journal in place. Returns false, and changes nothing, if the event does not apply. */
export function transition(journal: Journal, event: SagaEvent, out: SagaEffects): boolean {
  if (event.type === 'restart') return resetForRestart(journal, event, out) && resume(journal, out)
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
      return onReturned(journal, event.attempt, event.step, out)
    case 'admit':
      return (!event.isLeased || mayBeLeased(journal)) && onAdmit(journal, event.queuedAt, out)
    case 'release':
      return onRelease(journal, out)
    case 'childEnded':
      return onChildEnded(journal, event, out) && resumeBody(journal, out)
    case 'advance':
      if (!holdsLease(journal, event) || !onAdvance(journal, event, out)) return false
      return extendLease(journal, out) && schedule(journal, out)
    case 'notified':
      return holdsLease(journal, event) && onNotified(journal, event.isDelivered, out)
    case 'renew':
      if (!holdsLease(journal, event)) return false
      if (event.leaseMs !== undefined) journal.lease = { ...journal.lease, durationMs: event.leaseMs }
      if (event.progress !== undefined) journal.lease = { ...journal.lease, progress: event.progress }
      return extendLease(journal, out)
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
  if (journal.lease === null && !journal.isDue) {
    for (const step of journal.steps) {
      delete step.backoffMs
      // [WF3]
      if (step.parked === 'replay') delete step.parked
    }
    if (journal.parent?.backoffMs !== undefined) journal.parent = { ...journal.parent, backoffMs: undefined }
    issueUndoTickets(journal, out)
    if (outstanding(journal).some(step => isRunnable(step) && needsSlot(journal, step)))
      return schedule(journal, out)
  }
  journal.isDue = true
  // The timer stays due until a claim, so that processes keep finding the saga.
  out.setTimer('wake', 0)
  return true
}

/** [SG22, SG27] */
function onWaitTimer(journal: Journal, out: SagaEffects): boolean {
  if (journal.workflow !== undefined && typeof journal.startAtMs !== 'number')
    return onDates(journal, out) && resumeBody(journal, out)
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
  if (journal.workflow !== undefined)
    return onWorkflowSignal(journal, signal, out) && resumeBody(journal, out)
  if (signalOutcome(journal, signal) !== 'accepted') return false
  journal.signals = [...(journal.signals ?? []), signal]
  return !isWaiting(journal) || resume(journal, out)
}

/** Continues outside a task. If that completes the saga, a worker must still count it, which the report task does. */
function resume(journal: Journal, out: SagaEffects): true {
  passSteps(journal, out)
  if (journal.failure === null && isTerminal(journal)) journal.reportAttemptsLeft ||= 1
  return schedule(journal, out)
}

/** Passes the steps that need no worker. */
function passSteps(journal: Journal, out: SagaEffects): void {
  do advanceWaits(journal, out)
  while (checkInput(journal))
}

function resumeBody(journal: Journal, out: SagaEffects): true {
  return !wakeBody(journal) || schedule(journal, out)
}

/** [QU1] */
function onAdmit(journal: Journal, queuedAt: number, out: SagaEffects): boolean {
  const found = ticketsOf(journal).find(
    ({ step, status }) => status === 'waiting' && step.queuedAt === queuedAt,
  )
  if (found === undefined) return false
  found.step.slot = 'admitted'
  if (journal.isLeasable) delete journal.isLeasable
  return journal.steps.includes(found.step) ? schedule(journal, out) : resumeBody(journal, out)
}

function onRelease(journal: Journal, out: SagaEffects): boolean {
  if (!journal.isDue || ticketsOf(journal).every(({ step }) => step.slot === undefined)) return false
  if (journal.lease !== null) revokeLease(journal, journal.lease, out)
  for (const step of allSteps(journal)) if (step.slot === 'admitted') delete step.slot
  return schedule(journal, out)
}

/** [WF9] */
function onNotified(journal: Journal, isDelivered: boolean, out: SagaEffects): boolean {
  const { parent } = journal
  if (parent === undefined) return false
  const { failures = 0 } = parent
  journal.parent = isDelivered
    ? { ...parent, isNotified: true }
    : {
        ...parent,
        failures: failures + 1,
        backoffMs: Math.min(100 * 2 ** failures, sagaLimits.definitionWaitMs),
      }
  journal.lease = null
  return schedule(journal, out)
}

function onDeadline(journal: Journal, { definition }: Abort, out: SagaEffects): boolean {
  // [SG21]
  if (irreversibleCall(journal, definition) !== undefined) return false
  const error = outstanding(journal)[0]?.error
  return onAbort(journal, 'deadline', `it did not end in time${error === undefined ? '' : `: ${error}`}`, out)
}

function onCancel(
  journal: Journal,
  { message, definition, isAutomatic, force }: Cancel,
  out: SagaEffects,
): boolean {
  const call = irreversibleCall(journal, definition)
  if (call !== undefined) {
    // [SG21] A saga that lacks only a worker resumes without an operator.
    const parked = outstanding(journal)[0]?.parked
    if (isAutomatic || parked === undefined || parked === 'definition' || journal.failure !== null)
      return false
    // Otherwise the next claim would ask the operator again (SG32).
    call.irreversible = true
  }
  return onAbort(journal, 'cancelled', message, out, force)
}

function onAbort(
  journal: Journal,
  cause: SagaFailure['cause'],
  message: string,
  out: SagaEffects,
  force = false,
): boolean {
  const [step] = outstanding(journal)
  if (journal.failure !== null || step === undefined) return false
  if (!force && unwindsOnCancel(journal))
    return requestCancellation(journal, { step: step.name, message, cause }) && schedule(journal, out)
  if (isWaiting(journal)) out.cancelTimer('wait')
  fail(journal, step, cause, message)
  return schedule(journal, out)
}

function onRetry(journal: Journal, out: SagaEffects): boolean {
  const steps = outstanding(journal).filter(step => step.parked !== undefined || step.backoffMs !== undefined)
  const hasRetried = retryOperations(journal, out)
  if (steps.length === 0) return hasRetried && resumeBody(journal, out)
  for (const step of steps) {
    if (step.parked === 'abandoned') delete step.abandoned
    if (step.parked !== undefined) delete step[failureCounter(journal, step)]
    clearErrors(step)
  }
  return schedule(journal, out)
}

function onSkip(journal: Journal, out: SagaEffects): boolean {
  // The operator confirms the operation that a restart could not identify (WF17).
  if (journal.workflow?.conflict !== undefined && journal.steps[0]?.parked === 'replay') {
    journal.workflow.confirmed = [...(journal.workflow.confirmed ?? []), journal.workflow.conflict]
    return onRetry(journal, out)
  }
  const unconfirmed = unconfirmedStep(journal)
  if (unconfirmed !== undefined) {
    delete unconfirmed.inputDigest
    delete unconfirmed.isUnconfirmed
    clearErrors(unconfirmed)
    return resume(journal, out)
  }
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

function onReturned(journal: Journal, attempt: number, name: string | undefined, out: SagaEffects): boolean {
  const step = allSteps(journal).find(
    one => one.abandoned?.includes(attempt) && (name ?? one.name) === one.name,
  )
  if (step?.abandoned === undefined) return name !== undefined && onLateReturn(journal, name, attempt)
  step.abandoned = step.abandoned.filter(other => other !== attempt)
  if (step.abandoned.length === 0) delete step.abandoned
  if (step.parked !== 'abandoned') return true
  clearErrors(step)
  return schedule(journal, out)
}

function onClaim(stored: Journal, claim: Claim, out: SagaEffects): boolean {
  if (!stored.isDue || stored.lease?.owner === claim.owner) return false
  const journal = copyJournal(stored)
  if (journal.lease !== null) revokeLease(journal, journal.lease, out)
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
  issueUndoTickets(journal, out)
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
  const step = task.steps.length === 0 ? undefined : stepNamed(journal, task.steps[0])
  // [SG4]
  if (task.type === 'execute' && step?.kind === 'call') step.state = 'inDoubt'
  if (task.type === 'execute' && step !== undefined && step.kind !== 'workflow')
    beginAttempt(step, claim.startedAtMs ?? out.wallMs)
  if (task.type === 'compensate')
    for (const name of task.steps) beginUndo(stepNamed(journal, name), out.wallMs)
  if (task.type === 'compensate' && step?.slot !== undefined) step.slot = 'running'
  const isProvisional =
    task.type === 'report'
      ? defersReport(journal, claim)
      : task.type === 'compensate' && step?.undo === 'call' && step.abandoned !== undefined
  journal.attempt += 1
  journal.lease = {
    owner: claim.owner,
    task,
    ...(isProvisional && { isProvisional }),
    ...(claim.leaseMs && { durationMs: claim.leaseMs }),
  }
  extendLease(journal, out)
}

function extendLease(journal: Journal, out: SagaEffects): true {
  journal.isDue = false
  out.setTimer('wake', journal.lease?.durationMs ?? sagaLimits.leaseMs)
  return true
}

/** [SG8] */
function revokeLease(
  journal: Journal,
  { task: { type, steps }, isProvisional }: Lease,
  out: SagaEffects,
): void {
  journal.lease = null
  revokeOperations(journal, out)
  for (const name of steps) endAttempt(stepNamed(journal, name), out.wallMs)
  for (const name of steps) endUndo(stepNamed(journal, name), out.wallMs)
  if (type === 'report' && !isProvisional) journal.reportAttemptsLeft -= 1
  for (const step of outstanding(journal).filter(({ name }) => steps.includes(name))) {
    const kind = type === 'execute' ? step.kind : step.undo
    if (type === 'evaluate' || kind !== 'call') increment(step, 'interruptions')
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
      recordStack(journal, undefined)
      onSucceeded(journal, step, outcome, out)
      break
    case 'rejected':
      recordStack(journal, outcome.stack)
      conclude(step, 'rejected')
      fail(journal, step, 'rejected', outcome.message)
      break
    case 'failed':
      recordStack(journal, outcome.stack)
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
  if (endsTask && (task.type === 'execute' || task.type === 'compensate')) endAttempt(step, out.wallMs)
  // A rollback beside a running call has no claim, so only its end is known.
  if (!endsTask) for (const one of steps) beginUndo(one, out.wallMs)
  if (journal.failure !== null)
    for (const name of endsTask ? task.steps : names) endUndo(stepNamed(journal, name), out.wallMs)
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

function onSucceeded(
  journal: Journal,
  step: StepRecord,
  { result, resultError }: Succeeded,
  out: SagaEffects,
): void {
  conclude(step, 'done')
  Object.assign(step, { result, resultError })
  if (resultError === undefined || step.undo === undefined || journal.failure !== null) return
  // A later compensation would lack its input, so the saga stops here. 0.4.0 cannot keep such a step parked (SG13).
  if (out.supportsExtendedJournals?.()) step.isUnconfirmed = true
  else fail(journal, step, 'invalidResult', resultError)
}

function onFailed(journal: Journal, step: StepRecord, failed: Failed, isForward: boolean): void {
  const { kind, message, backoffMs } = failed
  if (!outstanding(journal).includes(step)) return
  countFailure(step, failed, isForward, journal.attempt)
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
  passSteps(journal, out)
  if (journal.lease === null) enforceMaxAttempts(journal)
  const steps = outstanding(journal)
  if (journal.failure !== null || steps.length === 0) out.cancelTimer('deadline')
  if (steps.length === 0)
    out.retain(journal.retention?.[journal.failure === null ? 'completedMs' : 'failedMs'])
  // [QU2] A deployment can add `byKey`, so that an admitted call is not repeated after all.
  for (const step of steps) if (step.slot === 'admitted' && !usesQueue(journal, step)) delete step.slot
  for (const step of steps) if (usesQueue(journal, step) && !isWaiting(journal)) enqueue(journal, step, out)
  if (journal.lease !== null) return true
  issueUndoTickets(journal, out)
  const delays = steps.flatMap(({ backoffMs }) => backoffMs ?? [])
  if (journal.parent?.backoffMs !== undefined) delays.push(journal.parent.backoffMs)
  if (journal.workflow !== undefined && steps[0]?.parked === 'replay')
    delays.push(replayDelayMs(journal.workflow))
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

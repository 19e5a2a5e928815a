/** The state machine of a run (../worker/SPEC.md). Pure: time arrives as timer events, and user code runs elsewhere (../worker/worker.ts). */

import { setArgs } from '../workflows/model/moved-args.ts'
import { newWorkflow } from '../workflows/model/state.ts'
import {
  onAdvance,
  onChildEnded,
  onDates,
  onLateReturn,
  onWorkflowSignal,
  requestCancellation,
  retryOperations,
  unwindsOnCancel,
  wakeBody,
} from '../workflows/model/transitions.ts'
import { activeSteps } from './adoption.ts'
import { extendLease, onClaim, onDecline, onRelease } from './claims.ts'
import type { Abort, Cancel, Fence, RunEffects, RunEvent, Skip, Start } from './events.ts'
import {
  allSteps,
  awaitsReporter,
  copyJournal,
  irreversibleCall,
  isFinished,
  isRunnable,
  isWaiting,
  type Journal,
  type Lease,
  needsSlot,
  outstanding,
  runLimits,
  type SagaFailure,
  type Signal,
  type StepRecord,
} from './journal.ts'
import { ticketsOf } from './lanes.ts'
import { resetForRestart, unconfirmedStep } from './restart.ts'
import { failureCounter, resume, schedule } from './scheduling.ts'
import { passStartDate, recordStartDate } from './start-date.ts'
import { dropRecordsOfClosedSteps } from './step-transactions.ts'
import { clearErrors, conclude, fail, park, resetReport } from './step-transitions.ts'
import { holdBehind, onSuccession } from './succession.ts'
import { onOutcome, onOverdue } from './task-outcomes.ts'
import { issueUndoTickets } from './undo-tickets.ts'
import { onReschedule, signalOutcome } from './waits.ts'

export function startRun(start: Start, out: RunEffects): Journal {
  const { args, definition, hasOnFailure, delayMs, withinMs, atMs, signals, parent, retention, priority } =
    start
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
  if (start.hasGeneratedKey) journal.hasGeneratedKey = true
  if (start.isAwaited) journal.isAwaited = true
  if (priority !== undefined) journal.priority = priority
  if (journal.steps[0]?.kind === 'workflow') {
    journal.workflow = newWorkflow()
    setArgs(journal, args)
  }
  if (atMs !== undefined) {
    journal.startAtMs = atMs
    out.setTimer('wait', { at: atMs })
  }
  recordStartDate(journal, start, out)
  if (start.parkReason !== undefined) park(journal, journal.steps[0] as StepRecord, 'key', start.parkReason)
  else if (start.predecessor !== undefined) holdBehind(journal, start.predecessor, out)
  else if (
    atMs !== undefined ||
    (journal.isDue && (journal.steps[0]?.kind === 'wait' || journal.steps[0]?.queue))
  )
    resume(journal, out)
  return journal
}

/** Changes the journal in place. Returns false, and changes nothing, if the event does not apply. */
export function transition(journal: Journal, event: RunEvent, out: RunEffects): boolean {
  if (event.type === 'restart') return resetForRestart(journal, event, out) && resume(journal, out)
  if (event.type === 'succession') return onSuccession(journal, event, out)
  // [SG2] Only a restart changes a finished run.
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
      return event.steps?.length ? skipCompensations(journal, event, out) : onSkip(journal, event, out)
    case 'claim':
      return onClaim(journal, event, out)
    case 'returned':
      return onReturned(journal, event.attempt, event.step, out)
    case 'admit':
      return onAdmit(journal, event.queuedAt, out)
    case 'release':
      return onRelease(journal, out)
    case 'childEnded':
      return onChildEnded(journal, event, out) && resumeBody(journal, out)
    case 'advance':
      if (!holdsLease(journal, event) || !onAdvance(journal, event, out)) return false
      dropRecordsOfClosedSteps(journal, event)
      return extendLease(journal, out) && schedule(journal, out)
    case 'decline':
      return holdsLease(journal, event) && onDecline(journal, journal.lease, out)
    case 'overdue':
      return holdsLease(journal, event) && onOverdue(journal, journal.lease, event)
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

export const noEffects: RunEffects = { setTimer() {}, cancelTimer() {}, retain() {} }

/** The journal as these events would leave it, or undefined if one of them does not apply. */
export function preview<Of extends Journal>(journal: Of, ...events: readonly RunEvent[]): Of | undefined {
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

function onWake(journal: Journal, out: RunEffects): true {
  if (journal.lease === null && !journal.isDue) {
    for (const step of journal.steps) {
      delete step.backoffMs
      // [WF3] The workflow is replayed after each backoff, so that matching code resumes it.
      if (step.parked === 'replay') delete step.parked
    }
    if (journal.parent?.backoffMs !== undefined) journal.parent = { ...journal.parent, backoffMs: undefined }
    issueUndoTickets(journal, out)
    if (outstanding(journal).some(step => isRunnable(step) && needsSlot(journal, step)))
      return schedule(journal, out)
  }
  journal.isDue = true
  // The timer stays due until a claim, so that processes keep finding the run.
  out.setTimer('wake', 0)
  return true
}

/** [SG22, SG27] The timeout of a wait, or the date of a step, has arrived. */
function onWaitTimer(journal: Journal, out: RunEffects): boolean {
  if (journal.workflow !== undefined && typeof journal.startAtMs !== 'number')
    return onDates(journal, out) && resumeBody(journal, out)
  if (!isWaiting(journal)) return false
  const step = journal.steps.find(({ state }) => state === 'waiting')
  if (step === undefined) passStartDate(journal)
  else if (step.signal === undefined) conclude(step, 'done')
  else {
    conclude(step, 'timedOut')
    if (!step.continuesOnTimeout)
      fail(journal, step, 'timeout', `signal ${step.signal} did not arrive in time`)
  }
  return resume(journal, out)
}

/** [SG23] An early signal must not disturb a delay or a backoff. */
function onSignal(journal: Journal, signal: Signal, out: RunEffects): boolean {
  if (journal.workflow !== undefined)
    return onWorkflowSignal(journal, signal, out) && resumeBody(journal, out)
  if (signalOutcome(journal, signal) !== 'accepted') return false
  journal.signals = [...(journal.signals ?? []), signal]
  return !isWaiting(journal) || resume(journal, out)
}

function resumeBody(journal: Journal, out: RunEffects): true {
  return !wakeBody(journal) || schedule(journal, out)
}

/** [QU1] The queue gives a slot to the step with this ticket. */
function onAdmit(journal: Journal, queuedAt: number, out: RunEffects): boolean {
  const found = ticketsOf(journal).find(
    ({ step, status }) => status === 'waiting' && step.queuedAt === queuedAt,
  )
  if (found === undefined) return false
  found.step.slot = 'admitted'
  if (journal.isLeasable) delete journal.isLeasable
  return journal.steps.includes(found.step) ? schedule(journal, out) : resumeBody(journal, out)
}

function onNotified(journal: Journal, isDelivered: boolean, out: RunEffects): boolean {
  const { parent } = journal
  if (parent === undefined) return false
  const { failures = 0 } = parent
  journal.parent = isDelivered
    ? { ...parent, isNotified: true }
    : {
        ...parent,
        failures: failures + 1,
        backoffMs: Math.min(100 * 2 ** failures, runLimits.definitionWaitMs),
      }
  journal.lease = null
  return schedule(journal, out)
}

function onDeadline(journal: Journal, { definition }: Abort, out: RunEffects): boolean {
  // [SG21] Otherwise goods could ship after the payment was refunded.
  if (irreversibleCall(journal, definition) !== undefined) return false
  const error = outstanding(journal)[0]?.error
  return onAbort(journal, 'deadline', `it did not end in time${error === undefined ? '' : `: ${error}`}`, out)
}

function onCancel(
  journal: Journal,
  { message, definition, isAutomatic, force }: Cancel,
  out: RunEffects,
): boolean {
  const call = irreversibleCall(journal, definition)
  if (call !== undefined) {
    // [SG21] A run that lacks only a worker resumes without an operator.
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
  out: RunEffects,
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

function onRetry(journal: Journal, out: RunEffects): boolean {
  const steps = outstanding(journal).filter(step => step.parked !== undefined || step.backoffMs !== undefined)
  const hasRetried = retryOperations(journal, out)
  if (steps.length === 0) return hasRetried && resumeBody(journal, out)
  for (const step of steps) {
    if (step.parked === 'abandoned') delete step.abandoned
    if (step.parked !== undefined) {
      const counter = failureCounter(journal, step)
      delete step[counter]
      delete step[counter === 'failures' ? 'losses' : 'undoLosses']
    }
    clearErrors(step)
  }
  return schedule(journal, out)
}

function onSkip(journal: Journal, skip: Skip, out: RunEffects): boolean {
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
  // [SG33] The operator skips a report that waits for a process with `onFailure`.
  if (awaitsReporter(journal)) {
    journal.lease = null
    resetReport(journal, 0)
    return schedule(journal, out)
  }
  return skipCompensations(journal, skip, out)
}

/** [SG15] Skips the parked compensations. One that waits for a retry is skipped only if it is named. */
function skipCompensations(journal: Journal, { steps: names }: Skip, out: RunEffects): boolean {
  const steps = outstanding(journal).filter(({ name, parked, backoffMs }) => {
    if (parked !== undefined) return names?.includes(name) ?? true
    return names?.includes(name) && journal.lease === null && backoffMs !== undefined
  })
  if (journal.failure === null || steps.length === 0) return false
  for (const step of steps) conclude(step, 'skipped')
  return schedule(journal, out)
}

function onReturned(journal: Journal, attempt: number, name: string | undefined, out: RunEffects): boolean {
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

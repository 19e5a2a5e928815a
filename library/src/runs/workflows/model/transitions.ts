import { assert } from '@synod/runtime/protocol'
import { storedSizeOf } from '../../../data/model/values/tags.ts'
import { jumpToleranceMs } from '../../../data/timers/model/clock-jumps.ts'
import { digestOf } from '../../journal/digest.ts'
import type { Failed, RunEffects } from '../../journal/events.ts'
import {
  isDormant,
  isTerminal,
  type Journal,
  type SagaFailure,
  type Signal,
  type StepRecord,
} from '../../journal/journal.ts'
import {
  beginAttempt,
  clearErrors,
  conclude,
  countFailure,
  countLoss,
  endAttempt,
  enqueue,
  fail,
  markInDoubt,
  park,
  recordStack,
} from '../../journal/step-transitions.ts'
import { countSignals, onWithdraw, returnSignals, takeSignal } from './inbox.ts'
import { setArgs } from './moved-args.ts'
import { cancellationId } from './operation-ids.ts'
import {
  type Action,
  type Advance,
  bodyName,
  type ChildEnded,
  confirmableError,
  dateOf,
  isCompleted,
  isDroppable,
  isExhausted,
  isStartable,
  jumpsFor,
  nextDateMs,
  type Operation,
  type Release,
  resultBytes,
  type WorkflowState,
  workflowLimits,
} from './state.ts'

export type WorkflowJournal = Journal & { workflow: WorkflowState }

export function isWorkflow<Of extends Journal>(journal: Of): journal is Of & WorkflowJournal {
  return journal.workflow !== undefined
}

export function bodyOf({ steps }: Journal): StepRecord {
  return steps[0] as StepRecord
}

/** Whether a cancellation is waiting for the open operations to end, before it reaches the function. */
export function isCancelling({ workflow, failure }: Journal): boolean {
  return failure === null && workflow?.cancellation !== undefined && !workflow.cancellation.isDelivered
}

/** Whether the open operations must end, and no others may start. */
export function isStopping(journal: Journal): boolean {
  return journal.failure !== null || isCancelling(journal)
}

/** Whether a cancellation or deadline must pass through the function (WF20). One that never ran has nothing to clean up. */
export function unwindsOnCancel(journal: Journal): journal is WorkflowJournal {
  // An earlier cancellation has advanced the sequence of a restarted run, even if that has not begun.
  if (isDormant(journal)) return false
  return isWorkflow(journal) && bodyOf(journal).unwindOnCancel === true && journal.workflow.sequence > 0
}

/** A repeated cancellation does not apply, so that a retried request cannot interrupt the cleanup. */
export function requestCancellation(journal: WorkflowJournal, cancellation: SagaFailure): boolean {
  if (journal.workflow.cancellation !== undefined) return false
  journal.workflow.cancellation = cancellation
  conclude(bodyOf(journal), 'pending')
  return true
}

/** [WF2] The caller has checked the fence. */
export function onAdvance(journal: Journal, event: Advance, out: RunEffects): boolean {
  if (!isWorkflow(journal) || journal.lease?.task.steps[0] !== bodyName) return false
  const { workflow } = journal
  if (event.sequence !== workflow.sequence || event.hasFailed !== (journal.failure !== null)) return false
  if ((event.isCancelling ?? false) !== isCancelling(journal)) return false
  if (event.signals && countSignals(journal, event.signals.names) !== event.signals.count) return false
  if (workflow.beganMs === undefined) {
    workflow.checkedFrom = 0
    workflow.beganJumpsMs = jumpsFor(workflow, out.now) || undefined
  }
  const offsetMs = out.now?.steadyOffsetMs
  if (offsetMs !== undefined)
    workflow.steadyOffsetMs = Math.max(offsetMs, workflow.steadyOffsetMs ?? offsetMs)
  workflow.sequence += 1
  workflow.writer = journal.attempt
  workflow.beganMs ??= event.beganMs
  for (const action of event.actions) applyAction(journal, action, event.nowMs, out)
  armDates(workflow, out)
  return true
}

export function applyAction(journal: WorkflowJournal, action: Action, nowMs: number, out: RunEffects): void {
  const { workflow } = journal
  switch (action.type) {
    case 'open':
      onOpen(journal, { ...action.operation }, nowMs, out)
      break
    case 'start': {
      const operation = operationNamed(workflow, action.name)
      markInDoubt(operation)
      Object.assign(operation, { isRunning: true, starts: (operation.starts ?? 0) + 1 })
      beginAttempt(operation, nowMs)
      break
    }
    case 'failed':
      onAttemptFailed(journal, action, nowMs, jumpsFor(workflow, out.now))
      break
    case 'close':
      trackAbandoned(workflow, action.entry)
      workflow.open = workflow.open.filter(({ name }) => name !== action.entry.name)
      if (action.entry.resultError !== undefined) workflow.hasUnstoredResult = true
      workflow.length += 1
      workflow.bytes += action.bytes
      out.history?.append(action.entry)
      if (action.entry.name === cancellationId && workflow.cancellation !== undefined) {
        workflow.cancellation = { ...workflow.cancellation, isDelivered: true }
        workflow.hasCancelledChildren = undefined
      }
      onProgress(journal)
      break
    case 'emit': {
      const { start = 0, length = 0, bytes = 0 } = workflow.stream ?? {}
      // [LQ60] For a run that has continued before 0.8.0.
      if (workflow.epoch > 0 && start === length) workflow.epochStream = { epoch: workflow.epoch, start }
      workflow.stream = { start, length: length + 1, bytes: bytes + action.bytes }
      out.stream?.append(action.entry)
      break
    }
    case 'drop':
      onDrop(journal)
      break
    case 'withdraw':
      onWithdraw(journal, operationNamed(workflow, action.name))
      break
    case 'keepSignals':
      workflow.lostSignals = action.ids.length === 0 ? undefined : action.ids
      returnSignals(journal, action.returned ?? [])
      for (const operation of workflow.open) if (!isCompleted(operation)) takeSignal(journal, operation)
      break
    case 'stopOrdering':
      workflow.restart &&= { ...workflow.restart, unorderedFrom: workflow.length }
      break
    case 'progress':
      workflow.progress = action.progress
      break
    case 'returned':
      workflow.hasReturned = true
      break
    case 'cancel':
      requestCancellation(journal, { step: action.step, message: action.message, cause: 'rejected' })
      break
    case 'fail':
      workflow.unhandled = action.unhandled
      recordStack(journal, action.error.stack)
      fail(journal, bodyOf(journal), 'rejected', action.error.message)
      journal.failure = {
        step: action.step,
        message: action.error.message,
        cause: workflow.cancellation?.cause ?? 'rejected',
      }
      break
    case 'cancelledChildren':
      workflow.hasCancelledChildren = true
      break
    default:
      onRelease(journal, action, out)
  }
}

function onOpen(journal: WorkflowJournal, operation: Operation, nowMs: number, out: RunEffects): void {
  if (operation.queue !== undefined) enqueue(journal, operation, out)
  if (operation.kind !== 'call') beginAttempt(operation, nowMs)
  // New code may continue where the earlier code returned.
  if (operation.kind !== 'child') journal.workflow.hasReturned &&= undefined
  journal.workflow.open.push(operation)
  takeSignal(journal, operation)
}

function onAttemptFailed(journal: WorkflowJournal, failed: Failed, nowMs: number, jumpsMs?: number): void {
  const operation = operationNamed(journal.workflow, failed.steps[0])
  stop(operation, nowMs)
  countFailure(operation, failed, true, operation.starts ?? 0, nowMs)
  operation.error = shortened(failed.message)
  if (failed.backoffMs > 0)
    Object.assign(operation, { backoffMs: failed.backoffMs, atMs: nowMs + failed.backoffMs, jumpsMs })
  recordStack(journal, failed.stack)
}

/** [WF8] A signal that the function has not seen returns to the inbox. */
function onDrop(journal: WorkflowJournal): void {
  const { workflow } = journal
  returnSignals(journal, workflow.open)
  workflow.open = workflow.open.filter(one => !isDroppable(one))
}

function onRelease(journal: WorkflowJournal, action: Release, out: RunEffects): void {
  const { workflow } = journal
  const body = bodyOf(journal)
  journal.lease = null
  // The worker has claimed these, but has not called them.
  for (const operation of workflow.open) if (operation.isRunning) stop(operation, out.wallMs)
  if (action.type === 'park') {
    // [WF3] The same cause is reported once.
    const reports =
      workflow.parks !== undefined && body.error === action.error.message
        ? journal.reportAttemptsLeft
        : undefined
    park(journal, body, 'replay', action.error.message)
    recordStack(journal, action.error.stack)
    if (reports !== undefined) journal.reportAttemptsLeft = reports
    workflow.conflict = action.error.name === confirmableError ? String(action.error.code) : undefined
    workflow.parks = (workflow.parks ?? 0) + 1
    return
  }
  // [WF4] The step that parked the run may only be waiting for its queue.
  const cause = workflow.parks === undefined ? undefined : body.error
  if (cause === undefined || workflow.open.every(({ error }) => error !== shortened(cause)))
    onProgress(journal)
  if (action.type === 'suspend' && !needsWorker(workflow)) body.state = 'waiting'
  else if (action.type === 'complete') {
    Object.assign(body, { state: 'done', result: action.result })
    workflow.open = []
  } else if (action.type === 'continue') {
    if (workflow.epoch === 0) workflow.startDigest = workflow.movedArgs?.digest ?? digestOf(journal.args)
    setArgs(journal, action.args)
    body.version = action.version
    Object.assign(workflow, {
      open: [],
      length: 0,
      bytes: 0,
      start: 0,
      startBytes: undefined,
      epoch: workflow.epoch + 1,
      epochStream: { epoch: workflow.epoch + 1, start: workflow.stream?.length ?? 0 },
      beganMs: undefined,
      abandoned: undefined,
      restart: undefined,
      argsChangedAt: undefined,
      hasReturned: undefined,
      lostSignals: undefined,
      progress: undefined,
    })
    out.history?.clear()
    if (workflow.stream !== undefined && workflow.stream.bytes > workflowLimits.streamBytes / 2) {
      workflow.stream = { ...workflow.stream, start: workflow.stream.length, bytes: 0 }
      out.stream?.clear()
    }
  } else if (action.type === 'unwind') {
    journal.steps = [body, ...action.steps.map(step => withOutstandingAttempts(workflow, step))]
    workflow.undoneFrom = action.from
    if (!action.isLast) return
    workflow.abandoned = undefined
    conclude(body, 'compensated')
  }
}

/** [SG7] Beyond the limit, an attempt counts as outstanding until an operator retries its compensation. */
function trackAbandoned(workflow: WorkflowState, { name, undo, abandoned }: Operation): void {
  if (undo === undefined || abandoned === undefined) return
  if (Object.keys(workflow.abandoned ?? {}).length >= workflowLimits.abandonedEntries) return
  workflow.abandoned = { ...workflow.abandoned, [name]: operationNamed(workflow, name).abandoned ?? [] }
}

/** [SG7] An abandoned attempt has returned after its operation moved to the history. */
export function onLateReturn({ workflow }: Journal, name: string, attempt: number): boolean {
  const attempts = workflow?.abandoned?.[name]
  if (workflow === undefined || !attempts?.includes(attempt)) return false
  workflow.abandoned = { ...workflow.abandoned, [name]: attempts.filter(other => other !== attempt) }
  return true
}

function withOutstandingAttempts(
  workflow: WorkflowState,
  { abandoned = [], ...step }: StepRecord,
): StepRecord {
  const attempts = workflow.abandoned?.[step.name] ?? abandoned
  return attempts.length === 0 ? step : { ...step, abandoned: [...attempts] }
}

function onProgress(journal: WorkflowJournal): void {
  const { workflow } = journal
  const body = bodyOf(journal)
  if ((body.error ?? body.crashes) !== undefined) clearErrors(body)
  if (workflow.parks !== undefined) workflow.parks = undefined
  if (journal.stack !== undefined && workflow.open.every(({ error }) => error === undefined))
    recordStack(journal, undefined)
}

function needsWorker({ open }: WorkflowState): boolean {
  return open.some(one => isCompleted(one) || isStartable(one) || isExhausted(one))
}

/** [WF7] Returns whether a suspended run has become runnable. */
export function wakeBody(journal: Journal): boolean {
  if (!isWorkflow(journal) || bodyOf(journal).state !== 'waiting' || !needsWorker(journal.workflow))
    return false
  bodyOf(journal).state = 'pending'
  return true
}

/** The timer of the earliest date has fired. */
export function onDates(journal: Journal, out: RunEffects): boolean {
  if (!isWorkflow(journal)) return false
  const { workflow } = journal
  const [wallMs, jumpsMs] = [out.wallMs ?? 0, jumpsFor(workflow, out.now)]
  const nextMs = nextDateMs(workflow, jumpsMs)
  if (!Number.isFinite(nextMs)) return false
  // [WT30] A jump of the clock can fire the timer before any delay has ended.
  const isEarly = jumpsMs !== undefined && nextMs > wallMs + jumpToleranceMs
  const due = workflow.open.filter(one => !isEarly && dateOf(one, jumpsMs) <= Math.max(nextMs, wallMs))
  for (const operation of due.sort((a, b) => dateOf(a, jumpsMs) - dateOf(b, jumpsMs))) {
    if (operation.kind === 'call') endBackoff(operation)
    else complete(workflow, operation, { state: operation.accepts === undefined ? 'done' : 'timedOut' }, out)
  }
  armDates(workflow, out)
  return due.length > 0
}

/** [WF8] A signal stays in the inbox until an operation receives it. */
export function onWorkflowSignal(journal: Journal, signal: Signal, out: RunEffects): boolean {
  if (!isWorkflow(journal) || journal.failure !== null || isTerminal(journal)) return false
  const { workflow } = journal
  if (workflow.hasReturned || isCancelling(journal)) return false
  const operation = workflow.open.find(one => !isCompleted(one) && one.accepts?.includes(signal.name))
  if (operation === undefined) journal.signals = [...(journal.signals ?? []), signal]
  else {
    complete(workflow, operation, { state: 'done', received: signal.name, result: signal.value }, out)
    armDates(workflow, out)
  }
  return true
}

export function awaitedChild({ workflow }: Journal, suffix: string): Operation | undefined {
  return workflow?.open.find(one => one.child?.suffix === suffix && !isCompleted(one))
}

/** [WF9] It does not apply while earlier results fill the journal, so the child retries. */
export function onChildEnded(
  journal: Journal,
  { suffix, result, error, isCompleted: isDone }: ChildEnded,
  out: RunEffects,
): boolean {
  const operation = awaitedChild(journal, suffix)
  if (operation === undefined || !isWorkflow(journal)) return false
  if (
    resultBytes(journal.workflow, 'child') + (result === undefined ? 0 : storedSizeOf(result)) >
    workflowLimits.payloadBytes
  )
    return false
  complete(
    journal.workflow,
    operation,
    { state: isDone ? 'done' : 'rejected', result, error: error && shortened(error) },
    out,
  )
  return true
}

/** [SG4] After a takeover. Returns whether an operation has no attempts left. */
export function revokeOperations({ workflow }: Journal, out: RunEffects): boolean {
  let isAnyExhausted = false
  for (const operation of workflow?.open.filter(({ isRunning }) => isRunning) ?? []) {
    if (countLoss(operation, 'failures', operation.isOverdue)) isAnyExhausted = true
    stop(operation, out.wallMs)
    operation.failingSinceMs = null
  }
  return isAnyExhausted
}

/** [SG15] Returns whether a call was waiting for its retry. */
export function retryOperations({ workflow }: Journal, out: RunEffects): boolean {
  const waiting = workflow?.open.filter(({ backoffMs }) => backoffMs !== undefined) ?? []
  if (workflow === undefined || waiting.length === 0) return false
  for (const operation of waiting) endBackoff(operation)
  armDates(workflow, out)
  return true
}

/** Moves it behind those that completed earlier. */
function complete(
  workflow: WorkflowState,
  operation: Operation,
  outcome: Partial<Operation>,
  out: RunEffects,
): void {
  endAttempt(operation, out.wallMs)
  workflow.open = [...workflow.open.filter(one => one !== operation), Object.assign(operation, outcome)]
}

function stop(operation: Operation, wallMs: number | undefined): void {
  delete operation.isRunning
  endAttempt(operation, wallMs)
}

function endBackoff(operation: Operation): void {
  delete operation.backoffMs
  delete operation.atMs
  delete operation.jumpsMs
}

/** [WT30] A run has one timer for its operations. That must follow the wall clock if any of them awaits a date. */
function armDates(workflow: WorkflowState, out: RunEffects): void {
  const [wallMs, jumpsMs] = [out.wallMs ?? 0, jumpsFor(workflow, out.now)]
  const at = nextDateMs(workflow, jumpsMs)
  const awaitsDate = workflow.open.some(one => one.jumpsMs === undefined && Number.isFinite(dateOf(one, 0)))
  if (!Number.isFinite(at)) out.cancelTimer('wait')
  else out.setTimer('wait', awaitsDate || jumpsMs === undefined || at <= wallMs ? { at } : at - wallMs)
}

export function operationNamed({ open }: WorkflowState, name: string | undefined): Operation {
  const operation = open.find(one => one.name === name)
  assert(operation !== undefined, 'a batch refers only to open operations')
  return operation
}

function shortened(message: string): string {
  return message.slice(0, workflowLimits.errorLength).toWellFormed()
}

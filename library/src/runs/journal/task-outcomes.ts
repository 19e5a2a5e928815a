/** The part of a run's state machine that records the outcome of a task. Pure. */

import { assert } from '@synod/runtime/protocol'
import type { Evaluated, Failed, Overdue, RunEffects, Succeeded, TaskOutcome } from './events.ts'
import {
  actionFor,
  type Journal,
  type Lease,
  outstanding,
  pendingRollback,
  runLimits,
  type StepRecord,
  stepNamed,
} from './journal.ts'
import { schedule } from './scheduling.ts'
import {
  beginUndo,
  conclude,
  countFailure,
  endAttempt,
  endUndo,
  fail,
  park,
  recordStack,
  resetReport,
} from './step-transitions.ts'

export function onOutcome(journal: Journal, lease: Lease, outcome: TaskOutcome, out: RunEffects): boolean {
  assert(journal.lease === lease, 'an outcome is recorded under the current lease')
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
      onSucceeded(journal, step, outcome)
      break
    case 'rejected':
      recordStack(journal, outcome.stack)
      conclude(step, 'rejected')
      fail(journal, step, 'rejected', outcome.message)
      break
    case 'failed':
      recordStack(journal, outcome.stack)
      for (const one of steps) onFailed(journal, one, outcome, endsTask && task.type === 'execute', out)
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

/** The step keeps the key of its queue, as during a backoff. */
export function onOverdue(
  journal: Journal,
  { task }: Lease,
  { step: name, starts, message }: Overdue,
): boolean {
  const step = task.steps.includes(name)
    ? stepNamed(journal, name)
    : journal.workflow?.open.find(one => one.name === name && one.isRunning && one.starts === starts)
  if (step === undefined || step.isOverdue) return false
  delete step.slot
  Object.assign(step, { isOverdue: true, error: message })
  return true
}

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
  if (resultError === undefined || step.undo === undefined || journal.failure !== null) return
  // A later compensation would lack its input, so the run stops here (SG13).
  step.isUnconfirmed = true
}

function onFailed(
  journal: Journal,
  step: StepRecord,
  failed: Failed,
  isForward: boolean,
  out: RunEffects,
): void {
  const { kind, message, backoffMs } = failed
  if (!outstanding(journal).includes(step)) return
  countFailure(step, failed, isForward, journal.attempt, out.wallMs)
  // With `byKey`, the errors of the call do not delay its compensation.
  if (isForward && actionFor(journal, step) === 'compensate') return
  Object.assign(step, { error: message, backoffMs })
  if (kind === 'permanent') park(journal, step, 'error', message)
  else if (isForward && (step.abandoned?.length ?? 0) >= runLimits.maxAbandoned) {
    park(journal, step, 'abandoned', `${runLimits.maxAbandoned} attempts ignored their abort signal`)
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

/** [SG45] The part of a run's state machine that prepares a compensated run for a restart. Pure. */

import { setArgs } from '../workflows/model/moved-args.ts'
import { workflowLimits } from '../workflows/model/state.ts'
import { digestOf } from './digest.ts'
import { messageOf } from './errors.ts'
import type { Restart, RunEffects } from './events.ts'
import { isCompensated, isFinished, isPassed, type Journal, outstanding, type StepRecord } from './journal.ts'
import type { StoredJournal } from './journal-format.ts'
import { awaitStartDate } from './start-date.ts'
import { park } from './step-transitions.ts'
import { stepFor } from './waits.ts'

/** A child is restarted through its parent. */
export function resetForRestart(journal: Journal, { args, from }: Restart, out: RunEffects): boolean {
  if (
    journal.failure === null ||
    !isFinished(journal) ||
    (journal.parent !== undefined && args === undefined)
  )
    return false
  // The arguments of a newer request must be applied last (JB18).
  if (journal.followedBy === 'debounce') return false
  // Its arguments have expired.
  if ((journal as StoredJournal).argsDigest !== undefined) return false
  const { workflow, restarts = 0 } = journal
  if (from !== undefined && from.restarts !== restarts) return false
  if (workflow === undefined) {
    // Like a compensated step, a discarded one runs again with a new key. The inputs of later steps keep its old result.
    for (const [at, step] of journal.steps.entries())
      if (from?.indexes.includes(at) && step.state === 'done') step.state = 'compensated'
    recordInputs(journal)
    // A compensated wait needs a new signal.
    const compensated = journal.steps.filter(isCompensated)
    journal.signals = journal.signals?.filter(
      one => !compensated.includes(stepFor(journal, one) as StepRecord),
    )
  } else {
    // Operations that an operator skipped have no entries, so their keys are unknown.
    if (workflow.open.length > 0) return false
    journal.steps = journal.steps.slice(0, 1)
    // An execution may end before it reaches the failures of the previous one, or the steps that `from` has named.
    const retried = [...(workflow.restart?.retried ?? []), ...(workflow.unhandled ?? [])].slice(
      -workflowLimits.retriedRanges,
    )
    const discarded = [...new Set([...(workflow.restart?.discarded ?? []), ...(from?.indexes ?? [])])]
    const hasOtherArgs =
      args !== undefined &&
      !workflow.epoch &&
      digestOf(args) !== (workflow.movedArgs?.digest ?? digestOf(journal.args))
    Object.assign(workflow, {
      restart: {
        restarts: restarts + 1,
        retried: retried.length > 0 ? retried : undefined,
        discarded: discarded.length > 0 ? discarded.slice(-workflowLimits.retriedRanges) : undefined,
      },
      argsChangedAt: hasOtherArgs ? workflow.length : workflow.argsChangedAt,
      unhandled: undefined,
      cancellation: undefined,
      hasReturned: undefined,
      start: workflow.length,
      startBytes: workflow.bytes,
      failedStep: journal.failure.step,
      confirmed: undefined,
      beganMs: undefined,
      undoneFrom: undefined,
      hasCancelledChildren: undefined,
    })
  }
  journal.steps = journal.steps.map(step => (stillHolds(step) ? step : reset(step)))
  Object.assign(journal, {
    failure: null,
    stack: undefined,
    lease: null,
    restarts: restarts + 1,
  })
  journal.supersededBy &&= undefined
  awaitStartDate(journal, out)
  if (journal.parent !== undefined) journal.parent = { ...journal.parent, isNotified: undefined, failures: 0 }
  if (args !== undefined && !workflow?.epoch) setArgs(journal, args)
  out.cancelTimer('expire')
  if (journal.withinMs !== undefined) out.setTimer('deadline', journal.withinMs)
  return true
}

/** [SG47] A digest that was never confirmed stays. */
function recordInputs(journal: Journal): void {
  let isReached = true
  for (const step of journal.steps) {
    const keepsEffect =
      step.state === 'inDoubt' ||
      (step.state === 'done' && (step.kind !== 'wait' || step.signal !== undefined))
    const keepsDate = step.atMs !== undefined && step.state !== 'timedOut'
    if (!keepsEffect && !keepsDate) delete step.inputDigest
    else if (isReached) step.inputDigest ??= inputDigestOf(journal, step)
    isReached &&= isPassed(step) || isCompensated(step)
  }
}

function inputDigestOf({ steps }: Journal, step: StepRecord): string {
  return digestOf(
    steps.slice(0, steps.indexOf(step)).map(({ result }) => (result === undefined ? [] : [result])),
  )
}

/** [SG47] The next step, if its input has yet to be compared or confirmed, or its missing result (SG13). */
export function unconfirmedStep(journal: Journal): StepRecord | undefined {
  if (journal.failure !== null) return undefined
  return outstanding(journal).find(step => step.inputDigest !== undefined || step.isUnconfirmed)
}

/** [SG47] Returns whether it has cleared the next step. */
export function checkInput(journal: Journal): boolean {
  const step = unconfirmedStep(journal)
  if (step === undefined || step.parked !== undefined) return false
  if (step.inputDigest === inputDigestOf(journal, step)) {
    delete step.inputDigest
    return true
  }
  const message = step.isUnconfirmed
    ? messageOf(
        `it succeeded, but its result was not stored. Use skip to continue without it, or cancel the run. Cause: ${step.resultError}`,
      )
    : 'it was reached before the restart, when an earlier step had another result. If it depends on that result, ' +
      'cancel the run, and use a new key. If it does not, confirm that with skip'
  park(journal, step, 'error', message)
  return false
}

function stillHolds({ state, continuesOnTimeout }: StepRecord): boolean {
  return state === 'done' || (state === 'timedOut' && continuesOnTimeout === true)
}

const progressFields = [
  'result',
  'resultError',
  'failures',
  'undoFailures',
  'losses',
  'undoLosses',
  'timeouts',
  'failingSinceMs',
  'isEvaluated',
  'queuedAt',
  'slot',
  'isUndoQueued',
  'times',
  'undoTimes',
] as const

function reset(before: StepRecord): StepRecord {
  const step: StepRecord = { ...before, state: before.state === 'inDoubt' ? 'inDoubt' : 'pending' }
  for (const field of progressFields) delete step[field]
  if (before.state === 'timedOut') delete step.atMs
  if (step.kind === 'call' && (isCompensated(before) || before.state === 'rejected')) {
    step.generation = (step.generation ?? 0) + 1
    delete step.abandoned
  }
  return step
}

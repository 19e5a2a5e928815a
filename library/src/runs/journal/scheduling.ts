/** The part of a run's state machine that decides what it waits for next. Pure. */

import { replayDelayMs } from '../workflows/model/state.ts'
import type { RunEffects } from './events.ts'
import {
  actionFor,
  irreversibleCall,
  isTerminal,
  isWaiting,
  type Journal,
  nextTask,
  outstanding,
  runLimits,
  type StepRecord,
  usesQueue,
} from './journal.ts'
import { checkInput } from './restart.ts'
import { periodOfRun } from './retention.ts'
import { enqueue, fail, park } from './step-transitions.ts'
import { issueUndoTickets } from './undo-tickets.ts'
import { advanceWaits } from './waits.ts'

/** Continues outside a task. If that completes the run, a worker must still count it, which the report task does. */
export function resume(journal: Journal, out: RunEffects): true {
  passSteps(journal, out)
  if (journal.failure === null && isTerminal(journal)) journal.reportAttemptsLeft ||= 1
  return schedule(journal, out)
}

/** Passes the steps that need no worker. */
function passSteps(journal: Journal, out: RunEffects): void {
  do advanceWaits(journal, out)
  while (checkInput(journal))
}

/** Arms the timer for whatever comes next. While there is a lease, the timer is that of the lease. */
export function schedule(journal: Journal, out: RunEffects): true {
  passSteps(journal, out)
  if (journal.lease === null) enforceMaxAttempts(journal)
  const steps = outstanding(journal)
  if (journal.failure !== null || steps.length === 0) out.cancelTimer('deadline')
  if (steps.length === 0) out.retain(periodOfRun(journal))
  // [QU2] A deployment can add `byKey`, so that an admitted call is not repeated after all.
  for (const step of steps) if (step.slot === 'admitted' && !usesQueue(journal, step)) delete step.slot
  // A ticket would hold back the later runs of its queue key, although this run may never begin (JB60).
  for (const step of steps)
    if (usesQueue(journal, step) && !isWaiting(journal) && step.parked !== 'key') enqueue(journal, step, out)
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
    out.setTimer('wake', runLimits.definitionWaitMs)
  else out.cancelTimer('wake')
  return true
}

/** An exhausted step fails its run. It parks if the run cannot fail, or has already failed (SG4, SG12). */
export function enforceMaxAttempts(journal: Journal): void {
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

export function failureCounter(journal: Journal, step: StepRecord): 'failures' | 'undoFailures' {
  return actionFor(journal, step) === 'execute' ? 'failures' : 'undoFailures'
}

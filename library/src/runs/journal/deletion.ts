/** Decides whether a run can be deleted before it expires (../jobs/SPEC.md, JB31). Pure. */
import {
  allSteps,
  hasIncident,
  irreversibleCall,
  isTerminal,
  type Journal,
  type StepRecord,
  type StepSpec,
} from './journal.ts'
import { stepFor } from './waits.ts'

/** Each completes the sentence "The run was not deleted, because". */
export const obstacleTexts = {
  running: 'an attempt may be running: cancel it, and delete it when it has ended',
  parent: 'its parent is waiting for its outcome: cancel it or its parent first',
  children: 'it is waiting for a child: cancel it first, which also cancels its children',
  compensation:
    'that would lose a compensation: cancel it, and delete it when its compensations have run or were skipped',
  irreversible: 'its irreversible step may have happened: let it finish, or cancel it once it is parked',
  report:
    'its onFailure has not been called yet: start a worker that defines it, or waive the call with skip',
} as const

export type Obstacle = keyof typeof obstacleTexts

/**
 * `definition`: the steps in the code of this process, if it has them. The journal shows neither a lease in the row of a queue
 * nor the history of a workflow, so the caller must check both.
 */
export function obstacleOf(journal: Journal, definition?: readonly StepSpec[]): Obstacle | undefined {
  const { lease, parent, workflow } = journal
  if (lease !== null) return 'running'
  if (parent !== undefined && !parent.isNotified) return 'parent'
  if (journal.hasOnFailure && journal.reportAttemptsLeft > 0 && hasIncident(journal)) return 'report'
  if (isTerminal(journal)) return undefined
  const steps = allSteps(journal)
  if (steps.some(step => step.abandoned !== undefined)) return 'running'
  if (workflow?.open.some(({ child }) => child !== undefined)) return 'children'
  if (irreversibleCall(journal, definition) !== undefined) return 'irreversible'
  // A cancellation would compensate a step whose signal has arrived early (SG25), and run the finally blocks (WF20).
  const hasSignal = journal.signals?.some(signal => stepFor(journal, signal)?.undo !== undefined)
  const mustUnwind = journal.steps[0]?.unwindOnCancel && journal.attempt > 0
  const operations = workflow === undefined ? steps : steps.slice(1)
  return hasSignal || mustUnwind || operations.some(owesCompensation) ? 'compensation' : undefined
}

/** Whether the step would be compensated if its run failed now. */
export function owesCompensation({ undo, state }: StepRecord): boolean {
  return undo !== undefined && (state === 'done' || state === 'inDoubt')
}

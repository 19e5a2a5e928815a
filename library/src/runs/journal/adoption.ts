/** The part of a run's state machine that reconciles a journal with the deployed definition. Pure. */
import { completeStepList } from '../../upgrade/step-list.ts'
import { isPlain, type Journal, type StepRecord, type StepSpec } from './journal.ts'

/** [SG5, SG17] Takes from the worker's code what may change while the run is in progress. */
export function adopt(journal: Journal, definition: readonly StepSpec[]): void {
  if (journal.workflow !== undefined || definition[0]?.kind === 'workflow') return
  if (!journal.hasStepList) {
    completeStepList(journal, definition)
    return
  }
  if (journal.attempt === 0 && definition.length > journal.steps.length && journal.steps.every(isPlain)) {
    const steps = activeSteps(definition).filter(({ name }) => !journal.retiredSteps?.includes(name))
    const keepsAll = journal.steps.every(({ name }) => steps.some(step => step.name === name))
    // Tickets are computed from the arguments at the start.
    const hasQueue = [...steps, ...journal.steps].some(({ queue }) => queue !== undefined)
    if (keepsAll && steps.length > journal.steps.length && steps.every(isPlain) && !hasQueue) {
      journal.steps = steps.map(step => journal.steps.find(({ name }) => name === step.name) ?? step)
    }
  }
  for (const [at, step] of journal.steps.entries()) {
    const spec =
      definition[at]?.name === step.name ? definition[at] : definition.find(({ name }) => name === step.name)
    if (spec === undefined || (spec.kind === 'wait') !== (step.kind === 'wait')) continue
    // A compensation can be added, but not dropped: this worker may have the older code.
    const undo = step.state === 'pending' ? (spec.undo ?? step.undo) : (step.undo ?? spec.undo)
    if (step.state === 'pending') step.kind = spec.kind
    // Only differences: every copy of the journal would pay for added undefined fields.
    if (step.undo !== undo) step.undo = undo
    if (step.byKey !== spec.byKey) step.byKey = spec.byKey
    if (step.maxAttempts !== spec.maxAttempts) step.maxAttempts = spec.maxAttempts
    if (step.maxUndoAttempts !== spec.maxUndoAttempts) step.maxUndoAttempts = spec.maxUndoAttempts
    // [SG21] Nothing removes the option, so that older code cannot compensate the run after such a call.
    if (spec.irreversible) step.irreversible = true
  }
}

export function activeSteps(definition: readonly StepSpec[]): StepRecord[] {
  return definition.filter(({ retired }) => !retired).map(spec => ({ ...spec, state: 'pending' }))
}

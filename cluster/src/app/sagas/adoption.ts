/** The part of the saga state machine that reconciles a journal with the deployed definition. Pure. */
import { isPlain, type Journal, type StepRecord, type StepSpec } from './journal.ts'

/** [SG5, SG17] Takes from the worker's code what may change while the saga runs. */
export function adopt(journal: Journal, definition: readonly StepSpec[]): void {
  const specs = new Map(definition.map(spec => [spec.name, spec]))
  if (!journal.hasStepList) {
    // [SG28]
    for (const { name, kind } of definition) if (kind === 'wait') specs.delete(name)
    if (journal.steps.every(({ name }) => specs.has(name))) completeStepList(journal, specs)
    return
  }
  if (journal.attempt === 0 && journal.steps.every(isPlain)) {
    const steps = activeSteps(definition).filter(({ name }) => !journal.retiredSteps?.includes(name))
    const keepsAll = journal.steps.every(({ name }) => steps.some(step => step.name === name))
    if (keepsAll && steps.length > journal.steps.length && steps.every(isPlain)) {
      journal.steps = steps.map(step => journal.steps.find(({ name }) => name === step.name) ?? step)
    }
  }
  for (const step of journal.steps) {
    const spec = specs.get(step.name)
    if (spec === undefined || (spec.kind === 'wait') !== (step.kind === 'wait')) continue
    // A compensation can be added, but not dropped: this worker may have the older code.
    const undo = step.state === 'pending' ? (spec.undo ?? step.undo) : (step.undo ?? spec.undo)
    const kind = step.state === 'pending' ? spec.kind : step.kind
    const { byKey, maxAttempts, maxUndoAttempts } = spec
    Object.assign(step, { kind, undo, byKey, maxAttempts, maxUndoAttempts })
    // [SG21]
    if (spec.irreversible) step.irreversible = true
  }
}

function completeStepList(journal: Journal, specs: ReadonlyMap<string, StepSpec>): void {
  const done = journal.steps.filter(({ state }) => state === 'done').map(({ name }) => name)
  const names = [...specs.values()]
    .filter(({ name, retired }) => !retired || journal.steps.some(step => step.name === name))
    .map(({ name }) => name)
  journal.steps = Array.from(new Set([...done, ...names]), name => {
    const spec = specs.get(name) as StepSpec
    const known = journal.steps.find(step => step.name === name)
    if (known === undefined || (known.state === 'inDoubt' && spec.kind === 'change')) return pendingStep(spec)
    return { ...known, ...spec, undo: spec.undo }
  })
  journal.hasStepList = true
}

export function activeSteps(definition: readonly StepSpec[]): StepRecord[] {
  return definition.filter(({ retired }) => !retired).map(pendingStep)
}

function pendingStep(spec: StepSpec): StepRecord {
  return { ...spec, state: 'pending' }
}

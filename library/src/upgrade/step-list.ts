/** [SG17] A journal of 0.2.0 names only the steps that it has reached. Its step list needs a definition, so the first claim adds it. */
import type { Journal, StepRecord, StepSpec } from '../runs/journal/journal.ts'

/** Changes nothing if the definition lacks a step of the journal. */
export function completeStepList(journal: Journal, definition: readonly StepSpec[]): void {
  // The run has no tickets, and the event for a wait may have passed (SG28).
  const specs = definition.filter(({ kind }) => kind !== 'wait').map(({ queue: _, ...spec }) => spec)
  const specOf = (name: string): StepSpec | undefined => specs.find(spec => spec.name === name)
  const recordOf = (name: string): StepRecord | undefined => journal.steps.find(step => step.name === name)
  if (!journal.steps.every(({ name }) => specOf(name))) return
  const done = journal.steps.filter(({ state }) => state === 'done')
  const active = specs.filter(({ name, retired }) => !retired || recordOf(name))
  journal.steps = Array.from(new Set([...done, ...active].map(({ name }) => name)), (name): StepRecord => {
    const [spec, known] = [specOf(name) as StepSpec, recordOf(name)]
    if (known === undefined || (known.state === 'inDoubt' && spec.kind === 'change'))
      return { ...spec, state: 'pending' }
    return { ...known, ...spec, undo: spec.undo }
  })
  journal.hasStepList = true
}

/** [MG20] Finds the steps that were edited after they had converted actors. */
import type { Actor } from '../model/actors/definition.ts'
import type { VersionDefaults } from '../model/actors/earlier-defaults.ts'
import { fieldsOfSteps, type RecordedStep, recordedSteps, stepsOf } from '../model/actors/steps.ts'
import type { Findings } from './fields.ts'
import type { TypeHistory } from './history.ts'

/** `counts`: the number of stored actors, by version. */
export function reportChangedSteps(
  actor: Actor,
  { versions, nextVersion }: TypeHistory,
  counts: ReadonlyMap<number, number>,
  { problems, notes }: Findings,
): void {
  for (const step of stepsOf(actor)) {
    const recorded = recordedStep(versions, step.version)
    const count = [...counts].reduce((sum, [version, own]) => (version >= step.version ? sum + own : sum), 0)
    // A step without fields is the declared way to skip a recorded one.
    if (recorded === undefined || count === 0 || fieldsOfSteps([step]).length === 0) continue
    const [added, removed] = [namesBeyond(step, recorded), namesBeyond(recorded, step)]
    if (added.length + removed.length === 0) continue
    // The record unites all steps that a version has had, so the running step may already be the smaller one.
    const list = added.length > 0 ? problems : notes
    const subject = { kind: 'step', type: actor.type, name: String(step.version) } as const
    const message =
      `the step for version ${step.version} differs from the recorded one in ${[...new Set([...added, ...removed])].join(', ')}, and does not run for ` +
      `the actors that already have that version: restore from: [${recorded.from.join(', ')}], to: [${recorded.to.join(', ')}], and make the change in a step for version ${nextVersion}`
    list.add(subject, [], message)
    list.addCount(subject, count - 1)
  }
}

/** [MG22] The record of a restored backup lacks the steps that were deployed after it, so MT5 cannot tell that one was deleted. */
export function reportMissingSteps(
  actor: Actor,
  counts: ReadonlyMap<number, number>,
  { notes }: Findings,
): void {
  const { type, version: own = 1 } = actor.definition
  for (const [version, count] of counts) {
    if (version >= own || stepsOf(actor).filter(step => step.version > version).length === own - version)
      continue
    const subject = { kind: 'step', type, name: `after ${version}` } as const
    const message =
      `the code lacks a step between version ${version} and ${own}, so those actors keep their values: ` +
      'if you have deleted that step, restore it, and run synod app migrate'
    notes.add(subject, [], message)
    notes.addCount(subject, count - 1)
  }
}

/** Undefined if no release has had this version, or if `migrate` has produced it, whose fields are unknown. */
function recordedStep(versions: readonly VersionDefaults[], version: number): RecordedStep | undefined {
  const steps = recordedSteps(versions, version - 1, version)
  const entry = versions.find(one => one.version === version)
  // The first recorded version had no earlier actors to convert.
  const hadNoStep =
    entry !== undefined && (entry.migratesTo ?? 0) < version && versions.some(one => one.version < version)
  if (steps.length === 0 && !hadNoStep) return undefined
  const all = (side: 'from' | 'to'): string[] => [...new Set(steps.flatMap(step => step[side]))]
  return { version, from: all('from'), to: all('to') }
}

function namesBeyond(step: RecordedStep, other: RecordedStep): string[] {
  return (['from', 'to'] as const).flatMap(side => step[side].filter(name => !other[side].includes(name)))
}

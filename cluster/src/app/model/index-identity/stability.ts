/**
 * [OQ22] Decides whether an index entry still has the value that its function would return now. That depends on the index
 * function, and on `state` and `migrate` if they have contributed to the state that it was given.
 */
import type { Actor } from '../actors/definition.ts'
import { stepsOf } from '../actors/steps.ts'
import { fieldIndexOf } from '../indexes/field-index.ts'
import { digest } from './constants.ts'
import { type AnalyzedFunction, identityOf, storedFingerprint } from './identity.ts'
import { normalForm } from './normal-form.ts'

/**
 * - `constant`: the results depend only on the stored row.
 * - `captured`: they also depend on captured values, which `hasSameCaptures` can compare.
 * - `volatile`: they may depend on anything.
 */
export type Stability = 'constant' | 'captured' | 'volatile'

export interface IndexInputs {
  readonly actor: Actor
  readonly index: string
  /** Whether `state`, `migrate` or a step has contributed to an indexed state. */
  readonly hasDerivedStates: boolean
}

export function stabilityOf(inputs: IndexInputs): Stability {
  const { actor, index, hasDerivedStates } = inputs
  // Neither a step nor the inputs of a field index are analyzed.
  if (hasDerivedStates && (fieldIndexOf(actor, index)?.isComputed ?? stepsOf(actor).length > 0))
    return 'volatile'
  let stability: Stability = 'constant'
  for (const { form } of functionsOf(inputs)) {
    if (form.digest === undefined || form.isNondeterministic) return 'volatile'
    if (form.hasCaptures) stability = 'captured'
  }
  return stability
}

/**
 * [OQ10] Whether every process that has kept this index has computed the same entries. `migrate` also depends on the recorded
 * defaults, and `indexIds` keeps an index whose function has changed.
 */
export function isReproducible(actor: Actor, index: string): boolean {
  const inputs = { actor, index, hasDerivedStates: true }
  return (
    actor.definition.migrate === undefined &&
    actor.definition.indexIds?.[index] === undefined &&
    stabilityOf(inputs) === 'constant' &&
    functionsOf(inputs).every(({ form }) => !form.usesLocalSettings)
  )
}

/** Whether the captured values are those of the first analysis. Reading them takes about a millisecond. */
export function hasSameCaptures(inputs: IndexInputs): boolean {
  return functionsOf(inputs).every(
    ({ target, arity, form }) => !form.hasCaptures || normalForm(target, arity).digest === form.digest,
  )
}

const digests = new WeakMap<readonly AnalyzedFunction[], string>()

/**
 * Covers the normal forms of all three functions, and the time zone and locale if they may matter. Unlike the identity of an
 * index, it does not rely on `indexIds`.
 */
export function codeDigest(actor: Actor, index: string): string {
  if (fieldIndexOf(actor, index) !== undefined) return identityOf(actor, index).key
  const { functions } = storedFingerprint(actor, index)
  const known = digests.get(functions)
  if (known !== undefined) return known
  const forms = functions.map(({ form }) => form)
  const { timeZone, locale } = forms.some(form => form.usesLocalSettings)
    ? Intl.DateTimeFormat().resolvedOptions()
    : {}
  const result = digest([...forms.map(form => form.digest), timeZone, locale].join())
  digests.set(functions, result)
  return result
}

function functionsOf({ actor, index, hasDerivedStates }: IndexInputs): readonly AnalyzedFunction[] {
  if (fieldIndexOf(actor, index) !== undefined) return []
  const { functions } = storedFingerprint(actor, index)
  return hasDerivedStates ? functions : functions.slice(0, 1)
}

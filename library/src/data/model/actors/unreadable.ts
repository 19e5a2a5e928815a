/** [SC5, SC14] The errors for a stored state that a definition would misread. Each names the actor, the field and the remedy. */
import { SynodError } from '@synod/cluster/client/errors.ts'
import type { Actor } from './definition.ts'
import { describeMismatch, type Mismatch, typesOf } from './state-types.ts'

/**
 * A definition would misread a stored actor, or could not keep a constraint. A start or a call that throws it has applied no
 * changes.
 */
export class IncompatibleDefinition extends SynodError {
  static override readonly code: string = 'SYNOD_INCOMPATIBLE_DEFINITION'
  override readonly name = 'IncompatibleDefinition'
}

/** The kind and the field group the problems of `check`. */
export class UnreadableState extends IncompatibleDefinition {
  readonly kind: 'fieldType' | 'renamed'
  readonly field: string
  /** The message without its remedy, for a command that has another one. */
  readonly problem: string

  constructor(kind: UnreadableState['kind'], field: string, problem: string, remedy: string) {
    super(`${problem}. ${remedy}`)
    this.problem = problem
    this.kind = kind
    this.field = field
  }
}

const maxReasonLength = 300

export function mismatchError(actor: Actor, key: string, mismatch: Mismatch): UnreadableState {
  const field = String(mismatch.path[0] ?? '')
  const reason = describeMismatch(mismatch).slice(0, maxReasonLength).toWellFormed()
  const remedy = actor.hasExternalSchema
    ? 'Restore the type of that field, and add another field for the new type. If the type is unchanged, correct this row with the previous release'
    : `Convert it with ${stepFor(actor, field, field, '…')}, or allow it in schema.state`
  return new UnreadableState('fieldType', field, `${subject(actor, key)}: ${reason}`, remedy)
}

/** [SC9] No default was recorded, because one sample would give all actors the same value. */
export function varyingError(actor: Actor, key: string, field: string): UnreadableState {
  return new UnreadableState(
    'fieldType',
    field,
    `${subject(actor, key)}: it lacks ${field}, whose default varies, so each read would return another value`,
    `Use a fixed default such as null, or set the field with ${stepFor(actor, undefined, field, '…')}`,
  )
}

/** [SC9] No default can be kept, because the new rows of an optional field lack it too. */
export function lostDefaultError(actor: Actor, key: string, field: string): UnreadableState {
  return new UnreadableState(
    'fieldType',
    field,
    `${subject(actor, key)}: it lacks ${field}, and would lose the default that it has shown`,
    `Store that value with ${stepFor(actor, field, field, `old.${field}`)}`,
  )
}

/** With `hasOwnRows`, the stored field is a counter or a collection, which no step can read. */
export function renameError(
  actor: Actor,
  key: string,
  [missing, stored]: readonly [string, string],
  hasOwnRows: boolean,
): UnreadableState {
  const rename = hasOwnRows
    ? 'A counter or a collection cannot be renamed'
    : `To rename it, add ${stepFor(actor, stored, missing, `old.${stored}`)}`
  // The definition declares the stored field, so it is a step that needs the other one.
  const remedy = actor.hasExternalSchema
    ? `Restore the fieldName '${stored}', or first copy its values to an additional field with the fieldName '${missing}'`
    : typesOf(actor).names.includes(stored)
      ? `Let the step merge them, with from: ['${missing}', '${stored}']. It receives the default of the one that an actor lacks`
      : `If the two are unrelated, add removed: ['${stored}']. ${rename}`
  return new UnreadableState(
    'renamed',
    stored,
    `${subject(actor, key)}: it has ${stored} instead of ${missing}, which looks like a rename`,
    remedy,
  )
}

function subject({ type }: Actor, key: string): string {
  return `${type} ${JSON.stringify(key)} cannot be read`
}

function stepFor(actor: Actor, from: string | undefined, to: string, value: string): string {
  const next = nextVersion(actor)
  const version = actor.definition.version === undefined ? '' : `version: ${next}, `
  return `${version}migrations: { ${next}: { from: [${from === undefined ? '' : `'${from}'`}], to: ['${to}'], run: old => ({ ${to}: ${value} }) } }`
}

/** A version that was rolled back may have stored actors, which a new step for that version would skip. */
export function nextVersion({ definition, earlierDefaults }: Actor): number {
  const recorded = earlierDefaults?.loadedVersions.map(({ version }) => version) ?? []
  return Math.max(definition.version ?? 1, ...recorded) + 1
}

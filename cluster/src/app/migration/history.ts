/**
 * [MG16] What the deployed definitions of a type have recorded about its fields. A default shows only one of the types that its field can
 * have, so a stored value is evidence of a mistake only if the declaration of the field has changed.
 */
import type { Actor } from '../model/actors/definition.ts'
import type { Fields, VersionDefaults } from '../model/actors/earlier-defaults.ts'
import { hasFields, type InitialStateRecord, typeOf } from '../model/actors/initial-state.ts'

export class TypeHistory {
  /** Null if no process has recorded the type. Nothing then counts as changed. */
  readonly record: InitialStateRecord | null
  /** In the order of their last starts. */
  readonly versions: readonly VersionDefaults[]
  /** The definition accepts its changes with a higher `initialStateRevision`. */
  readonly isRevised: boolean
  readonly nextRevision: number
  /** The lowest version that no release has used. */
  readonly nextVersion: number
  readonly #revision: number
  /** The initial state of the release that started last. */
  readonly #running: Fields | undefined
  /** The last default of each field, including those that were removed. */
  readonly #lastDefaults: Fields

  constructor(actor: Actor, record: InitialStateRecord | null, versions: readonly VersionDefaults[]) {
    const { version = 1, initialStateRevision = 1 } = actor.definition
    this.record = record
    this.versions = versions
    this.isRevised = record !== null && initialStateRevision > record.revision
    this.nextRevision = (record?.revision ?? 1) + 1
    this.nextVersion = Math.max(version, ...versions.map(entry => entry.version)) + 1
    this.#revision = initialStateRevision
    const isRolledBack =
      record?.rollback !== undefined && record.rollback.version === versions.at(-1)?.version
    this.#running = (isRolledBack ? record.rollback : record)?.latest.fields
    this.#lastDefaults = Object.assign({}, ...versions.map(({ fields }) => fields), this.#running)
  }

  /** Whether the last release lacks this top-level field. */
  readonly isNew = (name: string): boolean =>
    this.#running !== undefined &&
    !Object.hasOwn(this.#running, name) &&
    !this.versions.at(-1)?.optional?.includes(name)

  /** Whether the recorded initial state has the parent of this field, but not the field. */
  isNewNested(path: readonly string[]): boolean {
    const parent = valueAt({ ...this.#lastDefaults, ...this.record?.accepted.fields }, path.slice(0, -1))
    return !this.isRevised && hasFields(parent) && valueAt(parent, path.slice(-1)) === undefined
  }

  wasDeclared(path: readonly string[]): boolean {
    return valueAt(this.#lastDefaults, path) !== undefined
  }

  /** Whether the last default of this field was not null. */
  hadValue(name: string): boolean {
    return (valueAt(this.#lastDefaults, [name]) ?? null) !== null
  }

  /** Whether a row of this version was stored while the field had no default with the type of `initial`. */
  isRedeclared(path: readonly string[], initial: unknown, version: number): boolean {
    if (this.record === null) return false
    // A new revision accepts a changed default, but says nothing about the values of a field that the last release lacks.
    if (this.isRevised && valueAt(this.#running, path) !== undefined) return false
    if (typeOf(valueAt(this.#lastDefaults, path)) !== typeOf(initial)) return true
    // The records of versions have no revision, so any revision may have accepted the change.
    const earlier = valueAt(this.versions.find(entry => entry.version === version)?.fields, path) ?? initial
    return this.#revision === 1 && typeOf(earlier) !== typeOf(initial)
  }

  /** Whether a migration may have moved this value from another field of `stored`, whose default had the type of `initial` too. */
  isRenamed(
    [field = '', ...rest]: readonly string[],
    value: unknown,
    initial: unknown,
    stored: Fields,
  ): boolean {
    const matches = (path: readonly string[]): boolean =>
      typeOf(valueAt(stored, path)) === typeOf(value) &&
      typeOf(valueAt(this.#lastDefaults, path)) === typeOf(initial)
    return (
      !Object.hasOwn(stored, field) && Object.keys(this.#lastDefaults).some(name => matches([name, ...rest]))
    )
  }

  /** Whether a revision has accepted that this field has no fixed value (SC5). */
  acceptsVarying(name: string): boolean {
    return this.isRevised || (this.#revision > 1 && !this.isNew(name))
  }
}

function valueAt(state: unknown, path: readonly string[]): unknown {
  return path.reduce(
    (part, name) => (hasFields(part) && Object.hasOwn(part, name) ? part[name] : undefined),
    state,
  )
}

/**
 * [SC1, SC2] What only a definition with `migrate` needs. Unlike a step, that function does not declare its fields, so it receives
 * all recorded defaults that cannot replace one of its results.
 */
import { synchronous } from '@synod/runtime/protocol'
import type { Actor } from '../actors/definition.ts'
import { type Fields, only, type VersionDefaults, without } from '../actors/earlier-defaults.ts'
import type { Row } from '../actors/row.ts'
import { migrateTarget } from '../actors/steps.ts'
import { headIn } from '../collections/format.ts'
import { propertyUseOf } from '../index-identity/source-digest.ts'
import { copyValue, valuesEqual } from '../values/value.ts'

/** `copy` is a copy of the row's state. `isDeclared` tells whether the initial state has a field. */
export function runMigrate(
  actor: Actor,
  copy: object,
  row: Row,
  isDeclared: (name: string) => boolean,
): object {
  const { fields, retired } = defaultsOf(actor, row)
  const state = callMigrate(actor, withDefaults(copy, row, fields), row)
  // [SC2] Otherwise `{ ...old }` would give the actor a field that was removed before the actor existed.
  const revived = retired.filter(
    name =>
      !Object.hasOwn(row.state as object, name) &&
      !isDeclared(name) &&
      valuesEqual(state?.[name], fields[name]),
  )
  return revived.length === 0 ? state : without(state, revived)
}

function callMigrate({ type, definition: { migrate } }: Actor, state: object, { form = 1 }: Row): Fields {
  // A promise has none of the fields, so the actor would get the initial state.
  return synchronous(migrate?.(state as never, form), 'migrate of ', type) as Fields
}

function defaultsOf(actor: Actor, { form = 1 }: Row): Defaults {
  return defaultsFor(actor.earlierDefaults?.versions(actor) ?? [], form, migrateTarget(actor))
}

interface Defaults {
  readonly fields: Fields
  /** The names of those that the code had stopped showing. */
  readonly retired: readonly string[]
}

export function defaultsFor(versions: readonly VersionDefaults[], stored: number, current: number): Defaults {
  let defaults: Fields = {}
  const shown = new Set<string>()
  const copying: VersionDefaults[] = []
  for (const entry of versions) {
    const { version, fields, excluded, coversEarlier, unmigrated = [], retired = [] } = entry
    if (version !== stored && (version < stored || version >= current)) continue
    const own = version === stored || coversEarlier ? fields : only(fields, unmigrated)
    if (own === fields) defaults = { ...without(defaults, excluded), ...own }
    else copying.push({ ...entry, fields: own })
    for (const name of Object.keys(without(own, retired))) shown.add(name)
  }
  // An eager migration would have stored the default of the first version that has the field.
  let added: Fields = {}
  for (const { fields, retired = [] } of copying.sort((a, b) => b.version - a.version))
    added = { ...fields, ...added, ...without(fields, retired) }
  const fields = { ...added, ...defaults }
  return { fields, retired: Object.keys(fields).filter(name => !shown.has(name)) }
}

/** [SC1] Returns `state` itself if it lacks none of the defaults. A collection has left the state, so it gets none. */
export function withDefaults(state: object, { collections }: Row, defaults: Fields = {}): object {
  const missing = Object.entries(defaults).filter(
    ([name]) => !Object.hasOwn(state, name) && headIn(collections, name) === undefined,
  )
  return missing.length === 0 ? state : { ...(copyValue(Object.fromEntries(missing)) as object), ...state }
}

/**
 * [MG17] Those of `names` whose recorded default replaces the value that `migrate` computes for this row, as in
 * `({ phone, ...rest }) => ({ mobile: phone, ...rest })` after a release that had `mobile` without a migration.
 */
export function replacedByDefaults(actor: Actor, row: Row, names: readonly string[]): string[] {
  const { fields } = defaultsOf(actor, row)
  const own =
    actor.earlierDefaults?.versions(actor).filter(({ version }) => version === (row.form ?? 1)) ?? []
  const supplied = names.filter(
    name => own.some(entry => Object.hasOwn(entry.fields, name)) && !Object.hasOwn(row.state as object, name),
  )
  if (supplied.length === 0) return []
  const resultWith = (defaults: Fields): Fields =>
    callMigrate(actor, withDefaults(copyValue(row.state) as object, row, defaults), row)
  const actual = resultWith(fields)
  try {
    const intended = resultWith(without(fields, supplied))
    return supplied.filter(name => intended[name] !== undefined && !valuesEqual(intended[name], actual[name]))
  } catch {
    // The function needs those defaults, so it has no other result that they could replace.
    return []
  }
}

/** [AP82] What `migrate` would make of an actor that was not stored, had it been. Empty if it rejects that state. */
export function migrateUnstored(
  actor: Actor,
  fields: Fields,
  version: number,
  store: (state: object) => Fields,
): Fields {
  try {
    return store(callMigrate(actor, copyValue(fields) as object, { state: fields, form: version }))
  } catch {
    return {}
  }
}

/**
 * [SC1] The fields that `migrate` can only copy. The default of any other field could replace a migrated value, as in
 * `({ phone, ...rest }) => ({ mobile: phone, ...rest })`.
 */
export function unmigratedFields({ definition: { migrate } }: Actor, names: readonly string[]): string[] {
  const use = migrate && propertyUseOf(migrate)
  return use?.isComplete ? names.filter(name => !use.names.has(name)) : []
}

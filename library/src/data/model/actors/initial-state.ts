/**
 * [AP82] Compares the initial state of a definition with the recorded one. The record of each type is a replicated row, so a
 * replaced disk and a restored backup have it too. Its key belongs to no actor.
 */
import { isDate, type Json } from '@synod/runtime/protocol'
import { uniqueIndexesOf } from '../indexes/markers.ts'
import { asJson } from '../values/tags.ts'
import { copyValue, valuesEqual } from '../values/value.ts'
import type { Actor } from './definition.ts'
import { type Fields, unbound, type VersionDefaults, without } from './earlier-defaults.ts'
import { firstState, isFields, storableState } from './row.ts'
import { fieldsOfSteps, runSteps, stepsBetween, stepsOf } from './steps.ts'

export type InitialState = { readonly fields: Fields; readonly counters: Fields }

export type InitialStateRecord = {
  readonly version: number
  /** Whether a written state may have been left unstored. */
  readonly mayOmit: boolean
  /** Of the process that started last. */
  readonly latest: InitialState
  /** Only 0.8.0 reads these two, for its warnings. */
  readonly revision: number
  readonly accepted: InitialState
  /** [UQ3] Those that every definition of the type has had. */
  readonly uniqueIndexes?: readonly string[]
  /** [SC2] No member has defined the type. */
  readonly isFromClient?: true
}

const prefix = '/~initial-state/'
const maxValueLength = 80

/** A value such as `new Date()` differs from its sample after this time. */
export const sampleDelayMs = 2

/** It blocks, because indexes are defined, and steps run, synchronously. */
export function afterSampleDelay<Value>(evaluate: () => Value): Value {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, sampleDelayMs)
  return evaluate()
}

export function initialStateKey(type: string): string {
  return prefix + type
}

export function withUniqueIndexes(
  { uniqueIndexes: _, ...record }: InitialStateRecord,
  actor: Actor,
  stored: InitialStateRecord | null,
): InitialStateRecord {
  const uniqueIndexes = uniqueIndexesOf(actor).filter(index => wasAlwaysUnique(stored, index))
  return uniqueIndexes.length === 0 ? record : { ...record, uniqueIndexes }
}

/** False if a process has recorded the type without this unique index. That process may still run, or come back in a rollback. */
export function wasAlwaysUnique(stored: InitialStateRecord | null, index: string): boolean {
  return stored === null || stored.uniqueIndexes?.includes(index) === true
}

export function initialStateOf(actor: Actor): InitialState {
  const { state, counters } = firstState(actor)
  const values = Array.from(counters, ([name, { initial }]) => [name, initial])
  return { fields: storableState(actor, state) as Fields, counters: Object.fromEntries(values) }
}

export interface Comparison {
  readonly record: InitialStateRecord
  /** The changed values, if unstored actors may have had the earlier ones. */
  readonly changes: readonly string[]
}

/** The top-level fields that differ between two evaluations of one function. */
export function varyingFields(one: InitialState, other: InitialState): string[] {
  return Object.keys(one.fields).filter(name => !valuesEqual(one.fields[name], other.fields[name]))
}

/** [SC8] The recorded fields that vary too slowly for one start to see it. `varying` has those that this start has seen to vary. */
export function clockFieldsOf(
  versions: readonly VersionDefaults[],
  fields: Fields,
  varying: readonly string[],
): string[] {
  return (versions.at(-1)?.clockFields ?? []).filter(
    name => !varying.includes(name) && Object.hasOwn(fields, name) && !isBlank(fields[name]),
  )
}

/** Whether a value is too plain to come from a clock or a random generator. */
export function isBlank(value: unknown): boolean {
  if (isDate(value)) return value.getTime() === 0
  if (typeof value === 'object' && value !== null) return Object.values(value).every(isBlank)
  return !value || value === true
}

/** `sample`: an earlier evaluation of the same definition. Fields that differ from it are nondeterministic. */
export function compare(
  actor: Actor,
  sample: InitialState,
  stored: InitialStateRecord | null,
  hasOlderData: boolean,
  versions: readonly VersionDefaults[] = [],
): Comparison {
  const { version = 1, alwaysStore = true } = actor.definition
  const latest = initialStateOf(actor)
  const mayOmit = !alwaysStore || (stored?.mayOmit ?? hasOlderData)
  const record = { version, revision: stored?.revision ?? 1, mayOmit, accepted: latest, latest }
  if (stored === null || !stored.mayOmit) return { record, changes: [] }
  const fixed = without(latest.fields, clockFieldsOf(versions, latest.fields, varyingFields(latest, sample)))
  const changesFrom = ({ fields, counters }: InitialState): Map<string, string> =>
    new Map([...differences(fields, fixed), ...differences(counters, latest.counters)])
  const changed = changesFrom(comparable(actor, stored.latest, stored.version, versions))
  for (const path of changesFrom(sample).keys()) changed.delete(path)
  const changes = Array.from(changed, ([path, change]) => `${path} ${change}`)
  return { record: version < stored.version ? stored : record, changes }
}

/** The part of a recorded initial state that the definition should still have. A step may change its fields. */
function comparable(
  actor: Actor,
  state: InitialState,
  version: number,
  versions: readonly VersionDefaults[],
): InitialState {
  const { fields } = state
  const converted = convertUnstored(actor, fields, version)
  return {
    ...state,
    fields: converted ?? without(fields, fieldsOfSteps(stepsBetween(actor, versions, version))),
  }
}

/** [AP82] What the steps would make of an actor that was not stored, had it been. Undefined if there is no step, or if one rejects it. */
function convertUnstored(actor: Actor, fields: Fields, form: number): Fields | undefined {
  if (!stepsOf(actor).some(({ version }) => version > form)) return undefined
  try {
    return runSteps(unbound(actor), copyValue(fields) as object, { state: fields, form }, '') as Fields
  } catch {
    return undefined
  }
}

function show(value: Json): string {
  return JSON.stringify(asJson(value)).slice(0, maxValueLength)
}

/** The path and the change of each field that both have. */
function* differences(before: Fields, after: Fields, parent = ''): Iterable<[string, string]> {
  for (const [name, old] of Object.entries(before)) {
    if (!Object.hasOwn(after, name)) continue
    const value = after[name] as Json
    if (
      hasFields(old) &&
      hasFields(value) &&
      valuesEqual(Object.keys(old).sort(), Object.keys(value).sort())
    ) {
      yield* differences(old as Fields, value as Fields, `${parent}${name}.`)
    } else if (!valuesEqual(old, value)) yield [parent + name, `from ${show(old)} to ${show(value)}`]
  }
}

export function hasFields(value: unknown): value is Fields {
  return isFields(value) && !isDate(value)
}

/**
 * [AP82, SC5] Compares the initial state of a definition with the recorded one. The record of each type is a replicated row, so a
 * replaced disk and a restored backup have it too. Its key belongs to no actor.
 */
import type { Json } from '@synod/runtime/protocol'
import { collectionsOf } from '../collections/fields.ts'
import { propertyUseOf } from '../index-identity/source-digest.ts'
import { uniqueIndexesOf } from '../indexes/markers.ts'
import { asJson } from '../values/tags.ts'
import { copyValue, isDate, valuesEqual } from '../values/value.ts'
import type { Actor } from './definition.ts'
import { defaultsFor, type Fields, only, type VersionDefaults, without } from './earlier-defaults.ts'
import { firstState, isFields, storableState } from './row.ts'

export type InitialState = { readonly fields: Fields; readonly counters: Fields }

type Release = { readonly version: number; readonly revision: number; readonly latest: InitialState }

export type InitialStateRecord = {
  readonly version: number
  readonly revision: number
  /** Whether a written state may have been left unstored. */
  readonly mayOmit: boolean
  /** The first value of each field in this revision. */
  readonly accepted: InitialState
  /** Of the process that started last, to detect a rollback. */
  readonly latest: InitialState
  /** [SC5] After a rollback, the one of the two releases that the other fields do not describe. Both have stored actors. */
  readonly rollback?: Release
  /** [UQ3] Those that every definition of the type has had. */
  readonly uniqueIndexes?: readonly string[]
  /** [SC2] No member has defined the type. */
  readonly isFromClient?: true
}

const prefix = '/~initial-state/'
const maxValueLength = 80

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
  readonly changes: readonly string[]
  /** The paths of new nested fields, which stored actors lack (AP122). */
  readonly added: readonly string[]
  /** [SC5] The changes that need a migration. */
  readonly incompatible: readonly string[]
  /** [SC5] The defaults that a migration would miss, each with its remedy. */
  readonly missing: readonly string[]
}

/** The top-level fields that differ between two evaluations of one function. */
export function varyingFields(one: InitialState, other: InitialState): string[] {
  return Object.keys(one.fields).filter(name => !valuesEqual(one.fields[name], other.fields[name]))
}

/** `sample`: an earlier evaluation of the same definition. Fields that differ from it are nondeterministic. */
export function compare(
  actor: Actor,
  sample: InitialState,
  stored: InitialStateRecord | null,
  hasOlderData: boolean,
  versions: readonly VersionDefaults[] = [],
): Comparison {
  const { version = 1, initialStateRevision: revision = 1, alwaysStore = false } = actor.definition
  const latest = initialStateOf(actor)
  const mayOmit = !alwaysStore || (stored?.mayOmit ?? hasOlderData)
  const record = { version, revision, mayOmit, accepted: latest, latest }
  const fresh = { record, changes: [], added: [], incompatible: [], missing: [] }
  if (stored === null || revision > stored.revision) return fresh
  const before = migrated(actor, stored.accepted, stored.version, latest)
  const inSample = new Set(version < stored.version ? [] : addedFields(before.fields, sample.fields))
  const added = [...addedFields(before.fields, latest.fields)].filter(path => inSample.has(path))
  const isOlder = version < stored.version || revision < stored.revision
  const follows = (release: Release): boolean => version >= release.version && revision === release.revision
  const releases = [stored, stored.rollback ?? []].flat().filter(follows)
  const findAll = (find: (release: Release) => string[]): string[] => [...new Set(releases.flatMap(find))]
  const incompatible = findAll(release => [
    ...incompatibleChanges(actor, release, latest, sample),
    ...replacedFields(actor, release, latest, versions),
  ])
  const missing = findAll(release => missingDefaults(actor, release, latest, versions))
  const withRollback = (next: InitialStateRecord, rollback: Release | undefined): InitialStateRecord =>
    rollback === undefined || follows(rollback) ? next : { ...next, rollback }
  if (!stored.mayOmit && added.length + incompatible.length + missing.length === 0) {
    const { version, revision, latest } = stored
    return {
      ...fresh,
      record: withRollback(record, isOlder ? { version, revision, latest } : stored.rollback),
    }
  }
  const changesFrom = ({ fields, counters }: InitialState): Map<string, string> =>
    new Map([...differences(fields, latest.fields), ...differences(counters, latest.counters)])
  const changed = new Map([
    ...changesFrom(migrated(actor, stored.latest, stored.version, latest)),
    ...changesFrom(before),
  ])
  for (const path of changesFrom(sample).keys()) changed.delete(path)
  const changes = Array.from(stored.mayOmit ? changed : [], ([path, change]) => `${path} ${change}`)
  const findings = { changes, added, incompatible, missing }
  // The record stays as it is, so that each start finds the same changes.
  if (incompatible.length + missing.length > 0) return { record: { ...stored, mayOmit }, ...findings }
  if (isOlder) return { record: { ...stored, rollback: { version, revision, latest } }, ...findings }
  const accepted = {
    fields: { ...latest.fields, ...before.fields },
    counters: { ...latest.counters, ...before.counters },
  }
  return { record: withRollback({ ...record, accepted }, stored.rollback), ...findings }
}

/** Lists the changes to the initial state that would alter stored actors without a migration [SC5]. */
function incompatibleChanges(
  actor: Actor,
  stored: Release,
  latest: InitialState,
  sample: InitialState,
): string[] {
  const [before, again] = [0, 1].map(() => tryMigrate(actor, stored.latest, stored.version))
  if (before === undefined || again === undefined) return []
  const namesIn = ({ fields, counters }: InitialState): string[] => Object.keys({ ...fields, ...counters })
  const [known, current] = [namesIn(before), [...namesIn(latest), ...collectionsOf(actor)]]
  const removed = known.filter(name => !current.includes(name))
  const added = namesIn(latest).filter(name => !known.includes(name))
  // A migration may copy an old field along with the others, so only a definition without one is suspect.
  const { version = 1, migrate } = actor.definition
  const isRenamed = removed.length > 0 && added.length > 0 && (version === stored.version || !migrate)
  return [
    ...typeChanges(before.fields, latest.fields),
    ...(isRenamed ? [`${removed.join(', ')} removed and ${added.join(', ')} added, as in a rename`] : []),
    ...varyingFields(latest, sample)
      .filter(name => added.includes(name))
      .map(name => `${name} has a random default, so a stored actor gets another value on each read`),
    ...varyingFields(before, again).map(
      name => `migrate gives ${name} a random value, so a stored actor gets another one on each read`,
    ),
  ]
}

/** [SC5] The defaults that `migrate`, or that of a later version, cannot receive. */
function missingDefaults(
  actor: Actor,
  stored: Release,
  latest: InitialState,
  versions: readonly VersionDefaults[],
): string[] {
  const { version = 1, migrate } = actor.definition
  if (migrate === undefined) return []
  const previous = versions.find(entry => entry.version === stored.version)
  const unrecorded = Object.entries(previous && stored.version < version ? stored.latest.fields : {}).filter(
    ([name]) => !Object.hasOwn(previous?.fields ?? {}, name) && !previous?.excluded.includes(name),
  )
  // The warning about a dropped field may have been dismissed while no migration needed it.
  const droppedEarlier = versions
    .filter(entry => entry.version >= stored.version && entry.version < version)
    .flatMap(({ version: earlier, fields, dropped = [] }) =>
      Object.entries(without(only(fields, dropped), unmigratedFields(actor, dropped))).map(
        ([name, value]) =>
          `migrate of version ${earlier} did not return ${name}, so give it the default ${show(value)} for earlier states`,
      ),
    )
  return [
    ...unrecorded.map(
      ([name, value]) =>
        `Synod 0.5.0 did not record whether the default ${show(value)} of ${name} was random, so give that parameter of migrate a default`,
    ),
    ...droppedEarlier,
    ...droppedFields(actor, without(latest.fields, Object.keys(stored.latest.fields)), versions).map(
      name => `migrate does not return ${name} for every state, so add it to the result`,
    ),
  ]
}

/** The `fields` that `migrate` omits from the defaults of an earlier version, even if it receives them (SC1). */
export function droppedFields(actor: Actor, fields: Fields, versions: readonly VersionDefaults[]): string[] {
  const { version: current = 1, migrate } = actor.definition
  const names = Object.keys(fields)
  if (migrate === undefined || names.length === 0) return []
  const supplied = only(fields, unmigratedFields(actor, names))
  const earlier = new Set([...versions.map(({ version }) => version), current - 1])
  const results = [...earlier]
    .filter(version => version > 0 && version < current)
    .map(version => {
      const defaults = defaultsFor(versions, version, current).fields
      try {
        return Object.keys(migrate(copyValue({ ...supplied, ...defaults }) as never, version))
      } catch {
        // It need not accept a state that was never stored. Only its source then shows which new fields it returns.
        const use = propertyUseOf(migrate)
        return [...Object.keys({ ...defaults, ...(!use.listsFields && supplied) }), ...use.names]
      }
    })
  return names.filter(name => results.some(returned => !returned.includes(name)))
}

/** [SC5] The fields of a release that was rolled back or reported, whose defaults can replace the values that `migrate` computes. */
function replacedFields(
  actor: Actor,
  stored: Release,
  latest: InitialState,
  versions: readonly VersionDefaults[],
): string[] {
  const { version = 1, migrate } = actor.definition
  if (migrate === undefined || version === stored.version) return []
  const recorded = only(defaultsFor(versions, stored.version, version).fields, Object.keys(latest.fields))
  const leftOver = without(recorded, Object.keys(stored.latest.fields))
  if (Object.keys(leftOver).length === 0) return []
  const written = otherValue(stored.latest.fields) as Fields
  const [intended, actual] = [written, { ...leftOver, ...written }].map(
    fields => tryMigrate(actor, { ...stored.latest, fields }, stored.version)?.fields,
  )
  const isKept = (name: string): boolean =>
    actual !== undefined &&
    valuesEqual({ ...latest.fields, ...actual }[name], { ...latest.fields, ...(intended ?? actual) }[name])
  return Object.entries(leftOver)
    .filter(([name]) => !isKept(name))
    .map(
      ([name, value]) =>
        `an earlier release added ${name}, so migrate receives ${show(value)} for it, which can replace the converted value: set ${name} after any spread, and do not rely on its absence`,
    )
}

/** The old and the new field of a rename usually have the same default, which would hide that one replaces the other. */
function otherValue(value: unknown): unknown {
  if (hasFields(value))
    return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, otherValue(field)]))
  if (isDate(value)) return new Date(value.getTime() + 1)
  if (Array.isArray(value)) return [...value, value[0] ?? '1']
  if (typeof value === 'boolean') return !value
  if (typeof value === 'bigint') return value + 1n
  return typeof value === 'number' ? value + 1 : `${value ?? ''}1`
}

/**
 * [SC1] The fields that `migrate` can only copy. The default of any other field could replace a migrated value, as in
 * `({ phone, ...rest }) => ({ mobile: phone, ...rest })`.
 */
export function unmigratedFields({ definition: { migrate } }: Actor, names: readonly string[]): string[] {
  const use = migrate && propertyUseOf(migrate)
  return use?.isComplete ? names.filter(name => !use.names.has(name)) : []
}

function show(value: Json): string {
  return JSON.stringify(asJson(value)).slice(0, maxValueLength)
}

/** A default of null says nothing about the type of its field. */
function* typeChanges(before: Fields, after: Fields, parent = ''): Iterable<string> {
  for (const [name, old] of Object.entries(before)) {
    const value = Object.hasOwn(after, name) ? after[name] : null
    if (old === null || value === null) continue
    if (hasFields(old) && hasFields(value)) yield* typeChanges(old, value, `${parent}${name}.`)
    else if (typeOf(old) !== typeOf(value))
      yield `${parent}${name} was ${typeOf(old)}, and is now ${typeOf(value)}`
  }
}

function typeOf(value: unknown): string {
  if (Array.isArray(value)) return 'an array'
  if (isDate(value)) return 'a Date'
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`
}

/** What an actor in this state would be now, had it been stored. */
function migrated(actor: Actor, state: InitialState, from: number, latest: InitialState): InitialState {
  const result = tryMigrate(actor, state, from)
  if (result !== undefined) return result
  // Without a result, fields with the same name are compared. A nested field counts as added if `migrate` names its path.
  const { names } = propertyUseOf(actor.definition.migrate as () => unknown)
  const withNamed = (before: Fields, after: Fields, isNested: boolean): Fields => {
    const fields = Object.entries(before).map(([name, old]) => {
      const value = after[name]
      return [name, names.has(name) && hasFields(old) && hasFields(value) ? withNamed(old, value, true) : old]
    })
    return { ...(isNested && only(after, [...names])), ...Object.fromEntries(fields) }
  }
  return { ...state, fields: withNamed(state.fields, latest.fields, false) }
}

/** Undefined if `migrate` throws, because it need not accept a state that was never stored. */
function tryMigrate(actor: Actor, state: InitialState, from: number): InitialState | undefined {
  const { version = 1, migrate } = actor.definition
  if (from >= version || migrate === undefined) return state
  try {
    return {
      ...state,
      fields: storableState(actor, migrate(copyValue(state.fields) as never, from)) as Fields,
    }
  } catch {
    return undefined
  }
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

function hasFields(value: unknown): value is Fields {
  return isFields(value) && !isDate(value)
}

/** Omits top-level fields, which an actor gains when it is read (AP36). */
function* addedFields(before: Fields, after: Fields, parent = ''): Iterable<string> {
  for (const [name, value] of Object.entries(after)) {
    const old = Object.hasOwn(before, name) ? before[name] : undefined
    if (old === undefined && parent !== '') yield parent + name
    if (hasFields(old) && hasFields(value)) yield* addedFields(old, value, `${parent}${name}.`)
  }
}

/**
 * [AP82] Detects a changed initial state. The record of each type is a replicated row, so a replaced disk and a restored
 * backup have it too. Its key belongs to no actor, and earlier releases ignore it.
 */
import type { Json } from '@synod/runtime/protocol'
import { type Attempt, untilCommitted } from '../../client/optimistic-retry.ts'
import type { Actor } from '../model/actors/definition.ts'
import { keyspace } from '../model/actors/keys.ts'
import { firstState, isFields, storableState } from '../model/actors/row.ts'
import type { Caller } from '../model/environment.ts'
import { uniqueIndexesOf } from '../model/indexes/markers.ts'
import { asJson, decodeRecord, encodeRecord } from '../model/values/tags.ts'
import { copyValue, isDate, valuesEqual } from '../model/values/value.ts'
import type { Store } from '../store/store.ts'

type Fields = Readonly<Record<string, Json>>
type InitialState = { readonly fields: Fields; readonly counters: Fields }

export type InitialStateRecord = {
  readonly version: number
  readonly revision: number
  /** Whether a written state may have been left unstored. */
  readonly mayOmit: boolean
  /** The first value of each field in this revision. */
  readonly accepted: InitialState
  /** Of the process that started last, to detect a rollback. */
  readonly latest: InitialState
  /** [UQ3] Those that every definition of the type has had. */
  readonly uniqueIndexes?: readonly string[]
}

const prefix = '/~initial-state/'
const maxReportedFields = 10
const maxValueLength = 80

export function initialStateKey(type: string): string {
  return prefix + type
}

/** Updates the records, and reports each type whose initial state has changed. */
export async function checkInitialStates(
  store: Store,
  actors: readonly Actor[],
  caller: Caller,
  report: (message: string) => void,
): Promise<void> {
  const samples = actors.map(actor => ({ actor, sample: initialStateOf(actor) }))
  const hasRows = async (start: string): Promise<boolean> =>
    (await store.scan(start, undefined, caller, 1)).entries.length > 0
  const hasOlderData = (await hasRows('')) && !(await hasRows(prefix))
  // A field that holds the current time must differ from its sample.
  await store.environment.sleep(2)
  const check = async (actor: Actor, sample: InitialState): Promise<Attempt<undefined>> => {
    const row = { keyspace, key: initialStateKey(actor.type) }
    const [{ value = null, version = 0 } = {}] = await store.read([row], caller)
    const stored = decodeRecord<InitialStateRecord | null>(value)
    const { record: compared, changes, added } = compare(actor, sample, stored, hasOlderData)
    const record = withUniqueIndexes(compared, actor, stored)
    if (added.length > 0) report(nestedFieldWarning(actor, added, record))
    if (changes.length > 0) report(warningFor(actor, changes, record))
    const operations = valuesEqual(record, stored)
      ? []
      : [{ op: 'put' as const, ...row, value: encodeRecord(record), version }]
    return { result: undefined, operations }
  }
  await Promise.all(
    samples.map(({ actor, sample }) => untilCommitted(() => check(actor, sample), store.committer(caller))),
  )
}

function withUniqueIndexes(
  { uniqueIndexes: _, ...record }: InitialStateRecord,
  actor: Actor,
  stored: InitialStateRecord | null,
): InitialStateRecord {
  const uniqueIndexes = uniqueIndexesOf(actor).filter(index => wasAlwaysUnique(stored, index))
  return uniqueIndexes.length === 0 ? record : { ...record, uniqueIndexes }
}

/** False if a member has defined the type without this unique index. That member may still run, or come back in a rollback. */
export function wasAlwaysUnique(stored: InitialStateRecord | null, index: string): boolean {
  return stored === null || stored.uniqueIndexes?.includes(index) === true
}

export function initialStateOf(actor: Actor): InitialState {
  const { state, counters } = firstState(actor)
  const values = Array.from(counters, ([name, { initial }]) => [name, initial])
  return { fields: storableState(actor, state) as Fields, counters: Object.fromEntries(values) }
}

interface Comparison {
  readonly record: InitialStateRecord
  readonly changes: readonly string[]
  /** The paths of new nested fields, which stored actors lack (AP122). */
  readonly added: readonly string[]
}

/** `sample`: an earlier evaluation of the same definition. Fields that differ from it are nondeterministic. */
export function compare(
  actor: Actor,
  sample: InitialState,
  stored: InitialStateRecord | null,
  hasOlderData: boolean,
): Comparison {
  const { version = 1, initialStateRevision: revision = 1, alwaysStore = false } = actor.definition
  const latest = initialStateOf(actor)
  const mayOmit = !alwaysStore || (stored?.mayOmit ?? hasOlderData)
  const fresh = { record: { version, revision, mayOmit, accepted: latest, latest }, changes: [], added: [] }
  if (stored === null || revision > stored.revision) return fresh
  const before = migrated(actor, stored.accepted, stored.version)
  const inSample = new Set(version < stored.version ? [] : addedFields(before.fields, sample.fields))
  const added = [...addedFields(before.fields, latest.fields)].filter(path => inSample.has(path))
  if (!stored.mayOmit && added.length === 0) return fresh
  const changesFrom = ({ fields, counters }: InitialState): Map<string, string> =>
    new Map([...differences(fields, latest.fields), ...differences(counters, latest.counters)])
  const changed = new Map([
    ...changesFrom(migrated(actor, stored.latest, stored.version)),
    ...changesFrom(before),
  ])
  for (const path of changesFrom(sample).keys()) changed.delete(path)
  const changes = Array.from(stored.mayOmit ? changed : [], ([path, change]) => `${path} ${change}`)
  if (version < stored.version || revision < stored.revision) return { record: stored, changes, added }
  const accepted = {
    fields: { ...latest.fields, ...before.fields },
    counters: { ...latest.counters, ...before.counters },
  }
  return { record: { version, revision, mayOmit, accepted, latest }, changes, added }
}

/** What an actor in this state would be now, had it been stored. */
function migrated(actor: Actor, state: InitialState, from: number): InitialState {
  const { version = 1, migrate } = actor.definition
  if (from >= version || migrate === undefined) return state
  try {
    return {
      ...state,
      fields: storableState(actor, migrate(copyValue(state.fields) as never, from)) as Fields,
    }
  } catch {
    // `migrate` need not accept a state that was never stored. Fields with the same name are compared instead.
    return state
  }
}

/** The path and the change of each field that both have. */
function* differences(before: Fields, after: Fields, parent = ''): Iterable<[string, string]> {
  const show = (value: Json): string => JSON.stringify(asJson(value)).slice(0, maxValueLength)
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

function nestedFieldWarning(
  { type }: Actor,
  paths: readonly string[],
  { version, revision }: InitialStateRecord,
): string {
  return (
    `the initial state of actor type ${type} has new nested fields, which are undefined in stored actors: ${paths.slice(0, maxReportedFields).join(', ')}. ` +
    `Set version: ${version + 1}, and add them in migrate. If they are optional, set initialStateRevision: ${revision + 1}.`
  )
}

function warningFor({ type }: Actor, changes: readonly string[], { revision }: InitialStateRecord): string {
  return (
    `the initial state of actor type ${type} changed: ${changes.slice(0, maxReportedFields).join(', ')}. ` +
    'Actors whose state equalled the old initial state were not stored, and now have the new values. To keep their ' +
    'values, restore the old initial state, and set the new values in a method. To accept the change, set ' +
    `initialStateRevision: ${revision + 1} in the definition. alwaysStore: true protects later writes.`
  )
}

/**
 * [AP82] Detects a changed initial state. The record of each type is a replicated row, so a replaced disk and a restored
 * backup have it too. Its key belongs to no actor, and earlier releases ignore it.
 */
import { type Json, sameJson } from '@synod/runtime/protocol'
import { type Attempt, untilCommitted } from '../../client/optimistic-retry.ts'
import type { Actor } from '../model/actors/definition.ts'
import { keyspace } from '../model/actors/keys.ts'
import { firstState, isFields, jsonOf } from '../model/actors/row.ts'
import type { Caller } from '../model/environment.ts'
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
    const { record, changes } = compare(actor, sample, value as InitialStateRecord | null, hasOlderData)
    if (changes.length > 0) report(warningFor(actor, changes, record))
    const operations = sameJson(record, value) ? [] : [{ op: 'put' as const, ...row, value: record, version }]
    return { result: undefined, operations }
  }
  await Promise.all(
    samples.map(({ actor, sample }) => untilCommitted(() => check(actor, sample), store.committer(caller))),
  )
}

export function initialStateOf(actor: Actor): InitialState {
  const { state, counters } = firstState(actor)
  const values = Array.from(counters, ([name, { initial }]) => [name, initial])
  return { fields: jsonOf(actor, state) as Fields, counters: Object.fromEntries(values) }
}

/** `sample`: an earlier evaluation of the same definition. Fields that differ from it are nondeterministic. */
export function compare(
  actor: Actor,
  sample: InitialState,
  stored: InitialStateRecord | null,
  hasOlderData: boolean,
): { readonly record: InitialStateRecord; readonly changes: readonly string[] } {
  const { version = 1, initialStateRevision: revision = 1, alwaysStore = false } = actor.definition
  const latest = initialStateOf(actor)
  const mayOmit = !alwaysStore || (stored?.mayOmit ?? hasOlderData)
  if (stored === null || !stored.mayOmit || revision > stored.revision) {
    return { record: { version, revision, mayOmit, accepted: latest, latest }, changes: [] }
  }
  const changesFrom = ({ fields, counters }: InitialState): Map<string, string> =>
    new Map([...differences(fields, latest.fields), ...differences(counters, latest.counters)])
  const before = migrated(actor, stored.accepted, stored.version)
  const changed = new Map([
    ...changesFrom(migrated(actor, stored.latest, stored.version)),
    ...changesFrom(before),
  ])
  for (const path of changesFrom(sample).keys()) changed.delete(path)
  const changes = Array.from(changed, ([path, change]) => `${path} ${change}`)
  if (version < stored.version || revision < stored.revision) return { record: stored, changes }
  const accepted = {
    fields: { ...latest.fields, ...before.fields },
    counters: { ...latest.counters, ...before.counters },
  }
  return { record: { version, revision, mayOmit, accepted, latest }, changes }
}

/** What an actor in this state would be now, had it been stored. */
function migrated(actor: Actor, state: InitialState, from: number): InitialState {
  const { version = 1, migrate } = actor.definition
  if (from >= version || migrate === undefined) return state
  try {
    return {
      ...state,
      fields: jsonOf(actor, migrate(structuredClone(state.fields) as never, from)) as Fields,
    }
  } catch {
    // `migrate` need not accept a state that was never stored. Fields with the same name are compared instead.
    return state
  }
}

/** The path and the change of each field that both have. */
function* differences(before: Fields, after: Fields, parent = ''): Iterable<[string, string]> {
  const show = (value: Json): string => JSON.stringify(value).slice(0, maxValueLength)
  for (const [name, old] of Object.entries(before)) {
    if (!Object.hasOwn(after, name)) continue
    const value = after[name] as Json
    if (isFields(old) && isFields(value) && sameJson(Object.keys(old).sort(), Object.keys(value).sort())) {
      yield* differences(old as Fields, value as Fields, `${parent}${name}.`)
    } else if (!sameJson(old, value)) yield [parent + name, `from ${show(old)} to ${show(value)}`]
  }
}

function warningFor({ type }: Actor, changes: readonly string[], { revision }: InitialStateRecord): string {
  return (
    `the initial state of actor type ${type} changed: ${changes.slice(0, maxReportedFields).join(', ')}. ` +
    'Actors whose state equalled the old initial state were not stored, and now have the new values. To keep their ' +
    'values, restore the old initial state, and set the new values in a method. To accept the change, set ' +
    `initialStateRevision: ${revision + 1} in the definition. alwaysStore: true protects later writes.`
  )
}

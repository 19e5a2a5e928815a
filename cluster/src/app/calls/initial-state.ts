/** [AP82, SC1] Records the initial state and the defaults of each type at startup, and reports the changes that harm stored data. */
import type { Operation } from '@synod/actors'
import { type Attempt, type Found, untilCommitted } from '../../client/optimistic-retry.ts'
import type { Actor } from '../model/actors/definition.ts'
import {
  compare,
  type InitialState,
  type InitialStateRecord,
  initialStateKey,
  initialStateOf,
  warningsFor,
  withUniqueIndexes,
} from '../model/actors/initial-state.ts'
import type { Caller } from '../model/environment.ts'
import { decodeRecord, encodeRecord } from '../model/values/tags.ts'
import { valuesEqual } from '../model/values/value.ts'
import type { Store } from '../store/store.ts'
import { recordedVersions, recordRows, type VersionRecord, withDefinition } from './version-record.ts'

/** A field that holds the current time must differ from its sample. */
const sampleDelayMs = 2

export async function checkInitialStates(
  store: Store,
  actors: readonly Actor[],
  caller: Caller,
  report: (message: string) => void,
): Promise<void> {
  const samples = actors.map(actor => ({ actor, sample: initialStateOf(actor) }))
  const hasRows = async (start: string): Promise<boolean> =>
    (await store.scan(start, undefined, caller, 1)).entries.length > 0
  const hasOlderData = (await hasRows('')) && !(await hasRows(initialStateKey('')))
  await store.environment.sleep(sampleDelayMs)
  const check = async (actor: Actor, sample: InitialState): Promise<Attempt<undefined>> => {
    const rows = recordRows(actor.type)
    const found = (await store.read(rows, caller)) as readonly [Found, Found]
    const [initialState, versions] = found
    const stored = decodeRecord<InitialStateRecord | null>(initialState.value)
    const known = recordedVersions(initialState.value, versions.value, actor)
    const comparison = compare(actor, sample, stored, hasOlderData, known)
    for (const warning of warningsFor(actor, comparison)) report(warning)
    const records: readonly [InitialStateRecord, VersionRecord] = [
      withUniqueIndexes(comparison.record, actor, stored),
      { versions: withDefinition(known, actor, initialStateOf(actor), sample) },
    ]
    // [SC4] One commit replaces both rows, because the first one may have the only record of the previous version.
    const operations = rows.flatMap((row, at): Operation[] => {
      const [{ value, version }, record] = [found[at] as Found, records[at] as VersionRecord]
      return valuesEqual(record, decodeRecord(value))
        ? []
        : [{ op: 'put', ...row, value: encodeRecord(record), version }]
    })
    return { result: undefined, operations }
  }
  await Promise.all(
    samples.map(({ actor, sample }) => untilCommitted(() => check(actor, sample), store.committer(caller))),
  )
}

/** The warnings that a member would log if it started with this definition. It records nothing. */
export async function previewWarnings(store: Store, actor: Actor, caller: Caller): Promise<string[]> {
  const sample = initialStateOf(actor)
  const [initialState, versions] = (await store.readRows(recordRows(actor.type), caller)) as readonly [
    Found,
    Found,
  ]
  await store.environment.sleep(sampleDelayMs)
  const stored = decodeRecord<InitialStateRecord | null>(initialState.value)
  const known = recordedVersions(initialState.value, versions.value, actor)
  return warningsFor(actor, compare(actor, sample, stored, false, known))
}

/** [SC1 to SC4] The replicated record of each version's defaults. Its key belongs to no actor. */

import type { Json } from '@synod/runtime/protocol'
import type { OnKey } from '../../client/optimistic-retry.ts'
import type { Actor } from '../model/actors/definition.ts'
import { only, type VersionDefaults, without } from '../model/actors/earlier-defaults.ts'
import {
  clockFieldsOf,
  type InitialState,
  type InitialStateRecord,
  initialStateKey,
  initialStateOf,
  varyingFields,
} from '../model/actors/initial-state.ts'
import { keyspace } from '../model/actors/keys.ts'
import { firstState } from '../model/actors/row.ts'
import { recordOfSteps } from '../model/actors/steps.ts'
import { collectionsOf } from '../model/collections/fields.ts'
import type { Caller } from '../model/environment.ts'
import { decodeRecord } from '../model/values/tags.ts'
import { valuesEqual } from '../model/values/value.ts'
import type { Store } from '../store/store.ts'
import { completeVersions } from '../upgrade/recorded-defaults.ts'

/** `unchanged` names the fields that are omitted because the previous entry has the same defaults, which can be large. */
export type VersionRecord = {
  readonly versions: readonly (VersionDefaults & { readonly unchanged?: readonly string[] })[]
}

export const versionRecordPrefix = '/~versions/'

/** The rows whose values `recordedVersions` needs. */
export function recordRows(type: string): readonly [initialState: OnKey, versions: OnKey] {
  return [
    { keyspace, key: initialStateKey(type) },
    { keyspace, key: versionRecordPrefix + type },
  ]
}

/** In the order of their last starts. `actor` is the reader's own definition. */
export function recordedVersions(
  initialState: Json,
  versionRecord: Json,
  actor?: Actor,
): readonly VersionDefaults[] {
  return completeVersions(
    versionsIn(decodeRecord<VersionRecord | null>(versionRecord)),
    decodeRecord<InitialStateRecord | null>(initialState),
    actor && initialStateOf(actor).fields,
  )
}

function versionsIn(record: VersionRecord | null): VersionDefaults[] {
  const versions: VersionDefaults[] = []
  for (const { unchanged = [], ...entry } of record?.versions ?? [])
    versions.push({
      ...entry,
      fields: { ...only(versions.at(-1)?.fields ?? {}, unchanged), ...entry.fields },
    })
  return versions
}

export function versionRecordOf(versions: readonly VersionDefaults[]): VersionRecord {
  return {
    versions: versions.map(({ fields, ...entry }, at) => {
      const previous = versions[at - 1]?.fields ?? {}
      const unchanged = Object.keys(fields).filter(name => valuesEqual(fields[name], previous[name]))
      return { ...entry, fields: without(fields, unchanged), unchanged: unchanged.sort() }
    }),
  }
}

/** The versions once this definition has started. `sample` is an earlier evaluation of `latest`. */
export function withDefinition(
  versions: readonly VersionDefaults[],
  actor: Actor,
  latest: InitialState,
  sample: InitialState,
): readonly VersionDefaults[] {
  const { version = 1 } = actor.definition
  const known = versions.find(entry => entry.version === version)
  const varying = varyingFields(latest, sample)
  const clockFields = clockFieldsOf(versions, latest.fields, varying)
  const own = [...varying, ...clockFields, ...Object.keys(latest.counters), ...collectionsOf(actor)]
  // [SC2] A field stays when a definition lacks it, because that may be the previous release during a deployment.
  const earlier = known?.excluded.filter(name => !Object.hasOwn(latest.fields, name)) ?? []
  const excluded = [...new Set([...own, ...earlier])].sort()
  const fields = without({ ...known?.fields, ...latest.fields }, excluded)
  const retired = Object.keys(without(fields, Object.keys(latest.fields))).sort()
  const optional = Object.entries(firstState(actor).state).flatMap(([name, value]) =>
    value === undefined ? [name] : [],
  )
  const entry = {
    ...known,
    version,
    fields,
    excluded,
    coversEarlier: true,
    clockFields,
    retired,
    ...((optional.length > 0 || known?.optional) && { optional }),
    ...recordOfSteps(actor, known),
  }
  return [...versions.filter(other => other !== known), entry]
}

/** [SC3] Returns a promise if the states of this definition cannot be migrated yet. */
export function loadDefaults(
  store: Pick<Store, 'readRows'>,
  actor: Actor,
  caller: Caller,
): Promise<void> | undefined {
  const { earlierDefaults } = actor
  if (earlierDefaults === undefined || earlierDefaults.isLoaded) return undefined
  return readRecord(store, actor, caller).then(versions => earlierDefaults.load(versions))
}

/**
 * [FI7] Returns a promise if rows have a newer version than this definition. An earlier read does not suffice, because a release
 * that was rolled back can return with other steps.
 */
export function loadNewerVersions(
  store: Pick<Store, 'readRows'>,
  actor: Actor,
  stored: Iterable<number>,
  caller: Caller,
  mayBeStale = false,
): Promise<void> | undefined {
  const { earlierDefaults, definition } = actor
  if (earlierDefaults === undefined) return undefined
  const isKnown = (version: number): boolean =>
    mayBeStale && earlierDefaults.latest.some(one => one.version === version)
  for (const version of stored) {
    if (version <= (definition.version ?? 1) || isKnown(version)) continue
    return readRecord(store, actor, caller).then(versions => {
      earlierDefaults.latest = versions
    })
  }
  return undefined
}

async function readRecord(
  store: Pick<Store, 'readRows'>,
  actor: Actor,
  caller: Caller,
): Promise<readonly VersionDefaults[]> {
  const [initialState, versions] = await store.readRows(recordRows(actor.type), caller)
  return recordedVersions(initialState?.value ?? null, versions?.value ?? null, actor)
}

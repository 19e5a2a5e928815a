/** [SC1 to SC5, SC9] The replicated record of each version's fields, defaults and steps. Its key belongs to no actor. */

import type { Found, OnKey } from '@synod/cluster/client/optimistic-retry.ts'
import type { Json } from '@synod/runtime/protocol'
import { completeVersions } from '../../upgrade/recorded-defaults.ts'
import { collectionsOf } from '../collections/model/fields.ts'
import type { Actor } from '../model/actors/definition.ts'
import { only, type VersionDefaults, without } from '../model/actors/earlier-defaults.ts'
import {
  clockFieldsOf,
  type InitialStateRecord,
  initialStateKey,
  initialStateOf,
} from '../model/actors/initial-state.ts'
import { keyspace } from '../model/actors/keys.ts'
import { type History, isRecorded } from '../model/actors/misfits.ts'
import { loadVersions, recordedDefaults } from '../model/actors/recorded-defaults.ts'
import { type Declared, digestOf, mergeShapes, storedShapes } from '../model/actors/shapes.ts'
import { recordOfSteps } from '../model/actors/steps.ts'
import type { Caller } from '../model/environment.ts'
import type { StoredConstraint } from '../model/indexes/constraints.ts'
import { decodeRecord } from '../model/values/tags.ts'
import { valuesEqual } from '../model/values/value.ts'
import type { Store } from '../store/store.ts'

/** `unchanged` names the fields that are omitted because the previous entry has the same defaults, which can be large. */
export type VersionRecord = {
  readonly versions: readonly (VersionDefaults & { readonly unchanged?: readonly string[] })[]
}

export const versionRecordPrefix = '/~versions/'
/** Of one version. An older definition is compared with the record like a new one. */
const maxDigests = 200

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

/** The versions once this definition has started. With `isEmpty`, no row has the fields of the earlier definitions. */
export function withDefinition(
  versions: readonly VersionDefaults[],
  actor: Actor,
  declared: Declared,
  isEmpty = false,
): readonly VersionDefaults[] {
  const { version = 1, removed, alwaysStore = true } = actor.definition
  const { initial, varying, shapes } = declared
  const known = versions.find(entry => entry.version === version)
  const inherits = !isEmpty || isRecorded(actor, declared, versions)
  const base = inherits ? known : undefined
  // [SC9] An empty type keeps the defaults of its unchanged fields, because older code may still write rows that lack them.
  const stored = storedShapes(actor, versions) ?? {}
  const changed = inherits ? [] : Object.keys(stored).filter(name => !valuesEqual(stored[name], shapes[name]))
  const retained = without(recordedDefaults(actor, versions, initial.fields), changed)
  const clockFields = clockFieldsOf(versions, initial.fields, varying)
  const unfixed = [...varying, ...clockFields].filter(name => !Object.hasOwn(retained, name))
  // [SC2] A field stays when a definition lacks it, because that may be the previous release during a deployment.
  const earlier = base?.excluded.filter(name => !Object.hasOwn(initial.fields, name)) ?? []
  const excluded = [
    ...new Set([...unfixed, ...Object.keys(initial.counters), ...collectionsOf(actor), ...earlier]),
  ].sort()
  const fields = without({ ...base?.fields, ...initial.fields, ...retained }, excluded)
  const retired = Object.keys(without(fields, Object.keys(initial.fields))).sort()
  const optional = Object.keys(shapes).filter(name => shapes[name] === 'undefined')
  const digest = digestOf(shapes, removed)
  const clientFields = versions.at(-1)?.clientFields?.filter(name => !Object.hasOwn(shapes, name))
  const recordedCounters = inherits ? versions.at(-1)?.counters : undefined
  // Without `alwaysStore`, a new actor can lack a counter too, and must get the current default.
  const counters = { ...recordedCounters, ...initial.counters, ...(alwaysStore && recordedCounters) }
  const {
    unmigrated: _,
    counters: _counters,
    partialDigest,
    digests = [],
    ...others
  }: Partial<VersionDefaults> = known ?? {}
  // The full digest replaces a partial one of the same definition.
  const isCompleted = !digests.includes(digest) && isRecorded(actor, declared, versions)
  const entry = {
    ...others,
    version,
    fields,
    ...(Object.keys(counters).length > 0 && { counters }),
    excluded,
    coversEarlier: true,
    clockFields,
    retired,
    ...((optional.length > 0 || known?.optional) && { optional }),
    ...(clientFields && { clientFields }),
    ...recordOfSteps(actor, known),
    shapes: mergeShapes(inherits ? stored : {}, shapes),
    digests: digests.includes(digest) ? digests : [...digests, digest].slice(-maxDigests),
    ...(partialDigest !== undefined && !isCompleted && { partialDigest }),
  }
  return [...versions.filter(other => other !== known), entry]
}

/** [SC3, SC11] Returns a promise if this definition cannot read stored states yet. */
export function loadDefaults(
  store: Pick<Store, 'readRows'>,
  actor: Actor,
  caller: Caller,
): Promise<void> | undefined {
  const { earlierDefaults } = actor
  if (earlierDefaults === undefined || earlierDefaults.isLoaded) return undefined
  return (
    earlierDefaults.check?.(caller) ??
    readRecord(store, actor, caller).then(versions => loadVersions(actor, versions))
  )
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

export function historyOf(
  actor: Actor,
  [initialState, versions]: readonly Found[],
  constraints: readonly StoredConstraint[],
): History {
  return {
    versions: recordedVersions(initialState?.value ?? null, versions?.value ?? null, actor),
    revision: decodeRecord<InitialStateRecord | null>(initialState?.value ?? null)?.revision ?? 1,
    constraints: constraints.filter(({ type }) => type === actor.type),
  }
}

async function readRecord(
  store: Pick<Store, 'readRows'>,
  actor: Actor,
  caller: Caller,
): Promise<readonly VersionDefaults[]> {
  return historyOf(actor, await store.readRows(recordRows(actor.type), caller), []).versions
}

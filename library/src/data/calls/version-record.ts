/** [SC1 to SC5, SC9] The replicated record of each version's fields, defaults and steps. Its key belongs to no actor. */

import type { Found, OnKey } from '@synod/cluster/client/optimistic-retry.ts'
import type { Json } from '@synod/runtime/protocol'
import { completeVersions } from '../../upgrade/recorded-defaults.ts'
import type { Actor } from '../model/actors/definition.ts'
import { only, type VersionDefaults, without } from '../model/actors/earlier-defaults.ts'
import { type InitialStateRecord, initialStateKey, initialStateOf } from '../model/actors/initial-state.ts'
import { keyspace } from '../model/actors/keys.ts'
import { loadVersions } from '../model/actors/recorded-defaults.ts'
import type { TypeRecord } from '../model/actors/row-check.ts'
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

/** [SC2] Whether a member has defined the type, so that a client only adds to its record. */
export function isDefinedByMember([initialState]: readonly Found[]): boolean {
  const stored = decodeRecord<InitialStateRecord | null>(initialState?.value ?? null)
  return stored !== null && stored.isFromClient !== true
}

export function typeRecordOf(
  actor: Actor,
  [initialState, versions]: readonly Found[],
  constraints: readonly StoredConstraint[],
): TypeRecord {
  return {
    versions: recordedVersions(initialState?.value ?? null, versions?.value ?? null, actor),
    constraints: constraints.filter(({ type }) => type === actor.type),
  }
}

async function readRecord(
  store: Pick<Store, 'readRows'>,
  actor: Actor,
  caller: Caller,
): Promise<readonly VersionDefaults[]> {
  return typeRecordOf(actor, await store.readRows(recordRows(actor.type), caller), []).versions
}

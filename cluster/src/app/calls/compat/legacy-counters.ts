/** [VD10] Warns about actor types whose methods were written when counters were not enumerable. */
import { supports } from '@synod/runtime/protocol'
import { type Attempt, untilCommitted } from '../../../client/optimistic-retry.ts'
import type { Warn } from '../../../config/warnings.ts'
import type { Actor } from '../../model/actors/definition.ts'
import { type InitialStateRecord, initialStateKey } from '../../model/actors/initial-state.ts'
import { keyspace } from '../../model/actors/keys.ts'
import { countersOf } from '../../model/actors/stored-actor.ts'
import type { Caller } from '../../model/environment.ts'
import type { Store } from '../../store/store.ts'

/** A replicated row, so that it survives replaced disks and restores. Its key belongs to no actor. */
export type LegacyCountersRecord = {
  /** The actor types that members had defined before the upgrade, and whether each had counters. */
  readonly types: Readonly<Record<string, boolean>>
}

const legacyCountersKey = '/~legacy/counters'
const row = { keyspace, key: legacyCountersKey }

export interface CounterCheck {
  readonly store: Store
  readonly actors: readonly Actor[]
  readonly caller: Caller
  /** The cluster versions that the data is known to have had. */
  readonly versions: readonly (number | undefined)[]
  readonly isMember: boolean
  readonly warn: Warn
}

/** A member must run this before it updates the records of the initial states. */
export async function checkLegacyCounters(check: CounterCheck): Promise<void> {
  const { store, actors, caller, versions, isMember, warn } = check
  const isLegacy = versions.some(isLegacyVersion)
  const undecided = actors.filter(
    actor => actor.definition.enumerableCounters === undefined && countersOf(actor).length > 0,
  )
  // A member records the upgrade in any case, because clients may define other types.
  if (undecided.length === 0 && !(isMember && isLegacy)) return
  const attempt = async (): Promise<Attempt<LegacyCountersRecord | null>> => {
    const [{ value = null } = {}] = await store.read([row], caller)
    if (value !== null || !isLegacy) return { result: value as LegacyCountersRecord | null, operations: [] }
    const result = await recordOf(check)
    return {
      result,
      operations: isMember && result ? [{ op: 'put', ...row, value: result, version: 0 }] : [],
    }
  }
  const record = await untilCommitted(attempt, store.committer(caller))
  if (record === null) return
  const affected: string[] = []
  for (const { type } of undecided) {
    const hadCounters = Object.hasOwn(record.types, type)
      ? record.types[type]
      : await isClientType(check, type)
    if (hadCounters) affected.push(type)
  }
  if (affected.length > 0) warn('SYNOD_ENUMERABLE_COUNTERS', warningFor(affected))
}

/** Version 1 is no evidence, because every new node starts with it. */
function isLegacyVersion(version = 0): boolean {
  return supports(version, 'clusterId') && !supports(version, 'validatedReads')
}

/** Clients of earlier releases recorded no definitions, so a type that only clients define may be as old as the data. */
async function isClientType({ store, caller, isMember }: CounterCheck, type: string): Promise<boolean> {
  if (isMember) return false
  const [{ value = null } = {}] = await store.read([{ keyspace, key: initialStateKey(type) }], caller)
  return value === null || (value as InitialStateRecord).isFromClient === true
}

/** Returns null if the store is empty. */
async function recordOf({ store, actors, caller }: CounterCheck): Promise<LegacyCountersRecord | null> {
  const prefix = initialStateKey('')
  const types: Record<string, boolean> = {}
  for (let after: string | undefined, more = true; more; ) {
    const page = await store.scan(prefix, after, caller)
    for (const { key, value } of page.entries) {
      const { latest, isFromClient } = value as InitialStateRecord
      if (isFromClient !== true) types[key.slice(prefix.length)] = Object.keys(latest.counters).length > 0
      after = key
    }
    more = page.more
  }
  if (Object.keys(types).length > 0) return { types }
  if ((await store.scan('', undefined, caller, 1)).entries.length === 0) return null
  // Release 0.2.0 recorded no definitions, so the current ones take their place.
  return { types: Object.fromEntries(actors.map(actor => [actor.type, countersOf(actor).length > 0])) }
}

function warningFor(types: readonly string[]): string {
  return (
    'this data was written by Synod 0.3.0 or earlier, where Object.keys, Object.values and copies of a state omitted its ' +
    `counters. They now include them, which can change the results of methods of these actor types: ${types.toSorted().join(', ')}. ` +
    'In each definition, set enumerableCounters: false for the earlier behaviour, or enumerableCounters: true for the current one.'
  )
}

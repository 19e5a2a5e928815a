/** Maps an actor to its rows in the store, and back. Each counter has a row of its own. */

import {
  type Found,
  type OnKey,
  type PrefetchedRows,
  qualifiedKey,
} from '@synod/cluster/client/optimistic-retry.ts'
import { getOrCreate } from '@synod/runtime/lookup'
import type { Counter } from './counter.ts'
import type { Actor } from './definition.ts'
import { keyspace, rowKey } from './keys.ts'
import { firstState, foreignValue, holdsActor, type Row, type StoredActor, stateOf } from './row.ts'

const counterNames = new WeakMap<Actor, readonly string[]>()

export function countersOf(actor: Actor): readonly string[] {
  return getOrCreate(counterNames, actor, findCounters)
}

function findCounters(actor: Actor): readonly string[] {
  return [...firstState(actor).counters.keys()]
}

/** The row of an actor, and then those of its counters. */
export function rowsOf(actor: Actor, key: string): readonly OnKey[] {
  const rows = [{ keyspace, key: rowKey(actor.type, key) }]
  for (const name of countersOf(actor)) rows.push({ keyspace, key: rowKey(`${actor.type}#${name}`, key) })
  return rows
}

/** Decodes the result of reading `rowsOf`. */
export function storedActorOf(actor: Actor, found: readonly Found[]): StoredActor {
  const version = found[0]?.version ?? 0
  const row = version === 0 ? undefined : (found[0]?.value as unknown as Row)
  if (countersOf(actor).length === 0) return { row, version }
  return { row, version, counters: storedCounters(actor, found.slice(1)) }
}

export function storedCounters(actor: Actor, found: readonly Found[]): Record<string, number | undefined> {
  const numbers = found.map(({ value, version }) => (version === 0 ? undefined : (value as number)))
  return Object.fromEntries(countersOf(actor).map((name, at) => [name, numbers[at]]))
}

/** Undefined unless all rows were prefetched. */
export function foundIn(prefetched: PrefetchedRows, rows: readonly OnKey[]): readonly Found[] | undefined {
  if (prefetched.size === 0) return undefined
  const found = rows.map(row => prefetched.get(qualifiedKey(row))).filter(row => row !== undefined)
  return found.length === rows.length ? found : undefined
}

/** Whether one of `rowsOf` shows that the actor exists. A deleted actor keeps a row until the runs that it has requested have started. */
export function isStoredPart({ value, version }: Found): boolean {
  return version !== 0 && holdsActor(value as unknown as Row)
}

/** A copy of the state, with a number for each counter. */
export function stateWithCounters(actor: Actor, key: string, { row, counters }: StoredActor): object {
  const state = stateOf(actor, rowKey(actor.type, key), row)
  return countersOf(actor).length === 0
    ? state
    : Object.assign(state, counterValues(actor, key, counters, holdsActor(row)))
}

/** [SC9] The value of a counter without a row. `isStored`: whether its actor has one. */
export function initialValue(actor: Actor, name: string, { initial }: Counter, isStored: boolean): number {
  const recorded = isStored ? actor.earlierDefaults?.recordedCounters[name] : undefined
  return typeof recorded === 'number' ? recorded : initial
}

export function counterValues(
  actor: Actor,
  key: string,
  stored: StoredActor['counters'],
  isStored: boolean,
): Record<string, number> {
  const values = [...firstState(actor).counters].map(([name, counter]) => {
    const value = stored?.[name] ?? initialValue(actor, name, counter, isStored)
    if (!Number.isSafeInteger(value)) throw foreignValue(rowKey(`${actor.type}#${name}`, key), value)
    return [name, value]
  })
  return Object.fromEntries(values)
}

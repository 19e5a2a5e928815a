/**
 * [TX43–TX45] Detects phantoms. A `get` starts tracking a predicate, a write that may satisfy it ends the tracking, and a
 * `check` holds if tracking was uninterrupted. Evicting an entry is therefore always safe. predicate-locks.ts says
 * which writers use predicates.
 */

import type { WriteLabels } from '../concurrency/lock-modes.ts'
import { entriesIn, scopeOf } from '../concurrency/ranges.ts'
import type { ReadonlyStore, Store } from '../replicated/state-machine.ts'
import { hash32 } from '../sharding/shard-map.ts'
import { assignmentOf, rowKey } from '../transactions/rows.ts'
import { labelIn, type Predicate } from './predicate-locks.ts'

/** Values are spread over buckets, so that a change copies only a small row. */
export const trackingLimits = { indexes: 128, buckets: 256, valuesPerBucket: 32 } as const

/** Every write in `scope` after the position `since` had a label for this index. */
export interface TrackedIndex {
  readonly scope: string
  readonly index: number
  readonly epoch: number
  readonly since: number
}

/** No write after the position `since` had this label, provided that the index was tracked. */
type TrackedValue = readonly [index: number, value: number, since: number]

/** Undefined if the group tracks nothing. Least recently used first. */
export function trackedIndexes(store: ReadonlyStore): readonly TrackedIndex[] | undefined {
  return store.get(rowKey.predicates) as readonly TrackedIndex[] | undefined
}

export function track(store: Store, keyspace: string, predicate: Predicate, since: number): void {
  const { type, index, value } = predicate
  const indexes = trackedIndexes(store) ?? []
  const scope = `${keyspace}/${type}`
  const ownIndex = findIndex(store, keyspace, predicate) ?? { scope, index, epoch: epochOf(store), since }
  store.put(rowKey.predicates, withLast(indexes, ownIndex, trackingLimits.indexes))
  const ownValue: TrackedValue = findValue(store, index, value) ?? [index, value, since]
  store.put(bucketKey(value), withLast(bucketOf(store, value), ownValue, trackingLimits.valuesPerBucket))
}

export function isTrackedSince(
  store: ReadonlyStore,
  keyspace: string,
  predicate: Predicate,
  position: number,
): boolean {
  const index = findIndex(store, keyspace, predicate)
  const [, , since] = findValue(store, predicate.index, predicate.value) ?? []
  return index !== undefined && since !== undefined && Math.max(index.since, since) <= position
}

/** Stops tracking the predicates that the new value of `item` may satisfy. */
export function invalidate(store: Store, item: string, write: WriteLabels | undefined): void {
  const scope = scopeOf(item)
  for (const tracked of trackedIndexes(store) ?? []) {
    if (tracked.scope !== scope) continue
    const values = valuesOf(write, tracked.index)
    if (values === undefined) remove(store, rowKey.predicates, tracked)
    for (const value of values ?? []) {
      const entry = findValue(store, tracked.index, value)
      if (entry !== undefined) remove(store, bucketKey(value), entry)
    }
  }
}

/** The hashes of the values that a write may give its row. Undefined if it may give any. */
function valuesOf(write: WriteLabels | undefined, index: number): readonly number[] | undefined {
  const label = labelIn(write?.labels, index)
  if (label !== undefined) return [label]
  // An entry is a value, U+0000 and a key. A truncated one may lack the end of its value.
  const values = entriesIn(write?.indexLabels, index)?.map(entry => entry.slice(0, entry.indexOf('\0') + 1))
  return values?.includes('') ? undefined : values?.map(value => hash32(value) || 1)
}

/** A shard move brings rows without writing them, so an entry is valid only in its epoch. */
function findIndex(
  store: ReadonlyStore,
  keyspace: string,
  { type, index }: Predicate,
): TrackedIndex | undefined {
  const [scope, epoch] = [`${keyspace}/${type}`, epochOf(store)]
  return trackedIndexes(store)?.find(one => one.index === index && one.scope === scope && one.epoch === epoch)
}

function findValue(store: ReadonlyStore, index: number, value: number): TrackedValue | undefined {
  return bucketOf(store, value).find(one => one[0] === index && one[1] === value)
}

function epochOf(store: ReadonlyStore): number {
  return assignmentOf(store)?.epoch ?? 0
}

function bucketKey(value: number): string {
  return `${rowKey.predicates}.${value % trackingLimits.buckets}`
}

function bucketOf(store: ReadonlyStore, value: number): readonly TrackedValue[] {
  return (store.get(bucketKey(value)) as readonly TrackedValue[] | undefined) ?? []
}

function withLast<Entry>(entries: readonly Entry[], last: Entry, limit: number): readonly Entry[] {
  return [...entries.filter(entry => entry !== last), last].slice(-limit)
}

function remove(store: Store, key: string, entry: TrackedIndex | TrackedValue): void {
  const left = (store.get(key) as readonly unknown[]).filter(other => other !== entry)
  if (left.length === 0) store.delete(key)
  else store.put(key, left)
}

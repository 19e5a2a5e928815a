/**
 * [TX70, TX71] Rejects the writes of code that does not check a unique constraint. Replicas cannot run index functions, so
 * each writer states its constraints, and a group only compares their names with those that the application has recorded.
 */
import type { Json } from '@synod/runtime/protocol'
import { scopeOf } from '../concurrency/ranges.ts'
import type { ReadonlyStore, Store } from '../replicated/state-machine.ts'
import { hash32 } from '../sharding/shard-map.ts'
import { indexedKeyspace } from './label-window.ts'
import type { Operation } from './operations.ts'
import { rowKey, table } from './rows.ts'

/** The part of an entry in the application's record that a group reads. The record is an array of entries. */
export interface GuardedConstraint {
  readonly type: string
  readonly index: string
  readonly rejectsOtherWriters: boolean
}

/** An element of the row `constraints`, which is derived from the record. */
type Guard = readonly [scope: string, id: number, type: string, index: string]

const keySuffix = '0000000~constraints/#constraints'

/**
 * The keys of the record's copies, one in each of an application's 16 shards. They are ordinary values, so every group has a
 * copy after a restore into any layout.
 */
export const constraintKeys: readonly string[] = Array.from('0123456789abcdef', digit => digit + keySuffix)

export function isConstraintKey(key: string): boolean {
  return key.length === 1 + keySuffix.length && key.endsWith(keySuffix)
}

/** The index label by which a writer states a constraint. It depends only on names, so it outlasts a change of the index. */
export function constraintId(type: string, index: string): number {
  return hash32(`unique ${type} ${index}`) || 1
}

/** A raw write can put any value there, which must not make `apply` throw. */
export function entriesOfRecord<Entry extends GuardedConstraint>(record: unknown): Entry[] {
  if (!Array.isArray(record)) return []
  return record.filter(entry => typeof entry?.type === 'string' && typeof entry.index === 'string')
}

/** Keeps the constraints in a small row in memory, so that no write has to look for the record on disk. */
export function setGuards(store: Store, record: Json | undefined): void {
  const guards = entriesOfRecord(record)
    .filter(({ rejectsOtherWriters }) => rejectsOtherWriters)
    .map(({ type, index }): Guard => [`${indexedKeyspace}/${type}`, constraintId(type, index), type, index])
  if (guards.length > 0) store.put(rowKey.constraints, guards)
  else if (store.has(rowKey.constraints)) store.delete(rowKey.constraints)
}

/** For a group whose values may have changed without a write. */
export function reloadGuards(store: Store): void {
  const values = table.values(store)
  const item = constraintKeys.map(key => `${indexedKeyspace}/${key}`).find(one => values.has(one))
  setGuards(store, item === undefined ? undefined : values.get(item)?.value)
}

/** Why the writer may not make this change, if it may not. */
export function missingConstraint(
  store: ReadonlyStore,
  operation: Operation,
  item: string,
): string | undefined {
  if (operation.keyspace !== indexedKeyspace || !mayAddEntry(operation)) return undefined
  const guards = store.get(rowKey.constraints) as readonly Guard[] | undefined
  if (guards === undefined) return undefined
  const own = scopeOf(item)
  const labels = operation.op === 'put' ? operation.indexLabels : undefined
  const missing = guards.find(([scope, id]) => scope === own && labels?.includes(id) !== true)
  if (missing === undefined || isPlaceholder(operation)) return undefined
  const [, , type, index] = missing
  return (
    `${type} has a unique constraint on the index ${index}, which this writer does not check; no changes were applied. ` +
    `Write with code that declares it, or drop it: synod app drop-constraint ${type} ${index}`
  )
}

function mayAddEntry({ op }: Operation): boolean {
  return op === 'put' || op === 'add' || op === 'append'
}

/** A deleted actor keeps such a row until the runs that it has requested have started. */
function isPlaceholder(operation: Operation): boolean {
  return operation.op === 'put' && Object(operation.value).isPlaceholder === true
}

/**
 * [TX70, TX71, TX80, TX81] Guards the unique constraints of an application. Replicas cannot run index functions, so each writer
 * states its constraints in labels. A group rejects a writer that does not know a recorded constraint, and marks the constraint
 * if a writer knows it, but has checked another definition.
 */
import type { Json } from '@synod/runtime/protocol'
import type { IndexLabels } from '../concurrency/ranges.ts'
import type { ReadonlyStore, Store } from '../replicated/state-machine.ts'
import { hash32, placement } from '../sharding/shard-map.ts'
import { indexedKeyspace } from './label-window.ts'
import type { Operation } from './operations.ts'
import { rowKey, table } from './rows.ts'
import { type ItemLock, typeOf } from './work.ts'

/** The part of an entry in the application's record that a group reads. The record is an array of entries. */
export interface GuardedConstraint {
  readonly type: string
  readonly index: string
  readonly rejectsOtherWriters: boolean
  /** [TX80] Missing in old stored records. */
  readonly watch?: ConstraintWatch | undefined
}

export interface ConstraintWatch {
  /** The value of the marks. Each check of the stored rows starts a new period, so that earlier marks do not count. */
  readonly period: string
  /** A write with one of these labels has been checked under the recorded definition. */
  readonly labels: readonly number[]
  /** Only for a list of fields: the label of a writer that has read the entry. Such a writer checks it as well as it can. */
  readonly acknowledgement?: number | undefined
}

/** An element of the row `constraints`, which is derived from the record. Only 0.8.0 reads `scope`, after a rollback. */
export type Guard = readonly [scope: string, id: number, type: string, index: string, watch?: ConstraintWatch]

const keySuffix = '0000000~constraints/#constraints'
const markSuffix = '0000000~constraints/#marks'
const shardDigits = '0123456789abcdef'

/**
 * The keys of the record's copies, one in each of an application's 16 shards. They are ordinary values, so every group has a
 * copy after a restore into any layout.
 */
export const constraintKeys: readonly string[] = Array.from(shardDigits, digit => digit + keySuffix)

/** The same for the lists of marked periods. Only the groups write them. */
export const constraintMarkKeys: readonly string[] = Array.from(shardDigits, digit => digit + markSuffix)

/** The label of a writer that reads the record after a rejection (TX81). */
export const readsRecordLabel: number = hash32('reads the record of constraints')

export function isRecordKey(key: string): boolean {
  return key.length === 1 + keySuffix.length && key.endsWith(keySuffix)
}

export function isConstraintKey(key: string): boolean {
  return isRecordKey(key) || (key.length === 1 + markSuffix.length && key.endsWith(markSuffix))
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
export function setGuards(store: Store, record: Json | undefined): readonly Guard[] {
  const guards = entriesOfRecord(record)
    .filter(({ rejectsOtherWriters }) => rejectsOtherWriters)
    .map(({ type, index, watch }): Guard => {
      const guard = [`${indexedKeyspace}/${type}`, constraintId(type, index), type, index] as const
      return Array.isArray(watch?.labels) && typeof watch.period === 'string' ? [...guard, watch] : guard
    })
  if (guards.length > 0) store.put(rowKey.constraints, guards)
  else if (store.has(rowKey.constraints)) store.delete(rowKey.constraints)
  return guards
}

/** For a group whose values may have changed without a write. */
export function reloadGuards(store: Store): void {
  const values = table.values(store)
  const item = constraintKeys.map(key => `${indexedKeyspace}/${key}`).find(one => values.has(one))
  setGuards(store, item === undefined ? undefined : values.get(item)?.value)
}

const noGuards: readonly Guard[] = []

export function guardsIn(store: ReadonlyStore): readonly Guard[] {
  return (store.get(rowKey.constraints) as readonly Guard[] | undefined) ?? noGuards
}

/** Why the writer may not make this change, if it may not. */
export function missingConstraint(
  guards: readonly Guard[],
  operation: Operation,
  lock: ItemLock,
): string | undefined {
  if (guards.length === 0 || operation.keyspace !== indexedKeyspace || !mayAddEntry(operation))
    return undefined
  const labels = (operation.op === 'put' ? operation.indexLabels : undefined) ?? []
  const missing = guards.find(guard => guard[2] === typeOf(lock) && !admits(guard, labels))
  if (missing === undefined || isPlaceholder(operation)) return undefined
  const [, , type, index] = missing
  return constraintRejection(type, index)
}

export function constraintRejection(type: string, index: string): string {
  return (
    `${type} has a unique constraint on the index ${index}, which this writer does not check; no changes were applied. ` +
    `Write with code that declares it, or drop it: synod app drop-constraint ${type} ${index}`
  )
}

function admits([, id, , , watch]: Guard, labels: IndexLabels): boolean {
  if (watch?.acknowledgement === undefined) return labels.includes(id)
  if (isChecked(watch, labels) || labels.includes(watch.acknowledgement)) return true
  return labels.includes(id) && !labels.includes(readsRecordLabel)
}

function isChecked(watch: ConstraintWatch, labels: IndexLabels): boolean {
  return watch.labels.some(label => labels.includes(label))
}

/** [TX80] For a write that is being applied. The mark is in the shard of the write, so no backup has one without the other. */
export function markUnchecked(
  store: Store,
  guards: readonly Guard[],
  operation: Operation,
  lock: ItemLock,
  version: number,
): void {
  if (operation.op !== 'put') return
  for (const { 2: type, 4: watch } of guards) {
    if (watch === undefined || type !== typeOf(lock)) continue
    if (isChecked(watch, operation.indexLabels ?? []) || isPlaceholder(operation)) continue
    const values = table.values(store)
    const place = `${indexedKeyspace}/${constraintMarkKeys[placement(operation.key) >>> 28]}`
    const before = values.get(place)?.value
    const marks: readonly Json[] = Array.isArray(before) ? before : []
    if (marks.includes(watch.period)) continue
    const current = marks.filter(period => guards.some(guard => guard[4]?.period === period))
    values.put(place, { value: [...current, watch.period], version })
  }
}

function mayAddEntry({ op }: Operation): boolean {
  return op === 'put' || op === 'add' || op === 'append'
}

/** A deleted actor keeps such a row until the runs that it has requested have started. */
function isPlaceholder(operation: Operation): boolean {
  return operation.op === 'put' && Object(operation.value).isPlaceholder === true
}

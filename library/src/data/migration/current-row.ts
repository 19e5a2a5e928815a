/** [MG2, MG6] Converts a stored row to the form that this code writes. It runs no method and no timer. */
import type { Operation } from '@synod/actors'
import { checkValueSizes } from '@synod/cluster/client/size-limits.ts'
import type { Json } from '@synod/runtime/protocol'
import { CollectionWrites } from '../collections/model/writes.ts'
import type { Group } from '../groups/groups.ts'
import type { Actor } from '../model/actors/definition.ts'
import { migratedRow } from '../model/actors/draft.ts'
import { keyspace, rowKey } from '../model/actors/keys.ts'
import { hideRemoved, isPresent, migratedState, NewerState, type Row, rowOf } from '../model/actors/row.ts'
import { decodeRow, encodeRow, stateVersionOf, textRowOf } from '../model/actors/row-encoding.ts'
import { checked } from '../model/actors/schema.ts'
import { UnreadableState } from '../model/actors/unreadable.ts'
import type { Subject } from './problems.ts'
import type { ScannedRow } from './scanner.ts'

type Writer = Pick<Group, 'unique' | 'allowsText'>

export interface CurrentRow {
  /** Both are decoded. They are the same object unless the stored row is outdated. */
  readonly storedRow: Row
  readonly row: Row
  /** Empty unless the row is outdated: the entries of arrays that become collections, and then the row. */
  readonly puts: readonly Operation[]
  /** The size of their values. */
  readonly bytes: number
}

/** Throws if a call could not read the row, or could not store its migrated state. */
export function currentRow(actor: Actor, key: string, found: ScannedRow, group: Writer): CurrentRow {
  const storedRow = decodeRow(found.value as unknown as Row)
  if (isPresent(actor, storedRow)) return { storedRow, row: storedRow, puts: [], bytes: 0 }
  const collections = new CollectionWrites(actor, key, group.unique)
  const row = isOlderPlaceholder(actor, storedRow)
    ? { ...storedRow, ...rowOf(actor, migratedState(actor, found.key, undefined) as Json, {}) }
    : migratedRow(actor, found.key, storedRow, collections)
  const value = ((group.allowsText() && textRowOf(actor, row)) || encodeRow(row)) as unknown as Json
  const puts: Operation[] = [
    ...collections.entryPuts(row.collections),
    { op: 'put', keyspace, key: found.key, value, version: found.version },
  ]
  return { storedRow, row, puts, bytes: checkValueSizes(puts) }
}

/** [WT8] Its actor is not stored, so it has the initial state of whichever code reads it. */
function isOlderPlaceholder({ definition }: Actor, row: Row | null): boolean {
  return row?.isPlaceholder === true && stateVersionOf(row) <= (definition.version ?? 1)
}

/** For an error of a read or of `currentRow`. */
export function subjectOfUnreadable({ type }: Actor, error: unknown): Subject {
  if (error instanceof UnreadableState) return { kind: error.kind, type, name: error.field }
  return { kind: error instanceof NewerState ? 'newer' : 'migration', type }
}

/** Throws if the state of a current row violates the schema. */
export function requireValidState(actor: Actor, key: string, row: Row): void {
  const schema = actor.definition.schema?.state
  if (schema === undefined || row.isPlaceholder) return
  checked(
    schema,
    hideRemoved(actor, migratedState(actor, rowKey(actor.type, key), row)),
    `the state of ${actor.type}`,
  )
}

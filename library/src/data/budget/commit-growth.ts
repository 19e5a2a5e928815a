/** [FU34] Classifies a commit of the library by its effect on storage, for the calls of members and of clients alike. */

import type { Operation } from '@synod/actors'
import { storageGrowth } from '@synod/cluster/node/capacity/growth.ts'
import { shownValue } from '@synod/runtime/protocol'
import { chunkRow, placeOf } from '../../runs/jobs/model/chunks.ts'
import { isJournalState } from '../../runs/journal/journal-format.ts'
import { queueIn, slotsRow } from '../../runs/queues/model/queue-actor.ts'
import { isMarkerKey, parseEntryKey } from '../collections/model/format.ts'
import { feedJobPrefix } from '../feeds/model/format.ts'
import { fileType, isFileDeletion } from '../files/model/format.ts'
import { mutationKeyInfix, onceType } from '../idempotency/model/records.ts'
import { actorIn, keyspace, rowKey } from '../model/actors/keys.ts'
import { isRow, type Row, treeIn } from '../model/actors/row.ts'
import { internalTypes } from '../model/internal-types.ts'
import { storedSizeOf } from '../model/values/tags.ts'
import { isMessageKey, requestOf, requestRowIn } from '../timers/model/message-rows.ts'

/** The change of one row, with the entries of its collections. A `Draft` is one. */
export interface RowChange {
  readonly rowKey: string
  /** Whether it is a record of the library, such as a journal. */
  readonly actor: { readonly isInternal?: boolean | undefined }
  /** False for a record that is already stored. */
  readonly isLarger: boolean
  readonly isSmaller: boolean
}

export function growthOfChanges(changes: readonly RowChange[]): number {
  const data = changes.filter(({ rowKey: row }) => !isMutationRecord(row))
  if (data.length < changes.length) {
    // [LQ25] Every mutation stores a record, which would otherwise keep users from freeing space.
    const freesSpace = data.some(({ isSmaller }) => isSmaller) && !data.some(({ isLarger }) => isLarger)
    if (freesSpace && changes.some(({ isLarger }) => isLarger)) return storageGrowth.backlog
  }
  // Each queue has one row for its slots, whose size is limited, so an operator can always control it.
  const others = changes.filter(({ rowKey: row }) => row !== slotsRow(queueIn(row) ?? ''))
  const larger = others.filter(({ isLarger }) => isLarger)
  if (larger.length > 0)
    return larger.every(one => continuesWork(one, changes)) ? storageGrowth.backlog : storageGrowth.rows
  if (others.length === 0 || others.some(({ isSmaller }) => isSmaller)) return storageGrowth.nothing
  return others.some(({ actor }) => actor.isInternal) ? storageGrowth.backlog : storageGrowth.change
}

/** [SG18, CF12] A job that leaves its chunk has started already, and that of a feed deletes marks. */
function continuesWork({ rowKey: row, actor }: RowChange, changes: readonly RowChange[]): boolean {
  const { type = '', key = '' } = actorIn(row) ?? {}
  const place = placeOf(key)
  const head = place && chunkRow(place.chunkKey)
  const leavesChunk = head !== undefined && changes.some(one => one.rowKey === head)
  return actor.isInternal === true && (leavesChunk || type.startsWith(feedJobPrefix))
}

function isMutationRecord(row: string): boolean {
  const name = actorIn(row)
  return name?.type === onceType && name.key.includes(mutationKeyInfix)
}

/** The stored row in a replica of this process. Undefined if there is none, or no replica. */
type StoredRow = (row: string) => Row | undefined

/** The same for the commit of a client. Undefined if the library would not send these operations. */
export function growthOfOperations(operations: readonly Operation[], stored: StoredRow): number | undefined {
  const changes = new Map<string, RowChange>()
  const auxiliary: string[] = []
  let addsRequest = false
  for (const operation of operations) {
    const { key } = operation
    if (operation.keyspace !== keyspace) return undefined
    if (operation.op === 'check') continue
    if (operation.op === 'put' && operation.version === undefined) {
      auxiliary.push(key)
      const request = requestRowIn(operation.value)
      addsRequest ||= request !== undefined && !isFileDeletion(requestOf(request))
    } else {
      const change = changeOf(operation, stored)
      if (change === undefined || changes.has(key)) return undefined
      changes.set(key, change)
    }
  }
  const belongsToChange = (row: string): boolean => {
    const entry = parseEntryKey(row)
    if (entry === undefined) return (isMarkerKey(row) || isMessageKey(row)) && changes.size > 0
    return changes.get(rowKey(entry.type, entry.key))?.actor.isInternal === true
  }
  if (!auxiliary.every(belongsToChange)) return undefined
  return addsRequest ? storageGrowth.rows : growthOfChanges([...changes.values()])
}

function changeOf(operation: Operation, stored: StoredRow): RowChange | undefined {
  const { key } = operation
  const same = { rowKey: key, actor: {}, isLarger: false, isSmaller: false }
  if (operation.op === 'delete') return { ...same, isSmaller: operation.version !== 0 }
  if (operation.op === 'add')
    return { ...same, isLarger: operation.initial !== undefined && stored(key) === undefined }
  if (operation.op !== 'put') return undefined
  const { value, version } = operation
  const type = actorIn(key)?.type ?? ''
  // [FL14] A file is the application's data.
  const isInternal = (internalTypes.includes(type) && type !== fileType) || isJournal(value)
  const before = shownValue(stored(key))
  const bytes = storedSizeOf(shownValue(value)) - (before === undefined ? 0 : storedSizeOf(before))
  const isLarger = version === 0 || (!isInternal && bytes > 0)
  return { rowKey: key, actor: { isInternal }, isLarger, isSmaller: bytes < 0 }
}

function isJournal(value: unknown): boolean {
  return isRow(value) && isJournalState(treeIn(value))
}

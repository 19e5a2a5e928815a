/**
 * The room for answers that are kept for retries (EO6). Each record contains its size, and a row of the store has their
 * sum. Answers with a retention of their own count, and so do answers with large values. All others are small, and are
 * removed when their session confirms them.
 */
import type { ReadonlyStore, Store } from '../replicated/state-machine.ts'
import { setNumbered } from '../replicated/store.ts'
import { limits, mebibytes, sizeOfResult } from './limits.ts'
import type { Outcome, TxId } from './operations.ts'
import { type RecordRow, rowKey, table } from './rows.ts'

/** The memory that a record takes in addition to the values in it, in bytes. */
const recordBytes = 1_024

/** The room that an answer takes; 0 if it does not count. `isKept`: the answer has a retention of its own. */
export function sizeOfAnswer(outcome: Outcome, isKept: boolean): number {
  const read = sizeRead(outcome)
  return !isKept && read < recordBytes ? 0 : recordBytes + read
}

function sizeRead(outcome: Outcome): number {
  let size = 0
  if (outcome.status === 'committed') for (const result of outcome.results) size += sizeOfResult(result)
  return size
}

/**
 * Answers that their session will soon confirm may use the same amount of room again. So a client that fills the room
 * with answers for a day does not stop the others.
 */
export function hasRoom(store: ReadonlyStore, outcome: Outcome, isKept: boolean): boolean {
  const left = limits.answerBytes - bytesKept(store)
  // Far from the limit, nothing needs to be measured.
  if (left > 2 * limits.resultBytes) return true
  const size = sizeOfAnswer(outcome, isKept)
  return size === 0 || size <= (isKept ? left : left + limits.answerBytes)
}

/** Checked before anything is done, when the size of the answer is not known yet. */
export function isFull(store: ReadonlyStore): boolean {
  return bytesKept(store) + recordBytes > limits.answerBytes
}

export function noRoom(group: string): string {
  return (
    `${group} has no room for more answers that are kept for retries (${mebibytes(limits.answerBytes)}): ` +
    'send the request without an Idempotency-Key, or when older answers have passed their time'
  )
}

export function bytesKept(store: ReadonlyStore): number {
  return (store.get(rowKey.answers) as number | undefined) ?? 0
}

export function keepAnswer(store: Store, size: number): void {
  if (size !== 0) store.put(rowKey.answers, bytesKept(store) + size)
}

export function dropRecord(store: Store, { session, sequence }: TxId, { bytes = 0 }: RecordRow): void {
  setNumbered(table.records(store), session, sequence, undefined)
  keepAnswer(store, -bytes)
}

/** Records from before there was a limit may be too large to be sent or stored. */
export function isOversized({ outcome }: RecordRow): boolean {
  return outcome !== undefined && sizeRead(outcome) > limits.resultBytes
}

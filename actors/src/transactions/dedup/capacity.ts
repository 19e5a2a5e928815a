/**
 * [EO6] The capacity for results that are stored for retries. Each record has its size, and one row has the sum. Only large
 * results and those with their own retention count. The others are removed when their session acknowledges them.
 */

import type { ApplyContext, ReadonlyStore, Store } from '../../replicated/state-machine.ts'
import { setNumbered } from '../../replicated/store/store.ts'
import { oldRules } from '../../upgrade/old-rules.ts'
import { limits, mebibytes, sizeOfResult } from '../limits.ts'
import type { TxKey } from '../messages.ts'
import type { Outcome, TxId } from '../operations.ts'
import { ownText, type RecordRow, rowKey, table } from '../rows.ts'

/** The capacity that a record uses in addition to the values in it, in bytes. */
export const recordBytes = 1_024

/** [EO9] Large results expire early above this total, which leaves the rest of the capacity for keys. */
const pressureBytes = 10 * 2 ** 30

export function dedupCapacity(clusterVersion: number): number {
  const { hasSmallCapacity, hasCapacityForADay } = oldRules(clusterVersion)
  if (hasSmallCapacity) return 2 ** 30
  return hasCapacityForADay ? 20 * 2 ** 30 : limits.answerBytes
}

/** [EO9] How long a large result is kept while the group is under pressure. */
export const tightRetentionMs = 60 * 60 * 1_000

const expiredResult: Outcome = {
  status: 'expired',
  committed: true,
  detail: 'the transaction committed, but its results are no longer stored',
}

/** The capacity that a result uses; 0 if it does not count. */
export function chargedBytes(outcome: Outcome, isRetained: boolean): number {
  const read = sizeRead(outcome)
  return !isRetained && read < recordBytes ? 0 : recordBytes + read
}

function sizeRead(outcome: Outcome): number {
  let size = 0
  if (outcome.status === 'committed') for (const result of outcome.results) size += sizeOfResult(result)
  return size
}

/** Results without retention may use twice the capacity, so a client that fills it does not block the others. */
export function hasCapacity(
  store: ReadonlyStore,
  outcome: Outcome,
  isRetained: boolean,
  clusterVersion: number,
): boolean {
  const freeBytes = dedupCapacity(clusterVersion) - retainedBytes(store)
  // Far from the limit, nothing needs to be measured.
  if (freeBytes > 2 * limits.resultBytes) return true
  const size = chargedBytes(outcome, isRetained)
  return size === 0 || size <= (isRetained ? freeBytes : freeBytes + dedupCapacity(clusterVersion))
}

/** Checked before execution, when the size of the result is unknown. */
export function isFull(store: ReadonlyStore, clusterVersion: number): boolean {
  return retainedBytes(store) + recordBytes > dedupCapacity(clusterVersion)
}

export function capacityMessage(group: string, clusterVersion: number): string {
  const upgrade = oldRules(clusterVersion).hasCapacityForADay ? 'finalize the upgrade, ' : ''
  return (
    `${group} has reached its capacity for idempotency keys (${mebibytes(dedupCapacity(clusterVersion))}); no changes were applied. ` +
    `Retry with the same key after older keys expire. To prevent this, ${upgrade}lower idempotency.retentionMs or add groups`
  )
}

export function isUnderPressure(store: ReadonlyStore, clusterVersion: number): boolean {
  return retainedBytes(store) > Math.min(pressureBytes, dedupCapacity(clusterVersion) / 2)
}

/** [EO9] Under pressure, a large result expires before its record, so that a few of them cannot block all new keys. */
export function mayExpireResult(
  store: ReadonlyStore,
  record: RecordRow,
  { timeMs, clusterVersion }: Pick<ApplyContext, 'timeMs' | 'clusterVersion'>,
): boolean {
  if (oldRules(clusterVersion).keepsLargeResults || record.retainUntilMs === undefined) return false
  const isLarge = (record.bytes ?? 0) >= 2 * recordBytes
  return isLarge && record.timeMs + tightRetentionMs <= timeMs && isUnderPressure(store, clusterVersion)
}

/** [EO9] Only committed transactions have results, so the record still states the outcome. */
export function expireResult(store: Store, tx: TxKey, record: RecordRow): void {
  table.records(store).put(ownText(tx), { ...record, outcome: expiredResult, bytes: recordBytes })
  addRetainedBytes(store, recordBytes - (record.bytes ?? 0))
}

export function retainedBytes(store: ReadonlyStore): number {
  return (store.get(rowKey.answers) as number | undefined) ?? 0
}

export function addRetainedBytes(store: Store, size: number): void {
  if (size !== 0) store.put(rowKey.answers, retainedBytes(store) + size)
}

export function dropRecord(store: Store, { session, sequence }: TxId, { bytes = 0 }: RecordRow): void {
  setNumbered(table.records(store), session, sequence, undefined)
  addRetainedBytes(store, -bytes)
}

/** Records that predate the limit may be too large to send or store. */
export function isOversized({ outcome }: RecordRow): boolean {
  return outcome !== undefined && sizeRead(outcome) > limits.resultBytes
}

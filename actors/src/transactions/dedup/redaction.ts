/**
 * [PG1, PG2] Removes the keys and values of erased tenants from stored responses (cluster/src/node/purge/SPEC.md). A tenant
 * is identified by its placement, because its name must not be stored.
 */

import type { ApplyContext, ReadonlyStore, Store } from '../../replicated/state-machine.ts'
import { placement } from '../../sharding/shard-map.ts'
import { oldRules } from '../../upgrade/old-rules.ts'
import type { Redact } from '../commands.ts'
import type { Numbered } from '../messages.ts'
import { ownText, type RecordRow, rowKey, table } from '../rows.ts'
import { expireResult } from './capacity.ts'

export interface PendingErasure {
  readonly tenant: number
  /** The position and the time of the command that recorded the erasure. */
  readonly index: number
  readonly timeMs: number
}

/** Oldest first. */
export function pendingErasures(store: ReadonlyStore): readonly PendingErasure[] {
  return (store.get(rowKey.erasures) as readonly PendingErasure[] | undefined) ?? []
}

export function purgeRequestIn(store: ReadonlyStore): number {
  return (store.get(rowKey.purge) as number | undefined) ?? 0
}

export function recordErasure(
  store: Store,
  tenant: number,
  { index, timeMs, clusterVersion }: ApplyContext,
): void {
  if (oldRules(clusterVersion).ignoresErasures) return
  const others = pendingErasures(store).filter(erasure => erasure.tenant !== tenant)
  store.put(rowKey.erasures, [...others, { tenant, index, timeMs }])
}

/** Adds the placements of the keys that the operations get. The result of a scan contains its keys anyway. */
export function readSources(
  operations: readonly Numbered[],
  known?: readonly number[],
): readonly number[] | undefined {
  let sources: Set<number> | undefined
  for (const { operation } of operations) {
    if (operation.op !== 'get' || operation.predicate !== undefined) continue
    sources ??= new Set(known)
    sources.add(placement(operation.key))
  }
  return sources === undefined ? known : [...sources]
}

export function refusalSources(operations: readonly Numbered[], refused: number): readonly number[] {
  return operations.filter(({ index }) => index === refused).map(({ operation }) => placement(operation.key))
}

/** Returns a test for the records that reveal data of a pending erasure. */
export function erasedDataFilter(store: ReadonlyStore): (record: RecordRow) => boolean {
  const erasedAtMs = new Map(pendingErasures(store).map(({ tenant, timeMs }) => [tenant, timeMs]))
  return ({ outcome, sources = [], timeMs }) => {
    if (outcome?.status === 'refused') return sources.some(tenant => erasedAtMs.has(tenant))
    if (outcome?.status !== 'committed') return false
    // Later results belong to a tenant that was reopened.
    const isErased = (tenant: number): boolean =>
      timeMs <= (erasedAtMs.get(tenant) ?? Number.NEGATIVE_INFINITY)
    return (
      sources.some(isErased) ||
      outcome.results.some(
        result => 'entries' in result && result.entries.some(({ key }) => isErased(placement(key))),
      )
    )
  }
}

export function applyRedact(store: Store, { records, completes }: Redact, { index }: ApplyContext): null {
  const hasErasedData = erasedDataFilter(store)
  for (const tx of records) {
    const found = table.records(store).get(tx)
    if (found === undefined || !hasErasedData(found)) continue
    const { sources: _, ...record } = found
    if (record.outcome?.status === 'refused') {
      const outcome = {
        ...record.outcome,
        detail: 'the request was rejected, and its tenant has been erased',
      }
      table.records(store).put(ownText(tx), { ...record, outcome })
    } else expireResult(store, tx, record)
  }
  if (completes === undefined) return null
  const later = pendingErasures(store).filter(erasure => erasure.index > completes)
  if (later.length === 0) store.delete(rowKey.erasures)
  else store.put(rowKey.erasures, later)
  store.put(rowKey.purge, index)
  return null
}

/** Runs a query on the members of one group: with their index if they have the caller's, and otherwise as a scan. */

import { GroupReader, type ReadTarget } from '../groups/pages.ts'
import type { RemoteClient } from '../groups/remote/client.ts'
import { indexId, indexName } from '../groups/remote/protocol.ts'
import type { Caller } from '../model/environment.ts'
import type { ScanCause } from '../replica/scan-reports.ts'
import { batchBytes, type Entry, maxPageBytes } from '../replica/seek.ts'
import { positionOf, type Query } from './query.ts'
import { Selection } from './selection.ts'

export interface PageRequest {
  readonly query: Query
  readonly limit: number
  readonly caller: Caller
  /** Called after each response of a member. It can throw to end the read. */
  readonly onBatch?: (selection: Selection) => void
}

/** The rows of one request of a scan. */
export const scanRows = 1_000

export async function selectRemotely(
  members: RemoteClient,
  target: ReadTarget,
  { query, limit, caller, onBatch }: PageRequest,
): Promise<Selection> {
  const { actor, prefix, index, value } = query
  const reader = new GroupReader(members, target, { type: actor.type, keys: prefix }, caller)
  const outcome = await seekAll(reader, query, limit, batchBytes, onBatch)
  if (outcome instanceof Selection) return outcome
  // Members of 0.2.0 can at least filter by a single value.
  const canFilter =
    outcome === 'old_release' &&
    index !== undefined &&
    value !== undefined &&
    typeof value !== 'object' &&
    typeof value !== 'bigint'
  const request = {
    of: actor.type,
    index: canFilter ? indexName(actor, index, value) : undefined,
    after: undefined,
    limit: scanRows,
    scan: members.scans.report(actor, index, outcome),
  }
  let selection = new Selection(query, limit)
  for (let attempt = 0; ; attempt++) {
    for await (const { rows, isFirst } of reader.scan(request)) {
      if (isFirst) selection = new Selection(query, limit, attempt)
      selection.apply(rows)
      onBatch?.(selection)
    }
    if (selection.isSufficient) return selection
  }
}

async function seekAll(
  reader: GroupReader,
  query: Query,
  limit: number,
  maxBytes: number,
  onBatch: PageRequest['onBatch'],
): Promise<Selection | ScanCause> {
  const index = query.index === undefined ? undefined : indexId(query.actor, query.index)
  const selection = new Selection(query, limit)
  for (let isFirst = true; isFirst || !selection.isSufficient; isFirst = false) {
    const { items, more, isOrdered, mismatch } = await reader.seek({ ...selection.nextSeek(maxBytes), index })
    if (!isOrdered) return mismatch ?? 'old_release'
    if (items.some(item => positionOf(query, item) !== (item.position ?? null))) return 'values_differ'
    selection.addPage({
      entries: items.filter((item): item is Entry => item.position !== undefined),
      unknown: items.filter(item => item.position === undefined),
      more,
    })
    onBatch?.(selection)
    if (isFirst && selection.isSufficient) break
    const changes = await reader.changes()
    // The writers may be faster than this reader. A single response needs no changes.
    if (changes === undefined) return seekAll(reader, query, limit, maxPageBytes, onBatch)
    selection.apply(changes)
  }
  return selection
}

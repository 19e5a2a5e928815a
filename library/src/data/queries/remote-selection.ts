/** Runs a query on the members of one group: with their index if they have the caller's, and otherwise as a scan. */

import { GroupReader, type ReadTarget, type ScanRequest } from '../groups/pages.ts'
import type { RemoteClient } from '../groups/remote/client.ts'
import { indexId } from '../groups/remote/protocol.ts'
import { type Change, holdsActor } from '../model/actors/row.ts'
import type { Caller } from '../model/environment.ts'
import { type FoldSpec, foldInSteps, foldLimits, isFoldOf } from '../model/indexes/fold.ts'
import type { Indexes } from '../replica/indexes.ts'
import type { ScanCause } from '../replica/scan-reports.ts'
import { batchBytes, contains, type Entry, maxPageBytes, type Skip } from '../replica/seek.ts'
import { isMultiEntry, positionOf, positionsOf, type Query } from './query.ts'
import { Selection } from './selection.ts'

export interface PageRequest {
  readonly query: Query
  readonly limit: number
  /** [OQ23] The selection of each group tells whether its replica has served it. */
  readonly skip?: Skip | undefined
  readonly caller: Caller
  /** Called after each batch of rows. It can throw to end the read. */
  readonly onBatch?: (selection: Selection) => void
}

/** The rows of one request of a scan. */
const scanRows = 1_000

export async function selectRemotely(
  members: RemoteClient,
  target: ReadTarget,
  page: PageRequest,
): Promise<Selection> {
  const { actor, prefix, index } = page.query
  const reader = new GroupReader(members, target, { type: actor.type, keys: prefix }, page.caller)
  const outcome = await seekAll(reader, page, batchBytes)
  const selection =
    outcome instanceof Selection
      ? outcome
      : await scanAll(reader, page, members.scans.report(actor, index, outcome), target.group.indexes)
  selection.asOf = reader.asOf
  return selection
}

async function scanAll(
  reader: GroupReader,
  page: PageRequest,
  scan: ScanRequest['scan'],
  { folds, pause }: Indexes,
): Promise<Selection> {
  const { query, limit, skip, caller, onBatch } = page
  const request = { of: query.actor.type, after: undefined, limit: scanRows, scan }
  const spec = skip?.fold
  if (spec !== undefined) return folds.run(caller, () => foldScan(reader.scan(request), page, spec, pause))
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

/** [AG4] Keeps only the entries of the rows, and folds them once the scan has applied all changes. */
async function foldScan(
  batches: ReturnType<GroupReader['scan']>,
  { query, onBatch }: PageRequest,
  spec: FoldSpec,
  pause: () => Promise<void>,
): Promise<Selection> {
  const entries = new Map<string, readonly string[]>()
  let size = 0
  // It collects the versions and the rows with unknown values, but no row is within its interval.
  const withoutMatches = (): Selection =>
    new Selection({ ...query, interval: { from: '', to: '', reverse: false } }, 1)
  let selection = withoutMatches()
  for await (const { rows, isFirst } of batches) {
    if (isFirst) [selection, size] = [withoutMatches(), 0]
    if (isFirst) entries.clear()
    selection.apply(rows)
    onBatch?.(selection)
    for (const change of rows) {
      const all = (holdsActor(change.kept) && positionsOf(query, change)) || []
      const positions = all.filter(position => contains(query.interval, position))
      size += positions.length - (entries.get(change.row)?.length ?? 0)
      if (positions.length > 0) entries.set(change.row, positions)
      else entries.delete(change.row)
    }
    if (size > foldLimits.entries) return Object.assign(selection, { skipped: size })
  }
  const left = [...entries.values()].flat()
  const next = (): { positions: string[]; isLast: boolean } => ({
    positions: left.splice(-foldLimits.stepEntries),
    isLast: left.length === 0,
  })
  return Object.assign(selection, { skipped: size, folded: await foldInSteps(spec, next, pause) })
}

async function seekAll(
  reader: GroupReader,
  page: PageRequest,
  maxBytes: number,
): Promise<Selection | ScanCause> {
  const { query, limit, skip, onBatch } = page
  const index = query.index === undefined ? undefined : indexId(query.actor, query.index)
  const selection = new Selection(query, limit, 0, skip)
  for (let isFirst = true; isFirst || !selection.isSufficient; isFirst = false) {
    const response = await reader.seek({ ...selection.nextSeek(maxBytes), index })
    const { items, more, mismatch, skipped, folded, shape } = response
    if (mismatch !== undefined) return mismatch
    if (skip?.fold && !isFoldOf(skip.fold, folded) && Number(skipped) < skip.entries) return 'index_differs'
    // Without `exact`, a row whose value is unknown has no position, so only evaluated positions match.
    const isVerified = hasPositions({ ...query, interval: { ...query.interval, exact: undefined } }, items)
    if (!isVerified && !hasPositions(query, items)) {
      if (query.index !== undefined) reader.reject({ actor: query.actor, index: query.index }, response)
      return 'values_differ'
    }
    if (query.index !== undefined && response.definitionId !== undefined) {
      const isAccepted = await reader.accepts({ actor: query.actor, index: query.index }, response)
      if (isAccepted === undefined) return seekAll(reader, page, maxBytes)
      if (!isAccepted) return 'values_differ'
    }
    selection.addPage({
      entries: items.filter((item): item is Entry => item.position !== undefined),
      unknown: items.filter(item => item.position === undefined),
      more,
      isVerified,
      skipped,
      folded,
      shape,
    })
    onBatch?.(selection)
    if (isFirst && selection.isSufficient) break
    // Changes do not tell how the skipped entries have moved, so such a page must fit into one response.
    if (skipped !== undefined)
      return seekAll(reader, maxBytes < maxPageBytes ? page : { ...page, skip: undefined }, maxPageBytes)
    const changes = await reader.changes()
    // The writers may be faster than this reader. A single response needs no changes.
    if (changes === undefined) return seekAll(reader, page, maxPageBytes)
    selection.apply(changes)
  }
  return selection
}

/** [OQ6] The member may have another definition, so the caller recomputes the position of each row. */
function hasPositions(query: Query, items: readonly (Change & { readonly position?: string })[]): boolean {
  if (!isMultiEntry(query)) return items.every(item => positionOf(query, item) === (item.position ?? null))
  // A response is of one snapshot, so each row is evaluated once for all of its entries.
  return [...Map.groupBy(items, ({ row }) => row).values()].every(entries => {
    const positions = new Set<string | undefined>(positionsOf(query, entries[0] as Change) ?? [undefined])
    return entries.every(({ position }) => positions.has(position))
  })
}

/** Executes the queries of this and other processes on the local replica of a group. */

import { sizeOf, transactionLimits } from '@synod/actors'
import { Unavailable } from '@synod/cluster/client/errors.ts'
import { getOrCreate, StorageError } from '@synod/runtime/protocol'
import {
  collectionLimits,
  entryKey,
  entryPrefix,
  headIn,
  indexesIn,
  rowStart,
} from '../../collections/model/format.ts'
import type { Actor } from '../../model/actors/definition.ts'
import { actorIn, rowKey } from '../../model/actors/keys.ts'
import type { Row } from '../../model/actors/row.ts'
import { countersOf, rowsOf } from '../../model/actors/stored-actor.ts'
import type { Environment, SessionNode } from '../../model/environment.ts'
import type { IndexedValue } from '../../model/indexes/encoding.ts'
import { fieldIndexOf } from '../../model/indexes/field-index.ts'
import type { Folded } from '../../model/indexes/fold.ts'
import { identityOf, isSameIndex } from '../../model/indexes/identity.ts'
import { positionsIn } from '../../model/indexes/index-values.ts'
import { declaredIndex } from '../../model/indexes/markers.ts'
import { untag } from '../../model/values/tags.ts'
import type { ChangeStream } from '../../replica/change-stream.ts'
import { otherIn } from '../../replica/choices.ts'
import type { LogPosition } from '../../replica/cursor.ts'
import { pagesOf } from '../../replica/earlier-pages.ts'
import { backlogIn, feedRecordsIn, markedActors } from '../../replica/feed-marks.ts'
import { type NamedIndex, needsOfList } from '../../replica/indexes.ts'
import type { Mismatch } from '../../replica/scan-reports.ts'
import { batchBytes, firstRows, isSkipPending, readBytesOf } from '../../replica/seek.ts'
import type { Barriers } from '../barriers.ts'
import type { Group } from '../groups.ts'
import { commitFor, maxSnapshotBytes, type Range, rangeOf, snapshotRows } from '../range.ts'
import { noteAgreement, textHashOf } from './compared-rows.ts'
import {
  type AnyResponse,
  type GroupQuery,
  type IndexedRow,
  type IndexId,
  isFold,
  maxFoldMs,
  maxQueryWaitMs,
  type NotReady,
  type QueryOf,
  type QueryResponses,
  summaryOf,
} from './protocol.ts'
import { isRunQuery, readRuns } from './run-queries.ts'

export interface HandlerPorts {
  readonly environment: Environment
  /** The node of this process. */
  readonly node: SessionNode
  readonly barriers: Barriers
  /** Of idempotency keys. */
  readonly retentionMs: number
  /** By type. */
  readonly actors: ReadonlyMap<string, Actor>
  /** [UQ9] The copy of a definition that has the recorded indexes which it lacks. */
  withRecordedIndexes?(actor: Actor): Actor | undefined
}

/** How long a member waits for its index before the caller tries the next member. */
const indexWaitMs = 50

/** Undefined if another member must respond, as for an unknown query of a later release. */
export async function handleQuery(
  group: Group,
  query: GroupQuery,
  ports: HandlerPorts,
  dueAt?: number,
): Promise<AnyResponse | undefined> {
  const { changeStream } = group
  if (query.type === 'changes') return changes(group, query, ports.environment)
  if (query.type === 'time') return time(group, ports)
  if (query.type === 'definitions') return { items: Array.from(ports.actors.values(), summaryOf) }
  if (!('barrier' in query && query.barrier)) return readQueued(group, query, ports)
  const ageMs = await ports.barriers.pass(group, query.barrier, dueAt)
  if (ageMs === undefined) return undefined
  changeStream.notice()
  const { point } = changeStream
  if (query.type === 'snapshot') return { items: [], place: positionOf(changeStream), point, ageMs }
  const response = await readQueued(group, { ...query, point: Math.max(point, query.point) }, ports)
  return response && { ...response, readPoint: { point, ageMs } }
}

type PointQuery = Exclude<GroupQuery, QueryOf<'changes' | 'time' | 'definitions'>>

/** [AG5] Folds wait in a queue, because many that share the CPU would all time out together. */
function readQueued(group: Group, query: PointQuery, ports: HandlerPorts): Promise<AnyResponse | undefined> {
  if (!isFold(query)) return readAtPoint(group, query, ports)
  return group.indexes.folds
    .run({ dueAt: ports.environment.nowMs() + maxFoldMs }, () => readAtPoint(group, query, ports))
    .catch(notReady)
}

function notReady(error: unknown): NotReady {
  if (!(error instanceof Unavailable || error instanceof StorageError)) throw error
  return { notReady: error.message }
}

async function readAtPoint(
  group: Group,
  query: PointQuery,
  ports: HandlerPorts,
): Promise<AnyResponse | undefined> {
  const { changeStream } = group
  await awaitPosition(group, query.point, maxQueryWaitMs, ports.environment)
  if (!group.isHere || changeStream.isRebuilding || changeStream.point < query.point) return undefined
  const respond = (): AnyResponse | undefined => read(group, query, ports)
  const dueAt = ports.environment.nowMs() + indexWaitMs
  try {
    if (isRunQuery(query)) {
      const index = changeStream.runs
      if (index === undefined) throw new Unavailable('the index of runs is being built: retry later')
      return readRuns(group, index, query)
    }
    if (query.type === 'entries') return entries(group, query)
    if (query.type === 'feed') return feedPage(group, query)
    if (query.type === 'snapshot' && (query.range.keys !== '' || query.maxBytes === 0)) return respond()
    // A reload may replace the definition meanwhile.
    const wanted = indexFor(query, ports)
    const isList = query.type === 'page' && query.seek && !query.seek.index
    const response = await group.indexes.whenReady(
      isList ? needsOfList(query.seek) : wanted,
      dueAt,
      () => (indexFor(query, ports)?.actor === wanted?.actor ? respond() : undefined),
      isSkipPending,
    )
    if (response === undefined || !('folded' in response)) return response
    const folded: Folded | undefined = await response.folded
    return folded && { ...response, folded }
  } catch (error) {
    return notReady(error)
  }
}

function indexFor(query: GroupQuery, ports: HandlerPorts): NamedIndex | undefined {
  if (query.type !== 'page' && query.type !== 'choice') return undefined
  const id = query.type === 'page' ? query.seek?.index : query.index
  return id && ownIndex(id, ports)
}

function read(group: Group, query: GroupQuery, ports: HandlerPorts): AnyResponse | undefined {
  group.changeStream.notice()
  switch (query.type) {
    case 'snapshot':
      return snapshot(group, query)
    case 'page':
      return orderedPage(group, query, ports) ?? page(group, query)
    case 'indexedRows':
      return indexedRows(group, query, ports)
    case 'types':
      return types(group)
    case 'choice':
      return choice(group, query, ports)
    default:
      return undefined
  }
}

function types({ indexes, changeStream, journals }: Group): QueryResponses['types'] {
  const { items, more } = indexes.counts()
  const byType = new Map(items.map(item => [item.type, item]))
  // The jobs in chunks have no rows of their own.
  for (const [type, lists] of Map.groupBy(
    changeStream.runs?.runCounts(journals.isRunType) ?? [],
    one => one.type,
  )) {
    const runs = lists.reduce((total, { count }) => total + count, 0)
    const rows = byType.get(type)
    byType.set(type, { ...rows, type, count: Math.max(runs, rows?.count ?? 0), hasRuns: true })
  }
  return { items: [...byType.values()], more }
}

function snapshot(group: Group, { range, maxBytes }: QueryOf<'snapshot'>): QueryResponses['snapshot'] {
  const limit = Math.min(maxBytes, maxSnapshotBytes())
  const items = snapshotRows(group, range, limit)
  const position = { place: positionOf(group.changeStream), point: group.changeStream.point }
  return items === undefined ? { ...position, items: [], exceededBytes: limit } : { ...position, items }
}

function entries({ changeStream }: Group, query: QueryOf<'entries'>): QueryResponses['entries'] {
  const { of, key, field, step, after } = query
  const own = { key: rowKey(of, key), ...changeStream.found(rowKey(of, key)) }
  const items = [own]
  const head = headIn((own.value as unknown as Row | null)?.collections, field)
  if (head === undefined) return { items }
  const indexes = indexesIn(head, { step, after, limit: Math.min(query.limit, collectionLimits.pageEntries) })
  let bytes = 0
  for (const start of new Set(indexes.map(index => rowStart(head, index)))) {
    const row = entryKey(entryPrefix(of, key, field), head, start)
    const found = changeStream.found(row)
    bytes += sizeOf(found.value)
    if (bytes > transactionLimits.resultBytes && items.length > 1) break
    items.push({ key: row, ...found })
  }
  return { items }
}

function feedPage({ replica, changeStream }: Group, { range }: QueryOf<'feed'>): QueryResponses['feed'] {
  const backlog = backlogIn(replica, range.name)
  if (backlog === undefined) throw new Unavailable('the index of counters is being built: retry later')
  return {
    ...markedActors(replica, range, backlog),
    records: feedRecordsIn(replica, range.name),
    backlog,
    point: changeStream.point,
  }
}

export function time(group: Group, { retentionMs }: HandlerPorts): QueryResponses['time'] | undefined {
  const now = group.isHere ? group.replica.time : undefined
  return now && { ...now, rememberMs: retentionMs, keyCount: group.records.keyCount }
}

/** [OQ41] For a position that another member has reported. The wait also ends if the replica leaves its group. */
export async function awaitPosition(
  group: Group,
  point: number,
  waitMs: number,
  environment: Environment,
): Promise<void> {
  const dueAt = environment.nowMs() + waitMs
  while (group.isHere && group.changeStream.point < point && environment.nowMs() < dueAt)
    await group.replica.waiters.wait(
      point,
      Math.min(dueAt - environment.nowMs(), maxQueryWaitMs),
      environment,
    )
}

function positionOf({ place: { point, history } }: ChangeStream): LogPosition {
  return { point, history }
}

async function changes(
  group: Group,
  { range: name, after, waitMs }: QueryOf<'changes'>,
  environment: Environment,
): Promise<QueryResponses['changes'] | undefined> {
  const { changeStream } = group
  const range = rangeOf(name)
  changeStream.keepsPreviousRows ||= name.countedTypes !== undefined
  const dueAt = environment.nowMs() + Math.min(waitMs, maxQueryWaitMs)
  await awaitPosition(group, after.point, dueAt - environment.nowMs(), environment)
  const since = (place: LogPosition): QueryResponses['changes'] | undefined => {
    if (!group.isHere) return undefined
    if (changeStream.point < place.point) return { status: 'behind' }
    changeStream.notice()
    const commits = changeStream.after(place)?.filter(commit => commit.changes.some(range.has))
    if (commits === undefined) return { status: 'forgotten' }
    const items = commits
      .map(commit => commitFor(name, changeStream, commit))
      .map(commit => ({ ...commit, changes: commit.changes.filter(range.has) }))
    return { status: 'ok', items, place: positionOf(changeStream), point: changeStream.point }
  }
  const now = since(after)
  const leftMs = dueAt - environment.nowMs()
  if (now?.status !== 'ok' || now.items.length > 0 || leftMs <= 0) return now
  return since({
    point: await awaitChange(changeStream, range, environment.sleep(leftMs)),
    history: undefined,
  })
}

/** Resolves to the position before the next change in the range, so that unrelated changes cannot expire the cursor. */
function awaitChange(changeStream: ChangeStream, range: Range, timeout: Promise<void>): Promise<number> {
  return new Promise(resolve => {
    let { point } = changeStream
    const end = () => {
      unfollow()
      resolve(point)
    }
    const unfollow = changeStream.follow({
      changed(commit) {
        if (commit.changes.some(range.has)) end()
        else point = Math.max(point, commit.point)
      },
      skipped: end,
      // It ignores `ended`, because a process that is being decommissioned remains a member for a while.
    })
    void timeout.then(end)
  })
}

/** Undefined if this process lacks the index, or defines it differently. */
function ownIndex(id: IndexId, ports: HandlerPorts): NamedIndex | undefined {
  const { name, identity = id.functionIdentity, counters, defaults } = id
  if (defaults !== undefined) return ownFieldIndex(id, ports)
  const actor = definingActor(id, ports)
  if (actor === undefined) return undefined
  const isSame =
    identity &&
    counters === countersOf(actor).join() &&
    isSameIndex(identity, identityOf(actor, name).identity)
  return isSame ? { actor, index: name } : undefined
}

/** [FI4] The caller may know it by another name. */
function ownFieldIndex({ type, identity }: IndexId, ports: HandlerPorts): NamedIndex | undefined {
  const own = ports.actors.get(type)
  if (own === undefined || identity === undefined) return undefined
  const indexIn = (actor: Actor | undefined): NamedIndex | undefined => {
    if (actor === undefined) return undefined
    const index = Object.keys(actor.definition.index ?? {}).find(
      name => declaredIndex(actor, name).fields && isSameIndex(identity, identityOf(actor, name).identity),
    )
    return index === undefined ? undefined : { actor, index }
  }
  return indexIn(own) ?? indexIn(ports.withRecordedIndexes?.(own))
}

/** Like `ownIndex`, once the index is ready. */
function usableIndex({ indexes }: Group, id: IndexId, ports: HandlerPorts): NamedIndex | undefined {
  const own = ownIndex(id, ports)
  return own && indexes.suitsDefaults(own, id.defaults) ? own : undefined
}

function definingActor({ type, name }: IndexId, { actors }: HandlerPorts): Actor | undefined {
  const actor = actors.get(type)
  return Object.hasOwn(actor?.definition.index ?? {}, name) ? actor : undefined
}

function mismatchOf(id: IndexId, ports: HandlerPorts): Mismatch {
  return definingActor(id, ports) === undefined ? 'index_missing' : 'index_differs'
}

/** Undefined if the request has no `seek`. */
function orderedPage(
  group: Group,
  { of, seek, asOf }: QueryOf<'page'>,
  ports: HandlerPorts,
): QueryResponses['page'] | undefined {
  if (seek === undefined) return undefined
  const { index } = seek
  const own = index && usableIndex(group, index, ports)
  if (index && own === undefined) return { items: [], more: true, mismatch: mismatchOf(index, ports), asOf }
  const pages = pagesOf(group, own ?? of, asOf)
  const { entries, unknown, more, skipped, folded, shape } = pages.read(seek)
  const served = index && own && servedBy(own, index, ports)
  return {
    items: [...entries, ...unknown],
    more,
    asOf: pages.asOf,
    isOrdered: true,
    skipped,
    // `readAtPoint` awaits it.
    ...(folded && { folded: folded as Folded }),
    ...(shape && { shape }),
    ...served,
  }
}

function page(group: Group, { of, after, limit, scan, asOf }: QueryOf<'page'>): QueryResponses['page'] {
  if (after === undefined && scan !== undefined) group.scans.count(of, scan)
  const { entries, more } = firstRows(group.indexes.ofType(of, after), limit, batchBytes)
  const replaced = group.changeStream.replacedSince(asOf, of)
  if (replaced === undefined) return { items: entries, more }
  // Deleted rows are in no batch, so each has all replaced ones. They come first, because the last item is the cursor.
  return { items: [...replaced.values(), ...entries.map(one => replaced.get(one.row) ?? one)], more, asOf }
}

const definitionIds = new WeakMap<Actor, string>()

function definitionIdOf(actor: Actor, { environment }: HandlerPorts): string {
  return getOrCreate(definitionIds, actor, () => environment.unique())
}

/** [OQ16] Undefined if the identity determines the entries, so that the caller has nothing to compare. */
function servedBy(
  { actor, index }: NamedIndex,
  { identity }: IndexId,
  ports: HandlerPorts,
): { readonly definitionId: string } | undefined {
  const isVouchedFor =
    identity?.declared !== undefined && identityOf(actor, index).identity.declared !== undefined
  if (isVouchedFor || fieldIndexOf(actor, index)?.isComputed === false) return undefined
  return { definitionId: definitionIdOf(actor, ports) }
}

function indexedRows(
  group: Group,
  { index, after, limit, agreed }: QueryOf<'indexedRows'>,
  ports: HandlerPorts,
): QueryResponses['indexedRows'] | undefined {
  const own = ownIndex(index, ports)
  if (own === undefined) return { items: [], more: false }
  if (own.actor.earlierDefaults?.isLoaded === false) return undefined
  const code = { definitionId: definitionIdOf(own.actor, ports), textHash: textHashOf(own) }
  const start =
    after && agreed?.definitionId === code.definitionId
      ? noteAgreement(group, own, agreed.textHash, after)
      : after
  const items: IndexedRow[] = []
  let bytes = 0
  for (const change of group.indexes.ofType(index.type, start)) {
    if (items.length >= limit || bytes > batchBytes) return { items, more: true, ...code }
    const item = { ...change, positions: positionsIn(own.actor, own.index, change) }
    items.push(item)
    bytes += readBytesOf(item)
  }
  return { items, more: false, ...code }
}

function choice(
  group: Group,
  { index, known, how }: QueryOf<'choice'>,
  ports: HandlerPorts,
): QueryResponses['choice'] {
  const { changeStream, indexes, choices } = group
  const own = usableIndex(group, index, ports)
  // The response has the rows of this member's counters.
  if (own === undefined || (index.defaults && index.counters !== countersOf(own.actor).join()))
    return { status: 'otherCode', mismatch: mismatchOf(index, ports) }
  const { actor, index: name } = own
  const rows = indexes.candidates(actor, name, untag(index.value) as IndexedValue)
  const excluded = new Set(known)
  const isKnown = (row: string) => excluded.has(row)
  const row =
    how === 'look' ? otherIn(rows, isKnown) : choices.lend({ rows, isKnown, isBold: how === 'bold' })
  if (row === undefined) {
    const [unknown] = indexes.unknown(actor, name)
    return { status: 'none', unknown, shape: indexes.shape(actor, name), ...servedBy(own, index, ports) }
  }
  indexes.refresh(actor, name, row)
  return {
    status: 'chosen',
    row,
    found: rowsOf(actor, actorIn(row)?.key ?? '').map(({ key }) => changeStream.found(key)),
  }
}

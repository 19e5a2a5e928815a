/**
 * The rows that go with a shard to another group (../SPEC.md, TX35 to TX37). They come in portions, in a fixed order. Nobody
 * serves the shard meanwhile, so its values stay as they are.
 */
import type { Json } from '@synod/runtime/protocol'
import type { ApplyContext, ReadonlyStore, Store } from '../../replicated/state-machine.ts'
import { namesIn } from '../../replicated/store/store.ts'
import { type MovingShard, placement, placementOfAll } from '../../sharding/shard-map.ts'
import type { AdoptRows, MoveResult, ReleaseRows } from '../commands.ts'
import { addRetainedBytes } from '../dedup/capacity.ts'
import { mergeBucket } from '../dedup/expired-ids.ts'
import { sizeOf } from '../limits.ts'
import type { Operation } from '../operations.ts'
import {
  type ArrivalRow,
  afterPrefix,
  assignmentOf,
  type RecordRow,
  rowKey,
  type SessionRow,
  type Stored,
  table,
} from '../rows.ts'
import { indexedNames } from './placement-index.ts'

/** The order of the rows: floors of sessions, expired ids, answers, values. */
const kinds = ['s', 'x', 'r', 'v'] as const
type Kind = (typeof kinds)[number]

export interface RowPlace {
  readonly kind: Kind
  readonly name: string
}
export interface Portion {
  /** Follows the row at this place. Null: it is the first one. */
  readonly after: RowPlace | null
  readonly rows: readonly (readonly [kind: Kind, name: string, row: unknown])[]
  /** Null if there are no more rows. */
  readonly last: RowPlace | null
  /** The old group's position and clock after all its commands for these rows. */
  readonly position: number
  readonly timeMs: number
  /** [TX41] The new group confirms these values by name, so that the old one deletes them without a scan. Old log entries lack it. */
  readonly isItemized?: true
}

/** A command must hold it. */
export const maxRowBytes = 8 << 20

export interface PortionLimits {
  /** How many names of values are looked at. Any other row counts as `rowCost` of them. */
  readonly rows: number
  readonly bytes: number
}
/** Keeps turns short when rows come from disk. */
export const usualPortion: PortionLimits = { rows: 5_000, bytes: 1 << 20 }
const rowCost = 5
/** Each costs both groups a lookup and a write. */
export const maxPortionRows = 500

type Range = Pick<MovingShard, 'keyspace' | 'from' | 'to'>

/** Only the last row may exceed the bytes. */
export function rowsAfter(
  store: ReadonlyStore,
  shard: Range,
  after: RowPlace | null,
  most = usualPortion,
): Pick<Portion, 'after' | 'rows' | 'last'> {
  const rows: Portion['rows'][number][] = []
  let last: RowPlace | null = null
  let [seen, bytes] = [0, 0]
  for (const kind of kinds.slice(after === null ? 0 : kinds.indexOf(after.kind))) {
    const all = store.table(kind)
    const from = after?.kind === kind ? `${after.name}\u0000` : ''
    const indexed = kind === 'r' || kind === 'v' ? indexedNames(store, shard, kind, from) : undefined
    for (const name of indexed ?? namesAfter(store, shard, kind, after)) {
      last = { kind, name }
      const row = kind === 'v' && !hasItem(shard, name) ? undefined : all.get(name)
      if (row !== undefined && (kind !== 'r' || hasRecord(shard, row as RecordRow))) {
        rows.push([kind, name, row])
        bytes += name.length + sizeOf(row as Json, maxRowBytes)
      }
      seen += kind === 'v' ? 1 : rowCost
      if (seen >= most.rows || bytes >= most.bytes || rows.length >= maxPortionRows)
        return { after, rows, last }
    }
  }
  return { after, rows, last }
}

function namesAfter(store: ReadonlyStore, { keyspace }: Range, kind: Kind, after: RowPlace | null) {
  const first = kind === 'v' ? `${keyspace}/` : ''
  const from = after?.kind === kind ? `${after.name}\u0000` : first
  return namesIn(store.table(kind), from, first === '' ? undefined : afterPrefix(first))
}

function hasItem(shard: Range, item: string): boolean {
  return isWithin(shard, placement(item.slice(shard.keyspace.length + 1)))
}

function hasRecord(shard: Range, { at }: RecordRow): boolean {
  return at === undefined || isWithin(shard, at)
}

function isWithin({ from, to }: Range, at: number): boolean {
  return at >= from && at < to
}

/** Whether keys with this prefix may lie in the shard. */
export function mayHold(shard: MovingShard, keyspace: string, prefix: string): boolean {
  const at = placementOfAll(prefix)
  return shard.keyspace === keyspace && (at === undefined || isWithin(shard, at))
}

/** Whether a transaction that is prepared here has yet to finish in the shard. */
export function isInUse(store: ReadonlyStore, shard: MovingShard): boolean {
  const uses = (operation: Operation) =>
    operation.op === 'scan'
      ? mayHold(shard, operation.keyspace, operation.prefix)
      : operation.keyspace === shard.keyspace &&
        ('ranges' in operation || isWithin(shard, placement(operation.key)))
  for (const [, { operations }] of table.prepared(store).scan()) {
    if (operations.some(({ operation }) => uses(operation))) return true
  }
  return false
}

/** [SH11] Only values leave: answers may also belong to other shards. */
export function applyRelease(
  store: Store,
  { since, after, last, items }: ReleaseRows,
  { index }: ApplyContext,
): MoveResult | null {
  const moving = assignmentOf(store)?.moving
  if (moving?.source.since !== since) return null
  const gone: string[] = []
  if (last?.kind === 'v') {
    const values = table.values(store)
    for (const name of items ?? namesAfter(store, moving, 'v', after)) {
      if (name > last.name) break
      if (hasItem(moving, name) && values.has(name)) gone.push(name)
    }
    for (const name of gone) values.delete(name)
  }
  return { forgotten: gone.length, position: index }
}

/** How far the shard has come. Undefined if none comes in this move. */
export function arrivalOf(store: ReadonlyStore, since: number): ArrivalRow | undefined {
  if (assignmentOf(store)?.moving?.source.since !== since) return undefined
  const row = store.get(rowKey.arrival) as ArrivalRow | undefined
  return row?.since === since ? row : { since, last: null, after: null, isOver: false }
}

/** [SH11, TX36] Each portion counts once, in its order. */
export function applyAdopt(store: Store, command: AdoptRows, context: ApplyContext): MoveResult | null {
  const { since, after, rows, last, timeMs } = command
  if (!isNext(store, command)) return null
  const laterMs = context.timeMs - timeMs
  for (const [kind, name, row] of rows) {
    if (kind === 'v') table.values(store).put(name, row as Stored)
    else if (kind === 'r') adoptRecord(store, name, row as RecordRow, laterMs)
    else if (kind === 's') adoptSession(store, name, row as SessionRow, laterMs)
    else mergeBucket(store, name, row as readonly number[])
  }
  const items = command.isItemized && rows.filter(([kind]) => kind === 'v').map(([, name]) => name)
  const next: ArrivalRow = { since, last, after, isOver: last === null, ...(items && { items }) }
  store.put(rowKey.arrival, next)
  return { forgotten: 0, position: context.index }
}

/** Whether these rows follow those that have come. */
export function isNext(store: ReadonlyStore, { since, after }: Pick<AdoptRows, 'since' | 'after'>): boolean {
  const arrival = arrivalOf(store, since)
  if (arrival === undefined || arrival.isOver) return false
  return arrival.last?.kind === after?.kind && arrival.last?.name === after?.name
}

/** `laterMs`: what this group's clock shows more than the old one's. */
function adoptRecord(store: Store, tx: string, row: RecordRow, laterMs: number): void {
  const records = table.records(store)
  const own = records.get(tx)
  if (own?.outcome !== undefined) return
  const { retainUntilMs, bytes = 0 } = row
  records.put(tx, {
    ...row,
    closed: Math.max(row.closed, own?.closed ?? 0),
    timeMs: row.timeMs + laterMs,
    ...(retainUntilMs !== undefined && { retainUntilMs: retainUntilMs + laterMs }),
  })
  addRetainedBytes(store, bytes - (own?.bytes ?? 0))
}

function adoptSession(store: Store, session: string, row: SessionRow, laterMs: number): void {
  const sessions = table.sessions(store)
  const own = sessions.get(session)
  if ((own?.floor ?? 0) < row.floor) sessions.put(session, { floor: row.floor, timeMs: row.timeMs + laterMs })
}

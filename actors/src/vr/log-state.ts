/** The state of the log actor, its rows, and the delivery of committed values to the replica. */
import {
  assert,
  ChurnMap,
  linkTimeoutMs,
  type NodeId,
  type Outbox,
  type Rows,
  type Start,
} from '@synod/runtime/protocol'
import type { Abstention } from '../replicated/abstention.ts'
import type { Incarnations } from '../replicated/incarnations.ts'
import type { LogConfig } from '../replicated/log.ts'
import type { Backpressure } from '../replicated/log-backpressure.ts'
import { compactionPoint } from '../replicated/log-compaction.ts'
import { type Eviction, evict, evictedRow, removeEntries, residentLimit } from '../replicated/log-eviction.ts'
import { hasEnded } from '../replicated/log-lifecycle.ts'
import {
  allSlots,
  replayChunk,
  slotKey,
  slotOf,
  storedRows,
  withoutFrame,
} from '../replicated/log-storage.ts'
import type { LogTuning } from '../replicated/log-tuning.ts'
import { initialView, type Member, memberOf, toReplica } from './member.ts'
import type { Cause, Entry, LogSummary } from './messages.ts'

export interface LogState extends Abstention, Backpressure {
  readonly member: Member

  // Durable.
  view: number
  /** The last view whose initial log this member stored completely. Its status is normal if this equals `view`. */
  lastNormal: number
  /** The entries after `base`, up to `op`, without gaps, except the evicted ones. */
  readonly entries: Map<number, Entry>
  base: number
  op: number
  lives: Incarnations
  /** False from a loss of durable state until recovery completes. */
  votes: boolean
  hasEnded: boolean

  // Volatile.
  /** Entries up to here are committed. The rows record this number with a delay. */
  commit: number
  /** Entries up to here are committed, or equal those of the log that this member copies. */
  matched: number
  /** The highest commit-number that the primary of this view has announced. */
  announced: number
  bytes: number
  readonly eviction: Eviction
  /** The primary of this view, once it has started the view. */
  leader: NodeId | undefined
  previousLeader: NodeId | undefined
  ticks: number
  /** The time of the last message from a primary, and the tick at which this view times out. */
  heardMs: number
  timeoutTick: number
  /** When the timeout was last reset, or entries last arrived. */
  progressTick: number
  /** Views entered since the last message from a primary. */
  failedViews: number
  /** The reason for the view change, unless it is a timeout. */
  cause: Cause | undefined
  /** Member → the tick of its last `startViewChange`. */
  readonly suspicions: Map<NodeId, number>
  /** Present while this member collects `doViewChange` or `recoveryResponse` messages. */
  summaries: Map<NodeId, LogSummary> | undefined
  readonly nonce: number
  transfer: Transfer | undefined
  /** Uncommitted entries that arrived before their predecessors. The primary's window bounds them. */
  readonly early: Map<number, Entry>
  /** Member that is catching up → the first entry that it needs, and the tick of its request. */
  readonly leases: Map<NodeId, { readonly from: number; readonly tick: number }>
  /** The last slot delivered to the replica; undefined until it requests more. */
  delivered: number | undefined
  isDeliveryScheduled: boolean
  flushed: number
  /** The primary actor has led since this actor started. So `votes` is durable, and `follow` need not wait. */
  hasLed?: true
  /** The next tick continues to erase the log. */
  isTrimming?: boolean
}

/** Copies the log of `node` up to `op`, as long as that log has this `view` and `lastNormal`. */
export interface Transfer extends Pick<LogSummary, 'view' | 'lastNormal' | 'op'> {
  readonly node: NodeId
  /** Ticks since the last progress or response. */
  idleTicks: number
  /** Whether a request has no response yet. */
  isPending?: boolean
}

type EntryRow = readonly [view: number, value: Uint8Array, commit: number]
type ViewRow = readonly [view: number, lastNormal: number]

export function loadLog(start: Start<LogConfig>, rows: Rows, out: Outbox): LogState {
  const member = memberOf(start)
  const [view, lastNormal] = (rows.get('view') as ViewRow | undefined) ?? [initialView(member), 0]
  const base = (rows.get('base') as number | undefined) ?? member.after?.slot ?? 0
  const entries = new ChurnMap<number, Entry>()
  const eviction = { slot: 0, bytes: 0 }
  let commit = Math.max(base, (rows.get('commit') as number | undefined) ?? 0)
  let bytes = 0
  for (const [key, row] of rows.entries(allSlots)) {
    const [preparedIn, value, committed] = row as EntryRow
    entries.set(slotOf(key), { view: preparedIn, value: withoutFrame(value) })
    commit = Math.max(commit, committed)
    bytes += value.length
    evict(
      { entries, eviction, bytes, base, chosen: commit },
      residentLimit({ eviction, base }, member.tuning),
    )
  }
  const op = Math.max(base, eviction.slot) + entries.size
  const intactIn = [member.config.born?.[start.node], rows.get('recovered')]
  const votes = !start.amnesiac || intactIn.includes(start.incarnation)
  return {
    ...{ member, view, lastNormal, entries, base, op, votes, commit, bytes, eviction },
    lives: (rows.get('lives') as Incarnations | undefined) ?? {},
    hasEnded: hasEnded(rows),
    matched: votes && lastNormal === view ? op : commit,
    announced: 0,
    leader: undefined,
    previousLeader: undefined,
    ticks: 0,
    heardMs: start.now.monotonicMs,
    timeoutTick: 0,
    progressTick: 0,
    failedViews: 0,
    cause: undefined,
    suspicions: new Map(),
    summaries: undefined,
    nonce: Math.floor(out.random() * 2 ** 48),
    transfer: undefined,
    early: new Map(),
    leases: new Map(),
    delivered: undefined,
    isDeliveryScheduled: false,
    flushed: 0,
  }
}

export function storedValues(rows: Rows, after: number): Uint8Array[] {
  return storedRows<EntryRow>(rows, after).map(([, value]) => value)
}

export function summaryOf({ view, lastNormal, base, commit, op, lives, member }: LogState): LogSummary {
  return { view, lastNormal, base, commit, op, life: member.life, lives }
}

export function saveView({ view, lastNormal }: LogState, out: Outbox): void {
  out.save('view', [view, lastNormal] satisfies ViewRow)
}

/** [VR6] Stores the entry that follows `matched`. Existing entries are removed only if they conflict with it. */
export function storeNext(state: LogState, { view, value }: Entry, out: Outbox): void {
  const op = state.matched + 1
  if (state.entries.get(op)?.view !== view) {
    truncate(state, out)
    state.entries.set(op, { view, value: withoutFrame(value) })
    state.bytes += value.length
    state.op = op
    out.save(slotKey(op), [view, value, state.commit] satisfies EntryRow)
  }
  state.matched = op
}

/** Removes the entries after `matched`. */
export function truncate(state: LogState, out: Outbox): void {
  assert(state.matched >= state.commit, 'VR6: committed entries are never replaced')
  erase(state, state.matched + 1, state.op, out)
  state.op = state.matched
}

/** [PX40] Reads an evicted entry from disk. */
function entryAt(state: LogState, op: number, out: Outbox): Entry | undefined {
  const row = evictedRow<EntryRow>(state, op, out)
  return row === undefined ? state.entries.get(op) : { view: row[0], value: row[1] }
}

function bytesAt(state: LogState, op: number, out: Outbox): number {
  return entryAt(state, op, out)?.value.length ?? 0
}

function erase(state: LogState, from: number, to: number, out: Outbox): void {
  if (from > to) return
  state.bytes -= removeEntries(state, from, to, op => bytesAt(state, op, out))
  out.erase({ from: slotKey(from), to: slotKey(to + 1) })
}

/** The replica's durable state includes everything up to `base`, which may lie beyond the end of the log. */
export function advanceBase(state: LogState, base: number, out: Outbox): void {
  erase(state, state.base + 1, Math.min(base, state.op), out)
  state.base = base
  state.commit = Math.max(state.commit, base)
  state.matched = Math.max(state.matched, base)
  state.op = Math.max(state.op, base)
  out.save('base', base)
  toReplica(state.member, { type: 'log.compacted', base }, out)
}

export function compact(state: LogState, out: Outbox): void {
  const { entries, bytes, commit, leases, member } = state
  for (const [node, { tick }] of leases) {
    if ((state.ticks - tick) * member.tuning.heartbeatMs > member.tuning.leaseMs + linkTimeoutMs(out, node))
      leases.delete(node)
  }
  const limit = Math.min(state.flushed, state.delivered ?? commit)
  const firstLeased = Math.min(...Array.from(leases.values(), ({ from }) => from))
  const { base, stoppedBy } = compactionPoint(
    {
      bytesAt: op => bytesAt(state, op, out),
      evicted: state.eviction.slot,
      retention: state.retention,
      bytes,
      base: state.base,
      chosen: commit,
      limit,
      firstLeased,
    },
    member.tuning,
  )
  state.isTrimming = stoppedBy === 'trimBytes'
  if (base > state.base) advanceBase(state, base, out)
  evict(
    { entries, eviction: state.eviction, bytes: state.bytes, base, chosen: commit },
    residentLimit(state, member.tuning),
  )
}

/** [VR7] As many entries as fit into one message. Empty if `from` is not in the log. */
export function chunkOf(
  state: LogState,
  from: number,
  to: number,
  out: Outbox,
  { chunkSlots, chunkBytes }: Pick<LogTuning, 'chunkSlots' | 'chunkBytes'> = state.member.tuning,
): Entry[] {
  const chunk: Entry[] = []
  for (let op = from, bytes = 0; op <= to && chunk.length < chunkSlots; op++) {
    const entry = entryAt(state, op, out)
    if (entry === undefined) break
    bytes += entry.value.length
    if (bytes > chunkBytes && chunk.length > 0) break
    chunk.push({ view: entry.view, value: entry.value })
  }
  return chunk
}

/** A backup delivers in a later turn, so that applying values does not delay its acknowledgement. */
export function advanceCommit(state: LogState, out: Outbox): void {
  state.commit = Math.max(state.commit, Math.min(state.announced, state.matched))
  if (state.leader === state.member.node) deliver(state, out)
  else if (!state.isDeliveryScheduled && (state.delivered ?? state.commit) < state.commit) {
    state.isDeliveryScheduled = true
    out.setTimer('deliver', state.member.tuning.lagMs)
  }
}

export function deliver(state: LogState, out: Outbox): void {
  const { delivered, commit, member } = state
  if (delivered === undefined || delivered >= commit) return
  const limits = commit - delivered > member.tuning.window ? replayChunk : member.tuning
  const values = chunkOf(state, delivered + 1, commit, out, limits).map(({ value }) => value)
  assert(values.length > 0, 'VR11: the log retains undelivered entries')
  const more = delivered + values.length < commit
  state.delivered = more ? undefined : commit
  const chosen = Math.max(commit, state.announced)
  toReplica(member, { type: 'log.decided', from: delivered + 1, values, more, chosen }, out)
}

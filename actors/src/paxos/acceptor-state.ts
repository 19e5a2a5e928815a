/**
 * The state of an acceptor, and its rows: the memory of the protocol. Each slot has a row with the accepted value. The
 * replica beside the acceptor keeps no copy of the log.
 */
import { assert, ChurnMap, type NodeId, type Outbox, type Rows, type Start } from '@synod/runtime/protocol'
import type { Abstention } from '../replicated/abstention.ts'
import type { Incarnations } from '../replicated/incarnations.ts'
import type { FromLog } from '../replicated/log.ts'
import type { Backpressure } from '../replicated/log-backpressure.ts'
import { type Eviction, evict, evictedRow, removeEntries, residentLimit } from '../replicated/log-eviction.ts'
import { eraseLog, hasEnded } from '../replicated/log-lifecycle.ts'
import { allSlots, slotKey, slotOf, storedRows, withoutFrame } from '../replicated/log-storage.ts'
import { type Ballot, compareBallots, noBallot, type Pvalue } from './ballot.ts'
import { type PaxosConfig, type PaxosMembership, type PaxosTuning, placeOf, remembers } from './config.ts'
import type { ProposerMessage, Vote } from './messages.ts'

export interface Entry {
  readonly ballot: Ballot
  readonly value: Uint8Array
}

export interface AcceptorState extends Abstention, Backpressure {
  readonly place: PaxosMembership

  // Durable.
  promise: Ballot
  /** Accepted values, by slot, above `base`, except the evicted ones. */
  readonly log: Map<number, Entry>
  /** Slots up to here are chosen, applied and flushed by the replica beside us, and erased. */
  base: number
  /** The latest lives of members that lost their memory and recovered with our help (rule PX22). */
  lives: Incarnations
  /** False after a loss of memory, until the acceptor has recovered. Until then it does not vote (amnesia rule). */
  votes: boolean
  /** The group has gone on with another log. This one is silent. */
  hasEnded: boolean

  // Volatile.
  /**
   * Every slot up to here is known to be chosen. For slots above `base`, the log holds the chosen values. The rows
   * record this number with some delay.
   */
  vouched: number
  /** The highest slot in the log, or `base`. */
  top: number
  logBytes: number
  readonly eviction: Eviction
  /** The latest claim of a leader: slots up to `chosen` are chosen. */
  claim: { readonly ballot: Ballot; readonly chosen: number }
  /** The sender of the last valid message of a leader or scout, and its time. */
  leader: NodeId | undefined
  heardAt: number
  /** The last slot that was handed to the replica. Undefined until the replica asks. */
  handed: number | undefined
  /** Chosen slots wait for a timer (rule PX31). */
  holdsBack: boolean
  /** Chosen slots that are missing here, and the member that should have them. */
  catchUp: CatchUp | undefined
  recovery: Recovery | undefined
  /** Member that is catching up → the first slot that it needs (rule PX34). */
  readonly leases: Map<NodeId, number>
  /** The flushed slot, while compaction up to it is incomplete. */
  pendingTrim: number | undefined
}

export interface CatchUp {
  readonly slot: number
  readonly node: NodeId | undefined
  readonly tries: number
  /** The vouched slot when the timer was set. */
  readonly vouched: number
  /** The catch-up has made progress, so `node` is expected to retain the missing slots (rule PX35). */
  readonly hasSource?: true
  /** The member whose response is pending, and for how long (rule PX50). */
  readonly pending?: { readonly node: NodeId; readonly waitedMs: number } | undefined
}

/** A running recovery under the amnesia rule: the answers of the others to this nonce. */
export interface Recovery {
  readonly nonce: string
  readonly answers: Map<NodeId, PromiseProgress>
  readonly union: Map<number, Entry>
  /** For how long each member's response has been pending. */
  readonly waitedMs: Map<NodeId, number>
}
export interface PromiseProgress {
  /** The slot to continue with; undefined when the answer is complete. */
  next: number | undefined
  base: number
  /** The slots after this one can be fetched, although the response omits them (rule PX41). */
  logBase: number
  promise: Ballot
  lives: Incarnations
}

export function startAcceptor(start: Start<PaxosConfig>, rows: Rows): AcceptorState {
  const place = placeOf(start)
  const first = place.after?.slot ?? 0
  const [base, vouched] = (rows.get('base') as readonly [number, number] | undefined) ?? [first, first]
  const promise = rows.get('promise') as readonly [number, string] | undefined
  const used = promise !== undefined || base > first
  const state: AcceptorState = {
    place,
    promise: promise === undefined ? noBallot : { round: promise[0], by: promise[1] },
    log: new ChurnMap(),
    base,
    lives: (rows.get('lives') as Incarnations | undefined) ?? {},
    votes: remembers(start, place) || rows.get('recovered') === start.incarnation,
    hasEnded: hasEnded(rows),
    vouched,
    top: base,
    logBytes: 0,
    eviction: { slot: 0, bytes: 0 },
    claim: { ballot: noBallot, chosen: 0 },
    leader: undefined,
    heardAt: used && place.others.length > 0 ? start.now.monotonicMs : Number.NEGATIVE_INFINITY,
    handed: undefined,
    holdsBack: false,
    catchUp: undefined,
    recovery: undefined,
    leases: new Map(),
    pendingTrim: undefined,
  }
  for (const [key, row] of rows.entries(allSlots)) readSlot(state, key, row)
  return state
}

export function endAcceptor(state: AcceptorState, out: Outbox): void {
  state.hasEnded = true
  state.votes = false
  state.log.clear()
  state.base = state.vouched = state.top
  state.logBytes = 0
  eraseLog(state.place.after, out)
  for (const timer of ['catchUp', 'held', 'recover']) out.cancelTimer(timer)
}

type SlotRow = readonly [round: number, by: string, value: Uint8Array, vouched: number]

function readSlot(state: AcceptorState, key: string, row: unknown): void {
  const [round, by, value, vouched] = row as SlotRow
  remember(state, slotOf(key), { ballot: { round, by }, value })
  state.vouched = Math.max(state.vouched, vouched)
  evictValues(state)
}

function evictValues({ log, eviction, logBytes, base, vouched, place }: AcceptorState): void {
  evict(
    { entries: log, eviction, bytes: logBytes, base, chosen: vouched },
    residentLimit({ eviction, base }, place.tuning),
  )
}

/** [PX40] Reads an evicted entry from disk. */
export function entryAt(state: AcceptorState, slot: number, out: Outbox): Entry | undefined {
  const row = evictedRow<SlotRow>(state, slot, out)
  return row === undefined ? state.log.get(slot) : { ballot: { round: row[0], by: row[1] }, value: row[2] }
}

export function bytesAt(state: AcceptorState, slot: number, out: Outbox): number {
  return entryAt(state, slot, out)?.value.length ?? 0
}

/** What a log has stored, for somebody who reads it at rest. */
export function storedValues(rows: Rows, after: number): Uint8Array[] {
  return storedRows<SlotRow>(rows, after).map(([, , value]) => value)
}

/** Stores the value in memory only. */
export function remember(state: AcceptorState, slot: number, { ballot, value }: Entry): void {
  state.logBytes += value.length - (state.log.get(slot)?.value.length ?? 0)
  state.log.set(slot, { ballot, value: withoutFrame(value) })
  if (slot > state.top) state.top = slot
}

/**
 * Stores the value in memory and in a row. The row also records the vouched slot, which costs nothing, and from which a
 * restart replays.
 */
export function store(state: AcceptorState, slot: number, entry: Entry, out: Outbox): void {
  remember(state, slot, entry)
  const row: SlotRow = [entry.ballot.round, entry.ballot.by, entry.value, state.vouched]
  out.save(slotKey(slot), row)
  evictValues(state)
}

/** Drops the log up to `base`, in memory and in the rows. */
export function dropTo(state: AcceptorState, base: number, out: Outbox): void {
  assert(base <= state.vouched, 'only chosen slots are compacted')
  const before = state.base
  if (base > before && state.top > before) {
    const log = { entries: state.log, eviction: state.eviction }
    state.logBytes -= removeEntries(log, before + 1, Math.min(base, state.top), slot =>
      bytesAt(state, slot, out),
    )
    out.erase({ from: slotKey(before + 1), to: slotKey(base + 1) })
  }
  state.base = Math.max(before, base)
  state.top = Math.max(state.top, state.base)
  out.save('base', [state.base, state.vouched])
}

/** Promises never go back. */
export function raisePromise(state: AcceptorState, ballot: Ballot, out: Outbox): void {
  if (compareBallots(ballot, state.promise) <= 0) return
  state.promise = ballot
  out.save('promise', [ballot.round, ballot.by])
}

/** The accepted values from `from` up to `to`, as many as fit into one message. `next` is set if there are more. */
export function pvaluesBetween(
  state: AcceptorState,
  from: number,
  to: number,
  out: Outbox,
  { chunkSlots, chunkBytes }: Pick<PaxosTuning, 'chunkSlots' | 'chunkBytes'> = state.place.tuning,
): { pvalues: Pvalue[]; next?: number } {
  const pvalues: Pvalue[] = []
  let bytes = 0
  for (let slot = Math.max(from, state.base + 1); slot <= Math.min(to, state.top); slot++) {
    const entry = entryAt(state, slot, out)
    if (entry === undefined) continue
    if (pvalues.length === chunkSlots || (pvalues.length > 0 && bytes + entry.value.length > chunkBytes)) {
      return { pvalues, next: slot }
    }
    pvalues.push({ slot, ballot: entry.ballot, value: entry.value })
    bytes += entry.value.length
  }
  return { pvalues }
}

export function voteOf(state: AcceptorState): Vote {
  const { incarnation } = state.place
  for (const _ in state.lives) return { incarnation, lives: state.lives }
  return { incarnation }
}

export function toProposer(state: AcceptorState, message: ProposerMessage, out: Outbox): void {
  out.send(state.place.own.proposer, message)
}

export function toReplica(state: AcceptorState, message: FromLog, out: Outbox): void {
  out.send(state.place.own.replica, message)
}

export function sameBytes(left: Uint8Array, right: Uint8Array): boolean {
  if (left.length !== right.length) return false
  for (let at = 0; at < left.length; at++) if (left[at] !== right[at]) return false
  return true
}

/**
 * The state that only a leader has: waiting callers, coordinated transactions, unfinished decisions. All of it is
 * volatile. A new leader starts from the prepared and the unfinished rows, and waiting callers ask again.
 */

import { type Address, ChurnMap, type NodeId, type Request } from '@synod/runtime/protocol'
import type { LockRequest } from '../../concurrency/lock-modes.ts'
import { emptyLockTable, type LockTable } from '../../concurrency/lock-table.ts'
import { type Age, emptyQueue, type WaitQueue } from '../../concurrency/waiting.ts'
import type { LeaderOutbox, Seat } from '../../replicated/state-machine.ts'
import type { FileCheck } from '../../replicated/store/file-check.ts'
import type { ResponseTimes } from '../../retransmission-timer.ts'
import type { Command, PrepareShare, YesVote } from '../commands.ts'
import type { Attempt, Commitment, Lookup, ReadKeys, ScanKeys, Submit, TakeRows, TxKey } from '../messages.ts'
import type { PortionLimits } from '../migration/moved-rows.ts'
import type { Claims } from './locking/claims.ts'
import type { Planner } from './planned.ts'
import { emptyReadOnlyState, type ReadOnlyState } from './read-only/state.ts'
import { noWriteSamples, type WriteSamples } from './write-samples.ts'

/**
 * A waiting caller. For a submit, `send` is the highest of its sends that has arrived; for a lookup, `tag` is its tag.
 */
export interface Caller {
  readonly to: Address | Request
  readonly send: number | undefined
  readonly tag: number | undefined
}

/** `who` identifies the caller; asking again replaces its entry. */
export interface Waiting extends Caller {
  readonly who: string
}

/** The state of a transaction that was submitted here. */
export type TransactionPhase =
  /** Waits for the locks of the own share, and holds nothing. */
  | { readonly at: 'waiting' }
  | {
      readonly at: 'preparing'
      readonly votes: Map<string, YesVote>
      readonly askedAt: number
      sentAt: number
      sends: number
    }
  /** A command is proposed; the log decides. */
  | { readonly at: 'proposed' }
  /** The abort of this attempt is proposed. */
  | { readonly at: 'closing'; readonly then: AfterClosing }
  | { readonly at: 'backoff'; readonly endsAt: number }
export type AfterClosing = 'retry' | 'unavailable' | 'overloaded' | 'atCapacity' | 'wrongEpoch'

export interface Running {
  readonly tx: TxKey
  readonly submit: Submit
  readonly age: Age
  /** When this leader began the transaction, by its monotonic clock. */
  readonly beganAt: number
  readonly askers: Waiting[]
  attempt: number
  deadlineAt: number
  /** Whether participants may have prepared this attempt. */
  asked: boolean
  phase: TransactionPhase
}

/** The address for the vote, and the nonce to repeat in it. */
export interface VoteAsker {
  readonly to: Address
  readonly nonce: number
}
export type PreparedShare = Pick<
  PrepareShare,
  'tx' | 'attempt' | 'age' | 'coordinator' | 'participants' | 'operations'
>
/** A share of a transaction that another group coordinates. */
export interface ShareState {
  prepare: PreparedShare & { readonly epoch?: number }
  /** Undefined if nobody has asked this leader for a vote. */
  asker: VoteAsker | undefined
  phase: 'waiting' | 'proposed' | 'prepared'
  /** When the coordinator last asked for the vote, and when to ask it for the decision. */
  askedAt: number
  inquireAt: number
  /** The decision was requested, and there is no answer yet. */
  inquired: boolean
}

/** A decision that some groups have not replicated yet. */
export interface Owed {
  readonly attempt: Attempt
  readonly commit: boolean
  readonly groups: Map<string, { readonly prepared: number; saidAt: number; dueAt: number; sends: number }>
}

export interface PendingRead {
  readonly message: ReadKeys | ScanKeys
  readonly asker: Address | Request
  readonly arrivedAt: number
  /** Undefined until the read point is confirmed. Then the prepared transactions that must finish first. */
  waitsFor: Set<TxKey> | undefined
}

export interface LeaderOptions {
  readonly planner?: Planner | undefined
  /** For tests, whose shards are small. */
  readonly portion?: PortionLimits | undefined
}

export interface LeaderState {
  /** Undefined if there are no plans. */
  readonly planner: Planner | undefined
  /** Of a shard that leaves. */
  readonly portion: PortionLimits | undefined
  /** [TX24] Different for each leader. */
  readonly nonce: number
  /** The monotonic time of the current event. */
  nowMs: number
  /** How far the age clock is ahead of the group's clock. */
  ageAheadMs: number
  readonly table: LockTable
  readonly queue: WaitQueue
  /** Locks that were freed or given up during this event. At its end, the queue is served with them. */
  readonly freed: LockRequest[]
  readonly running: Map<TxKey, Running>
  readonly shares: Map<TxKey, ShareState>
  /** By `attemptKey`. */
  readonly owed: Map<string, Owed>
  /** Contents of the next flush: one `finish` per group. */
  readonly finishes: Map<string, { commit: Commitment[]; abort: Attempt[] }>
  /** Attempts that these groups have finished; the next batch forgets them. */
  readonly paid: (Attempt & { readonly group: string })[]
  readonly reads: Map<number, PendingRead>
  readonly claims: Claims
  readonly readOnly: ReadOnlyState
  /** Lookups that wait for a read point. */
  readonly lookups: Map<number, { readonly lookup: Lookup; readonly tx: TxKey; readonly asker: Caller }>
  /** Prepared transaction → reads that wait for it. */
  readonly readers: Map<TxKey, Set<number>>
  nextToken: number
  /** [TX28] The bytes of large answers to other nodes, less the bytes that may have left since. */
  readonly outflow: { bytes: number; atMs: number }
  /** Believed leaders of other groups. */
  readonly routes: Map<string, NodeId>
  readonly redirects: Map<string, number>
  /** When each group's leader was last heard, and when another member was last chosen instead. */
  readonly heardAt: Map<string, number>
  readonly turnedAt: Map<string, number>
  /** Nodes that are away, or seem to be. */
  readonly down: Set<NodeId>
  /** Groups that were asked for decisions and have not answered. */
  readonly silent: Set<string>
  /** Groups in doubt about undecided transactions. They are told once the abort is in the log. */
  readonly inquirers: Map<TxKey, Set<string>>
  /** The senders of proposed finishes: coordinator group → address. */
  readonly finishers: Map<string, Address>
  readonly answerTimes: ResponseTimes
  /** When each waiter last sent a wound, so that its victims get time to give way. */
  readonly woundAt: Map<TxKey, number>
  readonly assigners: Set<Address>
  /** When the rows of a shard that comes here were last asked for. */
  rowsAskedAt: number
  /** Who waits for rows of a shard that leaves, until nobody uses them. */
  taker: { readonly from: Address; readonly message: TakeRows } | undefined
  moveCheck?: (FileCheck & { readonly move: string | number | undefined }) | undefined
  /** Shard → how many changes were asked for, since this leader began. For readers only. */
  readonly changes: Map<string, number>
  readonly heat: WriteSamples
  armed: { tick: boolean; flush: boolean }
  forgetAt: number
  /** [PG2] The running scan of the stored responses. */
  redaction?: { readonly completes: number; cursor: string } | undefined
  readonly sweep: { records: string; tombstones: string; sessions: string; pages: number }
  /** For metrics. `keys`: as of the last complete sweep of the records; `keysSeen`: in the current one. */
  readonly idempotency: {
    keys: number | undefined
    /** Undefined if the current sweep began under another leader. */
    keysSeen: number | undefined
    /** It depends on the cluster version. */
    capacityBytes: number
    expiredResults: number
    rejections: number
  }
}

/** The data that the functions of a leader side work with, during one event. */
export interface Turn {
  readonly state: LeaderState
  readonly seat: Seat
  readonly out: LeaderOutbox<Command>
}

/** `random`: in [0, 1). */
export function emptyState(random: number, { planner, portion }: LeaderOptions = {}): LeaderState {
  return {
    planner,
    portion,
    nonce: Math.floor(random * 2 ** 32),
    nowMs: 0,
    ageAheadMs: 0,
    table: emptyLockTable(),
    queue: emptyQueue(),
    freed: [],
    running: new ChurnMap(),
    shares: new ChurnMap(),
    owed: new ChurnMap(),
    finishes: new Map(),
    paid: [],
    reads: new ChurnMap(),
    claims: { table: emptyLockTable(), queue: emptyQueue(), all: new Map(), freed: [] },
    readOnly: emptyReadOnlyState(),
    lookups: new Map(),
    readers: new Map(),
    nextToken: 1,
    outflow: { bytes: 0, atMs: 0 },
    routes: new Map(),
    redirects: new Map(),
    heardAt: new Map(),
    turnedAt: new Map(),
    down: new Set(),
    silent: new Set(),
    inquirers: new Map(),
    finishers: new Map(),
    answerTimes: new Map(),
    woundAt: new Map(),
    assigners: new Set(),
    rowsAskedAt: 0,
    taker: undefined,
    changes: new Map(),
    heat: noWriteSamples(),
    armed: { tick: false, flush: false },
    forgetAt: 0,
    sweep: { records: '', tombstones: '', sessions: '', pages: 0 },
    idempotency: { keys: undefined, keysSeen: 0, capacityBytes: 0, expiredResults: 0, rejections: 0 },
  }
}

export function attemptKey({ tx, attempt }: Attempt): string {
  return `${tx}#${attempt}`
}

/** All in milliseconds. */
export const tuning = {
  tickMs: 25,
  resendMs: 200,
  resendMaxMs: 1_000,
  woundAfterMs: 30,
  woundAgainMs: 100,
  inDoubtMs: 1_000,
  /** Used while the coordinating group has no leader: an election takes about this long. */
  inquireAgainMs: 100,
  /** A queued share is dropped if its coordinator has not asked again for this long. */
  abandonedMs: 5_000,
  finishAgainMs: 300,
  /** An abort is sent this many times; after that, a participant in doubt asks. */
  abortSends: 3,
  rowsAgainMs: 1_000,
  forgetEveryMs: 250,
  forgetBatch: 500,
  readPatienceMs: 10_000,
  /** A claim lasts this long, and less if somebody waits who has tried for longer. */
  claimMs: 1_000,
  claimBeforeOlderMs: 500,
  backoffMs: 20,
  puzzledMs: 20,
} as const

export function armTick({ state, out }: Turn): void {
  if (state.armed.tick) return
  state.armed.tick = true
  out.setTimer('tick', tuning.tickMs)
}

export function armFlush({ state, out }: Turn): void {
  if (state.armed.flush) return
  state.armed.flush = true
  out.setTimer('flush', 0)
}

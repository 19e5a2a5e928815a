/**
 * The state of the session actor. All of it is volatile: after a restart of the node no callers are left, and the
 * session gets a new id. An `Ask` is a request to the session; a `Call` is a message that the session sends to a group
 * for it.
 */

import type { Json, NodeId, Outbox } from '@synod/runtime/protocol'
import type { CutMark } from '../replicated/cut-mark.ts'
import type { Endorsement } from '../replicated/endorsement.ts'
import type { RelayRoutes } from '../replicated/relay-routes.ts'
import type { ResponseTimes } from '../retransmission-timer.ts'
import type { ShardMap } from '../sharding/shard-map.ts'
import type { Claim, KeysScanned, Share, TxKey } from '../transactions/messages.ts'
import type { Operation, TxId } from '../transactions/operations.ts'
import type { Caller } from './caller.ts'
import type { SessionRequest, Staleness } from './messages.ts'

export interface SessionLimits {
  /** The most requests at a time. Further ones are refused as overloaded. */
  readonly asks: number
  /** The most operations in one transaction. */
  readonly operations: number
  /** The operations in a chunk of a bulk, and the chunks in flight per group. */
  readonly chunk: number
  readonly window: number
}
export const defaultLimits: SessionLimits = { asks: 10_000, operations: 1_000, chunk: 500, window: 3 }

export interface SessionConfig {
  /** The map to start from. It may be outdated; the groups will say so. */
  readonly map: ShardMap
  readonly limits?: Partial<SessionLimits> | undefined
  /** By replication protocol: the type of the actor that endorses reads. */
  readonly endorsingLogs?: Readonly<Record<string, string>>
}

export interface SessionState {
  readonly node: NodeId
  readonly limits: SessionLimits
  map: ShardMap
  own: OwnSession
  /** The node that was last seen to lead each group. */
  readonly leaders: Map<string, NodeId>
  /** When an answer last confirmed that leader. */
  readonly heardAt: Map<string, number>
  /** The leader of each group by the last election or final response. Unlike `leaders`, it ignores hints. */
  readonly confirmedLeaders: Map<string, NodeId>
  readonly endorsingLogs: Readonly<Record<string, string>>
  /** The groups whose log on this node has not responded to `endorse`, and when it was last tried. */
  readonly silentLogs: Map<string, number>
  readonly detours: RelayRoutes
  /** The last cut of which it has heard (../replica/SPEC.md, RP9). */
  cut: CutMark | undefined
  /** Nodes that are away, according to hints. */
  readonly down: Set<NodeId>
  readonly asks: Map<number, Ask>
  readonly calls: Map<number, SessionCall>
  /** The call of each open submit, so that a client's retry joins it. */
  readonly submits: Map<TxKey, number>
  /** The call that fetches the map, if one is open. */
  mapCall: number | undefined
  readonly answerTimes: ResponseTimes
  /** Added to every number that others see: the tags of calls and of their sends. */
  readonly firstTag: number
  /** Numbers asks, calls and sends, from 1. Small numbers are found quickly in maps. */
  nextNumber: number
  ticking: boolean
}

/** The session that assigns ids to transactions without one (RIFL). */
export interface OwnSession {
  /** The prefix of all session ids from this start of the node. */
  readonly base: string
  readonly id: string
  nextSequence: number
  /** Sequence numbers without a final answer, in order. */
  readonly open: Set<number>
}

interface AskBase {
  readonly number: number
  readonly asker: Caller
  readonly deadlineAt: number
}
type Value = { readonly value: Json; readonly version: number }
export type Key = { readonly keyspace: string; readonly key: string }

export type TransactAsk = AskBase & { readonly kind: 'transact'; readonly id: TxId }
export type LookupAsk = AskBase & {
  readonly kind: 'lookup'
  readonly id: TxId
  /** The first key of the transaction's operations, whose group coordinated it. */
  readonly keyspace: string
  readonly key: string
  readonly fingerprint: string | undefined
  /** The lookup's own call. Undefined while it waits for a transaction that is running here. */
  call: number | undefined
}
export type ReadAsk = AskBase & {
  readonly kind: 'read'
  readonly keys: readonly Key[]
  readonly fast: boolean
  readonly maxAgeMs: number | undefined
  /** Of the parts read so far. Undefined without `maxAgeMs`. */
  staleness: Staleness | undefined
  /** `sinceAt`: when the caller began to try. */
  claim: (Pick<Claim, 'holder' | 'over'> & { readonly sinceAt: number }) | undefined
  /** [EX16] Groups that are asked after the present one, with the positions of their keys. */
  readonly later: (readonly [group: string, positions: readonly number[]])[]
  /** By position; undefined until the value has been read. */
  readonly values: (Value | undefined)[]
  missing: number
  /** How many bytes the remaining values may have. */
  room: number
}
export type ScanAsk = AskBase & {
  readonly kind: 'scan'
  readonly request: Extract<SessionRequest, { type: 'scan' }>
  readonly pages: KeysScanned[]
  /** The epoch of the shard map from which the groups were selected. */
  epoch?: number
  missing: number
}
export type BulkAsk = AskBase & {
  readonly kind: 'bulk'
  /** Chunks that have not been sent yet, by group. The next chunk is the last in its list. */
  readonly waiting: Map<string, Operation[][]>
  /** The number of chunks without an answer, including those that have not been sent. */
  left: number
}
export type Ask = TransactAsk | LookupAsk | ReadAsk | ScanAsk | BulkAsk

export type SubmitWork = {
  readonly kind: 'submit'
  readonly id: TxId
  readonly tx: TxKey
  readonly operations: readonly Operation[]
  shares: readonly Share[]
  /** Of the map by which the shares were planned. */
  epoch: number
  readonly firstIncomplete: number
  readonly fingerprint: string | undefined
  readonly retainMs: number | undefined
  /** [TX50] The transaction needs no record. */
  readonly isReadOnly: boolean
  /** The requests that wait for the outcome. */
  readonly asks: number[]
  /** The log has closed the attempts up to this one. */
  after: number
  /** The numbers of sends that may still have an effect. If empty, certainly nothing runs, and nothing will. */
  readonly unsettled: number[]
}
export type LookupWork = {
  readonly kind: 'lookup'
  readonly ask: number
  readonly id: TxId
  readonly tx: TxKey
  readonly fingerprint: string | undefined
  /** Of the map by which the group was chosen. */
  readonly epoch: number
}
export type CallWork =
  | SubmitWork
  | LookupWork
  | { readonly kind: 'read'; readonly ask: number; readonly positions: readonly number[] }
  | { readonly kind: 'scan'; readonly ask: number }
  | { readonly kind: 'map' }

export interface Trouble {
  readonly status: 'unavailable' | 'overloaded'
  readonly detail: string
}

export interface SessionCall {
  readonly number: number
  readonly work: CallWork
  group: string
  readonly beganAt: number
  deadlineAt: number
  /**
   * - `sent`: an answer may come; otherwise the call is sent again at `retryAt`.
   * - `refused`: the last answer was definite, and nothing runs. The call is sent again at `retryAt`, or when a leader
   *   becomes known.
   * - `stale`: planned with a different map than the group's. The call is planned again when the new map arrives.
   * - `local`: a follower read waits at this node's replica. The call is sent to the leader at `retryAt`.
   * - `endorsing`: a linearizable read waits for this node's log, at most until the next tick.
   */
  phase: 'endorsing' | 'local' | 'sent' | 'refused' | 'stale'
  endorsement: Endorsement | undefined
  target: NodeId | undefined
  /** How often the call has been sent. */
  sends: number
  /** The number of the last send. */
  send: number
  /** The number of sends since the last answer. */
  silent: number
  /** When the first of these was sent, or when the call turned to another member because the previous one went away. */
  askedAt: number
  /** The time of the last send, and the factor that stretches its wait, so that calls are not all repeated at once. */
  sentAt: number
  jitter: number
  /**
   * The number of hints followed since the last timer. Two members that name each other must not cause an endless loop.
   */
  hops: number
  retryAt: number
  /** The reason why the call is not done yet, for the answer at the deadline. Undefined if no member has given one. */
  trouble: Trouble | undefined
}

/** The data that a handler works with. */
export interface SessionContext {
  readonly state: SessionState
  readonly nowMs: number
  readonly out: Outbox
}

export function takeNumber(state: SessionState): number {
  const number = state.nextNumber
  state.nextNumber += 1
  return number
}

export function openSubmit(
  { calls, submits }: SessionState,
  tx: TxKey,
): { readonly call: SessionCall; readonly work: SubmitWork } | undefined {
  const number = submits.get(tx)
  const call = number === undefined ? undefined : calls.get(number)
  return call?.work.kind === 'submit' ? { call, work: call.work } : undefined
}

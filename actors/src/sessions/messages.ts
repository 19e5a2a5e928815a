/**
 * Requests to the session actor of a node (`<node>/session/main`), from the gateway and clients, and messages to it
 * from services. The session knows the shard map and the leaders, retries until the deadline, and answers once.
 */
import type { Json, NodeId } from '@synod/runtime/protocol'
import type { ShardMap } from '../sharding/shard-map.ts'
import type { Claim } from '../transactions/messages.ts'
import type { Operation, OperationResult, Outcome, TxId } from '../transactions/operations.ts'

export type SessionRequest =
  /** Runs a transaction exactly once. Without `id`, the session assigns one. Answer: `TransactAnswer`. */
  | {
      readonly type: 'transact'
      readonly operations: readonly Operation[]
      readonly id?: TxId
      /** The client's first sequence number without an answer. Answers below it may be forgotten (RIFL). */
      readonly firstIncomplete?: number
      /** Identifies the request behind the id. A different request under the same id is refused. */
      readonly fingerprint?: string
      /** How long to keep the answer for retries. Default: until `firstIncomplete` passes it. */
      readonly retainMs?: number
      readonly deadlineMs: number
      /** Correlates the answer, if the caller is an actor. */
      readonly tag?: number
    }
  /**
   * Linearizable reads of single keys, without a log write. Answer: `ReadAnswer`. `fast` reads the leader's own state
   * without a quorum round: use it only for values that a later check validates.
   */
  | {
      readonly type: 'read'
      readonly keys: readonly { readonly keyspace: string; readonly key: string }[]
      readonly fast?: boolean
      /** The keys will be changed. The read waits until no other claim on them is before it. */
      readonly claim?: ReadClaim
      /** Allows a follower read of this age. A read with a claim always goes to the leader. */
      readonly maxAgeMs?: number
      readonly deadlineMs: number
      readonly tag?: number
    }
  /** Linearizable per shard. Answer: `ScanAnswer`. */
  | {
      readonly type: 'scan'
      readonly keyspace: string
      readonly prefix: string
      readonly after?: string
      readonly limit: number
      /** Allows a follower read of this age. */
      readonly maxAgeMs?: number
      readonly deadlineMs: number
      readonly tag?: number
    }
  /**
   * Many operations that are not atomic together. They are split by group and into chunks, each a separate transaction,
   * and are safe to repeat. Answer: `BulkAnswer`.
   */
  | {
      readonly type: 'bulk'
      readonly operations: readonly Operation[]
      readonly deadlineMs: number
      readonly tag?: number
    }
  /**
   * Asks for the outcome of a transaction. Answer: `TransactAnswer`, with `unavailable` if nothing is known of it.
   * `key` is the first key of the operations, whose shard coordinated the transaction.
   */
  | {
      readonly type: 'lookup'
      readonly id: TxId
      /** If the id has a record of a different request, the answer is `conflictingRequest`. */
      readonly fingerprint?: string
      readonly keyspace: string
      readonly key: string
      readonly deadlineMs: number
      readonly tag?: number
    }
  /**
   * Asks what this node believes about shards and leaders: hints for clients that want to ask the right node. Answer:
   * `RoutesAnswer`.
   */
  | { readonly type: 'routes'; readonly deadlineMs: number; readonly tag?: number }

/** [EX41] From the host: the replica on this node has learned who leads its group. */
export interface LeaderElected {
  readonly type: 'leaderElected'
  readonly group: string
  readonly leader: NodeId
}

export type ReadClaim = Pick<Claim, 'holder' | 'triedMs' | 'over'>

/** Part of the response to a request with `maxAgeMs`. */
export interface Staleness {
  /** The response includes every write that was acknowledged more than this long before the request. */
  readonly ageMs: number
  /** Whether all parts were follower reads on this node. */
  readonly local: boolean
}

export type SessionAnswer = TransactAnswer | ReadAnswer | ScanAnswer | BulkAnswer | RoutesAnswer
export interface RoutesAnswer {
  readonly type: 'routes'
  readonly node: NodeId
  readonly map: ShardMap
  /** Group → the node that leads it. */
  readonly leaders: Readonly<Record<string, NodeId>>
  readonly tag?: number
}
export interface BulkAnswer {
  readonly type: 'bulkDone'
  readonly status: 'ok' | 'unavailable' | 'overloaded' | 'refused'
  readonly detail: string
  /** Some chunks were sent, so a part of the bulk may be done even if it failed. Missing if nothing was sent. */
  readonly begun?: true
  readonly tag?: number
}
export interface TransactAnswer {
  readonly type: 'transacted'
  readonly id: TxId
  readonly outcome: Outcome
  readonly tag?: number
}
export type ReadAnswer =
  | {
      readonly type: 'read'
      readonly status: 'ok'
      readonly values: readonly { readonly value: Json; readonly version: number }[]
      /** See `Staleness`. Eventual keyspaces also state an age without `maxAgeMs`. */
      readonly ageMs?: number
      readonly local?: boolean
      readonly tag?: number
    }
  | {
      readonly type: 'read'
      readonly status: 'unavailable' | 'overloaded' | 'refused'
      /** Set if a read of fewer keys can succeed. */
      readonly reason?: 'tooLarge'
      readonly detail: string
      readonly tag?: number
    }
export type ScanAnswer =
  | {
      readonly type: 'scanned'
      readonly status: 'ok'
      readonly entries: Extract<OperationResult, { entries: unknown }>['entries']
      readonly more: boolean
      /** See `Staleness`. */
      readonly ageMs?: number
      readonly local?: boolean
      readonly tag?: number
    }
  | {
      readonly type: 'scanned'
      readonly status: 'unavailable' | 'overloaded' | 'refused'
      readonly detail: string
      readonly tag?: number
    }

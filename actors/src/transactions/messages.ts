/**
 * The messages of transactions over groups. "Leader" means the leader side of a group's state machine. It is reached at
 * the front door of the leading member; other members answer `notLeader`.
 *
 * This is two-phase commit after Gray. The group of the first key coordinates, and its log holds the decision. SPEC.md
 * has the termination rules.
 */

import type { Json, NodeId } from '@synod/runtime/protocol'
import type { Age } from '../concurrency/waiting.ts'
import type { Endorsement } from '../replicated/endorsement.ts'
import type { NotLeader } from '../replicated/not-leader.ts'
import type { Assign } from '../sharding/messages.ts'
import type { NumberedResult, PrepareShare, RefusedOperation } from './commands.ts'
import type { Portion, RowPlace } from './migration/moved-rows.ts'
import type { Operation, OperationResult, Outcome, Refusal, TxId } from './operations.ts'

/** `session:sequence`. */
export type TxKey = string
/**
 * One try at a transaction. Attempts are numbered from 1, and a decision to abort covers all attempts up to its own.
 */
export interface Attempt {
  readonly tx: TxKey
  readonly attempt: number
}
/** An operation and its position in the client's list. */
export interface Numbered {
  readonly index: number
  readonly operation: Operation
}
/** The operations of a transaction that lie in one group. */
export interface Share {
  readonly group: string
  readonly operations: readonly Numbered[]
}

// ---------------------------------------------------------------- session ⇄ coordinating leader
/** The first share belongs to the coordinating group. */
export interface Submit {
  readonly type: 'submit'
  readonly id: TxId
  readonly shares: readonly Share[]
  /** The epoch of the shard map that the shares were computed with. */
  readonly epoch: number
  readonly firstIncomplete: number
  readonly fingerprint?: string
  readonly retainMs?: number
  /** [TX50] No operation writes, and the caller needs no record. */
  readonly isReadOnly?: true
  /** [EX43] Only for a read-only transaction in one group. */
  readonly endorsement?: Endorsement
  /** Set by the leader that made the operations of a plan: the version of the row. */
  readonly row?: number
  /** How much longer the caller will wait. */
  readonly patienceMs: number
  /**
   * Counts how often the caller has sent this transaction, so that it knows which sends can no longer have an effect.
   */
  readonly send?: number
  /**
   * As far as the caller knows, the attempts up to this number are closed. If the log has closed more, the message is
   * an old copy, late or duplicated, and must start nothing. It is answered with `unavailable` and the last closed
   * attempt.
   */
  readonly after?: number
}
export interface Submitted {
  readonly type: 'submitted'
  readonly id: TxId
  readonly outcome: Outcome
  /** In the answer to a submit: the highest `send` of this caller that had arrived. */
  readonly send?: number
  /** In the answer to a lookup. */
  readonly tag?: number
  /** With `unavailable`: the log has closed the attempts up to this one. */
  readonly closed?: number
}
export interface ReadKeys {
  readonly type: 'readKeys'
  readonly tag: number
  readonly epoch: number
  readonly keys: readonly { readonly keyspace: string; readonly key: string }[]
  /** Read from the leader's own state, without a quorum round and without waiting for prepared writes. */
  readonly fast: boolean
  readonly claim?: Claim
  readonly endorsement?: Endorsement
}
/** [TX29] The caller will change the keys that it reads, and others who claim them wait. */
export interface Claim {
  /** `session/number`. Stands for one claim in each group: a later one replaces it. */
  readonly holder: string
  /** How long the caller has been trying. Who has tried for longest goes first. */
  readonly triedMs: number
  /** How much longer the caller will wait. */
  readonly patienceMs: number
  /** Ends the claim. The answer has no values. */
  readonly over?: true
}
export interface KeysRead {
  readonly type: 'keysRead'
  readonly tag: number
  /** Set only by a follower read. */
  readonly ageMs?: number
  /** There may be fewer values than keys, if the next value would make the answer too large. */
  readonly values: readonly { readonly value: Json; readonly version: number }[]
}
export interface ScanKeys {
  readonly type: 'scanKeys'
  readonly tag: number
  readonly epoch: number
  readonly keyspace: string
  readonly prefix: string
  readonly after?: string
  readonly limit: number
  readonly endorsement?: Endorsement
}
export interface KeysScanned {
  readonly type: 'keysScanned'
  readonly tag: number
  /** Set only by a follower read. */
  readonly ageMs?: number
  readonly entries: Extract<OperationResult, { entries: unknown }>['entries']
  readonly more: boolean
}
/** Asks what this group knows of a transaction. Answered by `Submitted`, with `unavailable` if it knows nothing. */
export interface Lookup {
  readonly type: 'lookup'
  readonly id: TxId
  /** If the id has a record of a different request, the answer is `conflictingRequest`. */
  readonly fingerprint?: string
  /** Repeated in the answer, because an earlier lookup of this id may have a different result. */
  readonly tag: number
  /** Of the shard map by which the group was chosen. Only "nothing known" depends on it. */
  readonly epoch: number
}
/** The shares or keys were placed with another shard map than this group's. Fetch the map and plan again. Definite. */
export interface WrongEpoch {
  readonly type: 'wrongEpoch'
  readonly group: string
  readonly epoch: number
  readonly tx?: TxKey
  readonly tag?: number
  readonly send?: number
  /** Set if the transaction had begun: the log has closed the attempts up to this one. */
  readonly closed?: number
}
/** Too many requests are waiting here already. Definite. */
export interface Overloaded {
  readonly type: 'overloaded'
  /** The reason why asking again soon would not help. */
  readonly detail?: string
  readonly group: string
  readonly tx?: TxKey
  readonly tag?: number
  readonly send?: number
  /** Set if the transaction had begun: the log has closed the attempts up to this one. */
  readonly closed?: number
}

// ---------------------------------------------------------------- coordinating leader ⇄ participating leaders
/** Asks for a vote on a share. */
export interface Prepare {
  readonly type: 'prepare'
  /** Each coordinating leader draws its own number; the vote repeats it. */
  readonly nonce: number
  /** The command that the participant replicates. */
  readonly share: PrepareShare
}
export type Vote = Attempt & { readonly type: 'vote'; readonly nonce: number; readonly group: string } & (
    | {
        readonly vote: 'yes'
        /**
         * The position of the prepare in the participant's history. The commit names it, so that no other prepare is
         * committed.
         */
        readonly prepared: number
        readonly results: readonly { readonly index: number; readonly result: OperationResult }[]
      }
    | { readonly vote: 'no'; readonly reason: Refusal; readonly operation: number; readonly detail: string }
    /** Another attempt is needed: this one was wounded, or the shard map changed. */
    | { readonly vote: 'retry'; readonly why: 'wounded' | 'wrongEpoch' | 'overloaded' }
  )
/** Commits the prepare of this attempt, if it has this position. */
export interface Commitment extends Attempt {
  readonly prepared: number
}
/** All decisions of one turn for one group. Sent again until `finished` arrives. */
export interface Finish {
  readonly type: 'finish'
  readonly coordinator: string
  readonly commit: readonly Commitment[]
  readonly abort: readonly Attempt[]
}
export interface Finished {
  readonly type: 'finished'
  readonly group: string
  readonly attempts: readonly Attempt[]
  /** The participant's age clock. So the coordinator learns of transactions that began elsewhere and compete here. */
  readonly ageMs: number
}
/**
 * A participant in doubt asks for the decision. If there is none and nobody coordinates the attempt, an abort is logged
 * and answered.
 */
export interface Inquire {
  readonly type: 'inquire'
  readonly group: string
  readonly attempts: readonly Attempt[]
}
/** An older transaction waits for this one: abort it, unless it is decided. */
export interface Wound extends Attempt {
  readonly type: 'wound'
  readonly by: TxKey
}

/** [TX52] One attempt of a read-only transaction. `reader` is unique across attempts and leaders. */
export interface ReadAttempt {
  readonly tx: TxKey
  readonly reader: string
}
/** Asks a leader to lock a share in memory, and to evaluate it. */
export interface ReadShare extends ReadAttempt {
  readonly type: 'readShare'
  readonly age: Age
  readonly epoch: number
  readonly operations: readonly Numbered[]
  /** For how long the share may wait for its locks, and for how long it may then hold them. */
  readonly leaseMs: number
}
/** Releases the locks. With `stamp`, the leader first confirms that this evaluation is still current. */
export interface ReleaseShare extends ReadAttempt {
  readonly type: 'releaseShare'
  readonly stamp?: string
}
export interface EvaluatedShare {
  readonly status: 'evaluated'
  /** Identifies the evaluation. A duplicate of `readShare` can cause another one. */
  readonly stamp: string
  readonly results: readonly NumberedResult[]
  readonly refused?: RefusedOperation
}
/** The response to both messages. After `lost`, the transaction needs another attempt. */
export interface ShareRead extends ReadAttempt {
  readonly type: 'shareRead'
  readonly group: string
  readonly result: EvaluatedShare | { readonly status: 'validated' | 'lost' }
}

// ---------------------------------------------------------------- new leader of a shard ⇄ old one
/** [SH11] The rows up to `last` are replicated in the new group, and those up to `after` were before. */
export interface TakeRows {
  readonly type: 'takeRows'
  /** Names the move. */
  readonly since: number
  readonly after: RowPlace | null
  readonly last: RowPlace | null
  /** [TX41] The values of that portion, if it was itemized. */
  readonly items?: readonly string[]
}
export interface MovedRows extends Portion {
  readonly type: 'movedRows'
  readonly since: number
  /** The old one. */
  readonly group: string
}

/** [TX39] An amount that stands for the keys of a keyspace near a position (`placement`). */
export type Mark = readonly [keyspace: string, at: number, amount: number]

/** A request: where do the bytes of the next values lie? `after`: null, and then the `last` of each answer. */
export interface MeasureValues {
  readonly type: 'measure'
  readonly after: string | null
}
export interface Measured {
  readonly type: 'measured'
  readonly marks: readonly Mark[]
  /** Values that no command could carry to another group. */
  readonly tooLarge: readonly Mark[]
  /** Null if there are no more values. */
  readonly last: string | null
  /** While the byte counters are being built (TX42). `progress` is between 0 and 1. */
  readonly counting?: { readonly values: number; readonly progress: number }
}
/** A request: where did the changes of the last minute go? */
export interface AskHeat {
  readonly type: 'heat'
}
export interface Heated {
  readonly type: 'heated'
  readonly group: string
  readonly leader: NodeId
  /** In changes a second. */
  readonly marks: readonly Mark[]
  readonly outgoing: OutgoingStatus
}
export interface OutgoingStatus {
  /** Of the group's assignment. */
  readonly epoch: number
  /** The shard that is next to leave the group. */
  readonly shard?: string
  /** The numbers of its values and records, once they are indexed. */
  readonly rows?: readonly Mark[]
}

/** Lists the current transactions, for operators. Answered by `TransactionsStatus` (status.ts). */
export interface ListTransactions {
  readonly type: 'transactions'
}

export type TransactionMessage =
  | Submit
  | ReadKeys
  | ScanKeys
  | Lookup
  | Prepare
  | Vote
  | Finish
  | Finished
  | Inquire
  | Wound
  | ReadShare
  | ReleaseShare
  | ShareRead
  | NotLeader
  | ListTransactions
  | Assign
  | TakeRows
  | MovedRows
  | MeasureValues
  | AskHeat
export type ToSession = Submitted | KeysRead | KeysScanned | NotLeader | WrongEpoch | Overloaded

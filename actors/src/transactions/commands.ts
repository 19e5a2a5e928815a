/**
 * The commands that a shard's group replicates. Each may be applied more than once, late, or on behalf of a leader that
 * has since been deposed. Its remaining effect depends on the store.
 */
import type { Address } from '@synod/runtime/protocol'
import type { Age } from '../concurrency/waiting.ts'
import type { Assignment } from '../sharding/shard-map.ts'
import type { Attempt, Commitment, Numbered, TxKey } from './messages.ts'
import type { Portion, RowPlace } from './migration/moved-rows.ts'
import type { OperationResult, Outcome, Refusal } from './operations.ts'

/** How long the answer to a request is kept, and how a retry is recognised. */
export interface Retention {
  /** The session's first sequence number without an answer; 0 means that it is not known. */
  readonly firstIncomplete: number
  readonly fingerprint?: string
  readonly retainMs?: number
}
export interface NumberedResult {
  readonly index: number
  readonly result: OperationResult
}
export interface RefusedOperation {
  readonly reason: Refusal
  readonly operation: number
  readonly detail: string
}

/** A transaction whose keys all lie in this group. */
export interface Execute extends Attempt, Retention {
  readonly type: 'execute'
  readonly epoch: number
  readonly operations: readonly Numbered[]
}
/** This group's share of a transaction that another group coordinates. */
export interface PrepareShare extends Attempt {
  readonly type: 'prepare'
  readonly age: Age
  readonly epoch: number
  readonly coordinator: string
  /** All groups, with the coordinator first. */
  readonly participants: readonly string[]
  readonly operations: readonly Numbered[]
}
export interface YesVote {
  readonly group: string
  readonly prepared: number
  readonly results: readonly NumberedResult[]
}
/**
 * Commits if this group's own share is possible now. A probe only refuses if the share is not possible, and otherwise
 * changes nothing.
 */
export interface Decide extends Attempt, Retention {
  readonly type: 'decide'
  readonly epoch: number
  readonly operations: readonly Numbered[]
  readonly votes: readonly YesVote[]
  readonly probe?: true
  /** [PG2] The placements of the keys that the participants get. */
  readonly sources?: readonly number[]
}
/** Records the no of a participant as the final answer. */
export interface Refuse extends Attempt, Retention {
  readonly type: 'refuse'
  /** Missing in old log entries (`refusesInAnyEpoch`). */
  readonly epoch?: number
  readonly refused: RefusedOperation
  /** [PG2] The placement of the rejected operation's key. */
  readonly sources?: readonly number[]
  readonly at?: number
}
/** Closes undecided attempts: neither they nor earlier attempts can commit any longer. */
export interface Abort {
  readonly type: 'abort'
  readonly attempts: readonly (Attempt & {
    readonly age?: Age
    readonly at?: number
    readonly retainMs?: number
  })[]
}
export interface FinishShares {
  readonly type: 'finish'
  readonly coordinator: string
  readonly commit: readonly Commitment[]
  readonly abort: readonly Attempt[]
}
export interface Forget {
  readonly type: 'forget'
  /** Participants that have replicated a commit. */
  readonly finished: readonly (Attempt & { readonly group: string })[]
  /** Candidates; those that have expired by the group's clock are removed. */
  readonly records: readonly TxKey[]
  /** [EO9] Candidates whose results may expire while their records stay. */
  readonly results?: readonly TxKey[]
  readonly tombstones: readonly TxKey[]
  readonly sessions: readonly string[]
  /** [EO11] Where the next leader resumes the sweep of the records. */
  readonly cursor?: string
}
/** [PG2] Removes the keys and values of erased tenants from stored responses. */
export interface Redact {
  readonly type: 'redact'
  /** Candidates. */
  readonly records: readonly TxKey[]
  /** No other record concerns the erasures up to this position. */
  readonly completes?: number
}
export interface AssignShards {
  readonly type: 'assign'
  readonly assignment: Assignment
}
/** [SH11] The new group of a shard has the rows after `after`, up to `last`. So its old group drops them. */
export interface ReleaseRows {
  readonly type: 'release'
  /** Names the move. */
  readonly since: number
  readonly after: RowPlace | null
  readonly last: RowPlace | null
  /** [TX41] The values of that portion, if it was itemized. */
  readonly items?: readonly string[]
  /** Who gets the next rows. */
  readonly to: Address
}
/** [SH11] Takes in rows of a shard that comes to this group. */
export interface AdoptRows extends Portion {
  readonly type: 'adopt'
  readonly since: number
}
export type Command =
  | Execute
  | PrepareShare
  | Decide
  | Refuse
  | Abort
  | FinishShares
  | Forget
  | Redact
  | AssignShards
  | ReleaseRows
  | AdoptRows

/** The result of `execute` and `decide`. */
export type Decision =
  /** Decided by this command or earlier. The answer is recorded. */
  | { readonly status: 'decided'; readonly outcome: Outcome }
  | { readonly status: 'expired' | 'conflictingRequest' }
  /** This attempt was closed earlier; `closed` is the last closed attempt. */
  | { readonly status: 'closed'; readonly closed: number }
  | { readonly status: 'wrongEpoch' }
  /** [EO6] Nothing is recorded, because there is no room for the answer. */
  | { readonly status: 'overloaded' }
  /** Nothing is recorded. A prepared transaction is in the way, or pending adds leave open whether this one fits. */
  | { readonly status: 'locked' }
  /** The probe found that the own share is possible. */
  | { readonly status: 'possible' }

export type PrepareResult =
  | { readonly vote: 'yes'; readonly prepared: number; readonly results: readonly NumberedResult[] }
  | ({ readonly vote: 'no' } & RefusedOperation)
  | { readonly vote: 'locked' }
  | { readonly vote: 'retry'; readonly why: 'wounded' | 'wrongEpoch' }

/** The state of each attempt of an `abort`. */
export interface AbortResult {
  readonly closed: readonly Attempt[]
  /** These had been decided earlier. */
  readonly decided: readonly TxKey[]
}
export interface ForgetResult {
  readonly forgotten: number
  /** [EO9] Missing if no result expired. */
  readonly expiredResults?: number
}
/** Of `release` and `adopt`; null if the command came too late, or twice. */
export interface MoveResult extends ForgetResult {
  readonly position: number
}
export type Result = Decision | PrepareResult | AbortResult | ForgetResult | MoveResult | null

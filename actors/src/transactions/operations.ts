/** The operations of a transaction, and its possible outcomes, as used by clients, services and `POST /tx`. */
import type { Json } from '@synod/runtime/protocol'
import { itemOf } from '../concurrency/lock-modes.ts'
import type { IndexLabels, RangeRead } from '../concurrency/ranges.ts'
import type { Labels, Predicate } from '../upgrade/predicate-locks.ts'

interface OnKey {
  readonly keyspace: string
  readonly key: string
  /** [TX60] Counts only in the first operation of a group. @internal */
  readonly hold?: Hold
}

/** Keeps the locks of a read-only transaction for the next attempt of its client, or passes them to that attempt. @internal */
export interface Hold {
  readonly holder: string
  /** How long the locks are kept. With 0, the earlier locks of the holder are released. */
  readonly ms: number
  /** The time since the first attempt. */
  readonly triedMs: number
}
/**
 * `external`: the change comes from the outside world or goes there (a delivery to the warehouse, a refund). The shard
 * counts it in the same command, so that conservation can be proved: initial + in − out = held.
 */
interface Change extends OnKey {
  readonly external?: boolean
}
/** `version`: the change is refused if the key has another version than this one. 0: the key must not exist. */
interface Replacement extends Change {
  readonly version?: number
  /** [TX55] The index entries that the write adds and removes. @internal */
  readonly indexLabels?: IndexLabels
}
interface Read extends OnKey {
  /** [TX43] Applies the operation to a predicate instead of the key, which only selects the group. @internal */
  readonly predicate?: Predicate
}
export type Operation =
  | ({ readonly op: 'get' } & Read)
  /** Keys with this prefix on the shard of `key`. No new key can slip in before the commit. */
  | ({ readonly op: 'scan'; readonly prefix: string; readonly limit?: number } & OnKey)
  | ({
      readonly op: 'put'
      readonly value: Json
      /** [TX40] With `version`: another key with the same placement, which must not exist. @internal */
      readonly unlessExists?: string
      /** [TX44] The index values of the new row. @internal */
      readonly labels?: Labels
    } & Replacement)
  | ({
      readonly op: 'delete'
      /** [PG1] The placement of a tenant whose erasure ends with this transaction. @internal */
      readonly erases?: number
      /** [TX83] A key with a higher version is kept, and the transaction still commits. @internal */
      readonly maxVersion?: number
    } & Replacement)
  /**
   * Adds to an integer, within bounds. Concurrent adds do not lock each other out (escrow). A missing key counts as
   * `initial`; without `initial` the add fails.
   */
  | ({
      readonly op: 'add'
      readonly amount: number
      readonly min?: number
      readonly max?: number
      readonly initial?: number
      /** [TX46] Fails the transaction instead of changing a claimed key. @internal */
      readonly yields?: true
      /** [CC5] Set by a leader that changed the bounds: those of the client, to name what is impossible. */
      readonly sent?: { readonly min: number; readonly max: number; readonly initial?: number }
    } & Change)
  /** Appends to a list. A missing key counts as an empty list. */
  | ({ readonly op: 'append'; readonly value: Json } & Change)
  | ({
      readonly op: 'check'
      /** [TX55] Ranges of indexes that must not have changed in the group of the key. @internal */
      readonly ranges?: readonly RangeRead[]
    } & Read &
      Condition)
  /**
   * [TX34] Operations that follow from the row of this key. The leader that has the row computes them. Only services send
   * plans, each as the only operation of its transaction.
   */
  | ({ readonly op: 'plan'; readonly plan: string } & OnKey)

/** Set exactly one field. `version` 0 means that the key does not exist. */
export interface Condition {
  readonly equals?: Json
  readonly exists?: boolean
  readonly atLeast?: number
  readonly version?: number
}

/** The id of a transaction: a client session, and a number within it (RIFL). Retries use the same id. */
export interface TxId {
  readonly session: string
  readonly sequence: number
}

/** The result of one operation. Results are in the order of the operations. */
export type OperationResult =
  | { readonly value: Json; readonly version: number } // get; for a missing key: value null, version 0
  | { readonly entries: readonly { readonly key: string; readonly value: Json; readonly version: number }[] } // scan
  | { readonly version: number } // put, delete, append
  | { readonly value: number | null } // add: the new value if this shard alone decided, otherwise null
  | { readonly ok: true } // check

export type Refusal =
  | 'missing' // an add to a key that does not exist
  | 'outOfBounds' // an add would leave its bounds
  | 'checkFailed' // a check does not hold, or a key has another version than a put or delete names
  | 'notANumber' // an add to something else
  | 'notAList'
  | 'tooLarge'
  | 'invalid'
  | 'unsupported' // by a keyspace that is kept by quorums; or a plan has nothing to do

/**
 * - `committed` and `refused` (with the impossible operation) are final: a retry gets the same outcome.
 * - `unavailable` and `overloaded` are definite: nothing happened, and the same id may be tried again.
 * - `conflictingRequest`: the id was used for another request.
 * - `expired`: the answer is no longer known, and the id cannot execute again.
 * - `unknown` is indefinite: ask again with the same id.
 */
export type Outcome =
  | { readonly status: 'committed'; readonly results: readonly OperationResult[] }
  | {
      readonly status: 'refused'
      readonly reason: Refusal
      readonly operation: number
      readonly detail: string
      /** The version of the row that a plan was made from, 0 if there was none. Missing if the answer is repeated. */
      readonly row?: number
    }
  | {
      readonly status: 'unavailable' | 'overloaded' | 'conflictingRequest' | 'expired' | 'unknown'
      readonly detail: string
      /** [EO9] With `expired`: the transaction committed, and only its results are no longer stored. */
      readonly committed?: true
    }

export type RefusedOutcome = Extract<Outcome, { status: 'refused' }>

/** Whether the operation leaves the state unchanged. A `get` of a predicate starts tracking it (TX43). */
export function isRead(operation: Operation): boolean {
  const { op } = operation
  return op === 'get' ? operation.predicate === undefined : op === 'scan' || op === 'check'
}

const shownKeys = 5

/** For observers: `orders/7`, `payment/3`. The first different ones. */
export function firstKeys(operations: readonly Operation[]): readonly string[] {
  const keys = new Set<string>()
  for (const operation of operations) {
    keys.add(itemOf(operation))
    if (keys.size === shownKeys) break
  }
  return [...keys]
}

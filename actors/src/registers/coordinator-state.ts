/**
 * The state of a coordinator. All of it is volatile. An ask is a request of a caller; a round is a question to all
 * replicas of a set, which serves many asks.
 */
import type { Json, NodeId, Outbox } from '@synod/runtime/protocol'
import type { Incarnations } from '../replicated/incarnations.ts'
import type { Caller } from '../sessions/caller.ts'
import type { ReplicaSet } from '../sharding/shard-map.ts'
import type { TxId } from '../transactions/operations.ts'
import type { ReplicaAnswer } from './messages.ts'
import type { VotingMember } from './quorum.ts'
import type { Entry } from './stamp.ts'

interface AskBase {
  readonly number: number
  readonly asker: Caller
  readonly deadlineAt: number
}
export interface ReadAsk extends AskBase {
  readonly kind: 'read'
  /** Set if the read came as a transaction of one `get`. */
  readonly id: TxId | undefined
  /** By position; undefined until the value has been read. */
  readonly values: ({ readonly value: Json; readonly version: number } | undefined)[]
  missing: number
  /** How many bytes the remaining values may have. */
  room: number
  /** The age of the oldest part. */
  ageMs: number | undefined
  readonly maxAgeMs: number | undefined
}
export interface WriteAsk extends AskBase {
  readonly kind: 'write'
  /** Missing for a bulk. */
  readonly id: TxId | undefined
  missing: number
  /** A value was sent to replicas, so that it may be kept whatever happens now. */
  isSent: boolean
  version: number
}
export interface ScanAsk extends AskBase {
  readonly kind: 'scan'
  readonly limit: number
  readonly statesAge: boolean
  /** By set. */
  readonly parts: Map<string, Part>
}
/** What a replica set has contributed to a scan. `to`: the last key that was looked at, if there may be more. */
export interface Part {
  readonly entries: Entry[]
  to: string | undefined
  isDone: boolean
}
export type Ask = ReadAsk | WriteAsk | ScanAsk

export interface Read {
  readonly ask: number
  readonly position: number
  readonly key: string
}
export interface Write {
  readonly ask: number
  readonly key: string
  readonly value: Json
}

export type RoundWork =
  /** The first phase of writes. */
  | { readonly kind: 'count'; readonly writes: readonly Write[] }
  /** Their second phase. */
  | { readonly kind: 'write'; readonly writes: readonly Write[]; readonly entries: readonly Entry[] }
  /** The first phase of reads. */
  | { readonly kind: 'read'; readonly reads: readonly Read[] }
  /** Their second phase, for values that too few replicas have. */
  | { readonly kind: 'writeBack'; readonly reads: readonly Read[]; readonly entries: readonly Entry[] }
  | {
      readonly kind: 'scan'
      readonly ask: number
      readonly prefix: string
      readonly after: string | undefined
      readonly limit: number
    }

export interface Round {
  readonly tag: number
  readonly place: ReplicaSetQueue
  readonly work: RoundWork
  readonly answers: Map<NodeId, ReplicaAnswer>
  sends: number
  sentAt: number
  retryAt: number
}

/** A replica set, with what waits for it. */
export interface ReplicaSetQueue {
  readonly config: ReplicaSet
  readonly members: readonly VotingMember[]
  readonly reads: Read[]
  readonly writes: Write[]
  /** Rounds that have not reached their quorum. */
  open: number
  lives: Incarnations
  /**
   * The counters of the writes that may be called complete begin with `from`. `last`: the last one that was used.
   * `announced`: the last one that the replicas know to be complete.
   */
  readonly completed: { from: number; last: number; announced: number }
  /** Entries for members that were away, by key. They are sent when the member returns. */
  readonly hints: Map<NodeId, Map<string, Entry>>
}

export interface CoordinatorState {
  readonly keyspaces: Readonly<Record<string, readonly ReplicaSetQueue[]>>
  /** The name in the stamps of its writes. */
  readonly writer: string
  /** The highest counter that this coordinator has used. */
  counter: number
  readonly asks: Map<number, Ask>
  readonly rounds: Map<number, Round>
  readonly down: Set<NodeId>
  /** Numbers asks and rounds. */
  nextNumber: number
  isTicking: boolean
  isFlushing: boolean
}

export interface CoordinatorContext {
  readonly state: CoordinatorState
  readonly nowMs: number
  readonly out: Outbox
}

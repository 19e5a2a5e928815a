/**
 * The messages between the replicas of a group, for snapshots, and one of the host. The log beside a replica speaks `FromLog`
 * (../replicated/log.ts).
 */

import type { NodeId } from '@synod/runtime/protocol'
import type { Endorsement } from '../replicated/endorsement.ts'
import type { FollowerRead } from '../replicated/follower-read.ts'
import type { GroupConfig } from '../replicated/group.ts'
import type { SteadyClock } from '../replicated/group-clock.ts'
import type { GroupBegins, GroupEnds } from '../replicated/group-lifecycle.ts'
import type { FormerLog, FromLog, Messages, Term } from '../replicated/log.ts'
import type { ChunkAsked } from '../replicated/queries.ts'

export type ReplicaMessage =
  /**
   * Lagging replica → another. Without `capture`, any state at `slot` or later will do. With it, the message acknowledges
   * everything before its position.
   */
  | ({
      readonly type: 'replica.snapshotAsked'
      /** The bytes that may be in flight. */
      readonly window: number
      /** Nothing after this position is on its way. */
      readonly resend?: true
      readonly done?: never
    } & ChunkAsked)
  /** The receiver no longer needs the capture. */
  | { readonly type: 'replica.snapshotAsked'; readonly capture: string; readonly done: true }
  | ({ readonly type: 'replica.snapshotChunk' } & SnapshotChunk)
  /** What is the group's time? `askedMs`: now, by the monotonic clock of the sender. */
  | { readonly type: 'replica.timeAsked'; readonly askedMs: number }
  /**
   * The answer; `timeMs` is 0 before the group's first command. Without `askedMs`, nobody has asked. `isRight`: false from
   * a member that has itself just started.
   */
  | {
      readonly type: 'replica.time'
      readonly timeMs: number
      readonly askedMs?: number
      readonly isRight: boolean
      /** These two are sent only for a machine with a steady clock (RM25). */
      readonly wallMs?: number
      readonly steady?: SteadyClock
    }
  /** A member → all who are or were members: these succeed them, and the log begins after that slot. */
  | {
      readonly type: 'replica.succeeds'
      readonly group: GroupConfig
      readonly after: FormerLog
      /** The sender has the state of that slot on disk, or a later one. */
      readonly isOnDisk: boolean
      /** A majority of them has the state on disk. */
      readonly isOver: boolean
    }
  /** The answer. `isDone`: the sender needs the former log no longer. */
  | {
      readonly type: 'replica.succeeded'
      readonly succession: number
      readonly isDone: boolean
      readonly isOver: boolean
    }
  /** Host → replica (local): be a read replica of these voters. Without any, stop and erase the copy. */
  | { readonly type: 'replica.track'; readonly voters: readonly NodeId[] }
  /** Read replica → each voter, periodically: keep the slots after `flushed`. `sentMs` is by the sender's clock. */
  | { readonly type: 'replica.subscribe'; readonly flushed: number; readonly sentMs: number }
  /** The response: the voter can send the slots from `first` to `applied`. */
  | {
      readonly type: 'replica.position'
      readonly sentMs: number
      readonly first: number
      readonly applied: number
      readonly leader: NodeId | null
      readonly term: Term
    }
  /** Read replica → one voter, which responds once it has applied slot `from`. */
  | { readonly type: 'replica.pull'; readonly from: number }
  | {
      readonly type: 'replica.entries'
      readonly from: number
      readonly values: readonly Uint8Array[]
      readonly applied: number
    }
  | FollowerRead
  /** Any replica → the leader. `applied`: the last slot of a voter whose readers wait. */
  | {
      readonly type: 'replica.readIndexAsked'
      readonly id: number
      readonly applied?: number
      /** [FR10] The endorsement of a voter's log, obtained after the request was created. */
      readonly endorsement?: Endorsement
      /** [FR11] The sender needs to learn of the next commits promptly. */
      readonly subscribes?: true
    }
  /** Replica → itself, behind the other reads of this turn, so that they share a request. */
  | { readonly type: 'replica.requestReadIndex' }
  /** The leader's last slot and command position, after a quorum has confirmed its leadership. */
  | {
      readonly type: 'replica.readIndex'
      readonly id: number
      readonly slot: number
      readonly position: number
    }
  /** A member that gave up the leadership to rebuild its state → the leader. */
  | { readonly type: 'replica.rebuilt' }
  | GroupBegins
  | GroupEnds
  /** Voter → the other voters: their logs retain the later slots (PX52). */
  | { readonly type: 'replica.progress'; readonly flushed: number }
  /** Host → replica, every second while disk space is low. `isNeeded`: no majority of the group has space (RP63). */
  | { readonly type: 'replica.diskLow'; readonly isNeeded: boolean }

/** The messages for the replica itself. Every other message to its address belongs to the state machine. */
export type OwnMessage = ReplicaMessage | FromLog
export type Of<Type extends OwnMessage['type']> = Extract<OwnMessage, { type: Type }>

/** Part of the block stream of the checkpoint at `slot`. */
export interface SnapshotChunk {
  /** Identifies this snapshot among all that its sender ever took. */
  readonly capture: string
  readonly slot: number
  readonly index: number
  readonly timeMs: number
  readonly digest: number
  /** In bytes of the stream. `total` is a lower bound until the last chunk. */
  readonly offset: number
  readonly total: number
  /** Bytes of the stream, and their number. */
  readonly entries: Uint8Array
  readonly count: number
  /**
   * The approximate size of the stream. Missing if `entries` is an encoded list of rows: a replica that has applied
   * nothing has no file, and sends an empty list to a backup.
   */
  readonly blockBytes?: number
  /** With the first chunk for a backup: the encoded index catalog, if the file has one. */
  readonly catalog?: Uint8Array
}

export type ChunkBody = Omit<SnapshotChunk, 'capture' | 'slot' | 'index' | 'timeMs' | 'digest'>

export const replicaMessages: Messages[string] = {
  'replica.snapshotAsked': { reach: 'between nodes', about: 'snapshot', slot: 'slot' },
  'replica.snapshotChunk': { reach: 'between nodes', about: 'snapshot', slot: 'slot' },
  'replica.timeAsked': { reach: 'between nodes', about: 'heartbeat' },
  'replica.time': { reach: 'between nodes', about: 'heartbeat' },
  'replica.succeeds': { reach: 'between nodes', about: 'shard map' },
  'replica.succeeded': { reach: 'between nodes', about: 'shard map' },
  'replica.track': { reach: 'local', about: 'shard map' },
  'replica.subscribe': { reach: 'between nodes', about: 'heartbeat' },
  'replica.position': { reach: 'between nodes', about: 'heartbeat' },
  'replica.pull': { reach: 'between nodes', about: 'log' },
  'replica.entries': { reach: 'between nodes', about: 'log' },
  'replica.begins': { reach: 'between nodes', about: 'shard map' },
  'replica.ends': { reach: 'local', about: 'shard map' },
  'replica.read': { reach: 'local', about: 'read', call: 'asks' },
  'replica.readPoint': { reach: 'local', about: 'read' },
  'replica.requestReadIndex': { reach: 'local', about: 'read' },
  'replica.readIndexAsked': { reach: 'between nodes', about: 'read' },
  'replica.readIndex': { reach: 'between nodes', about: 'read' },
  'replica.rebuilt': { reach: 'between nodes', about: 'election' },
  'replica.diskLow': { reach: 'local', about: 'log' },
  'replica.progress': { reach: 'between nodes', about: 'heartbeat' },
}

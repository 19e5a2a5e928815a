/**
 * Requests by which the gateway and the command line look into a group. Every member's front door answers them,
 * whatever the protocol.
 */
import type { Json, NodeId } from '@synod/runtime/protocol'

/** Requests about a replicated group that any of its members answers. */
export type GroupQuery =
  | { readonly type: 'group.status' }
  /**
   * With `captureAt`, the replica keeps its state of that slot until a query with `release` names the slot. Only the
   * replica's own node sends these two, and the response is null.
   */
  | { readonly type: 'group.audit'; readonly captureAt?: number; readonly release?: number }
  | { readonly type: 'group.log'; readonly from: number; readonly to: number }
  /**
   * [PG4] Checkpoints the replica, and truncates its log up to `slot`. Only the replica's own node sends this, and repeats
   * it until the response is true.
   */
  | { readonly type: 'group.purge'; readonly slot: number }
  /** Somebody wants `to` to lead. Only the leader can do it. Answered by the present status. */
  | { readonly type: 'group.handOver'; readonly to: NodeId }
  /**
   * The leader takes part in the cut with this number, unless it knows a later one (../replica/SPEC.md, RP9). Answered by
   * `CutAnswer`.
   */
  | { readonly type: 'group.cut'; readonly cut: number }
  /**
   * Part of the state at `slot` or later. Answered by a `SnapshotChunk`, or by null if this member has not applied the
   * slot, or cannot encode its state.
   */
  | ({ readonly type: 'group.rows' } & ChunkAsked)

export interface ChunkAsked {
  readonly slot: number
  /** Goes on with this snapshot, from this byte. */
  readonly capture?: string
  readonly offset: number
  /** Limits the size of the response, for slow links. 0 only keeps the capture alive. */
  readonly maxBytes?: number
}

export type CutAnswer =
  /** The last cut of this leader side, which has led without a break since then. 0: there was none. */
  { readonly cut: number; readonly slot: number; readonly side: number } | { readonly leader: NodeId | null }

export interface GroupStatus {
  readonly group: string
  readonly node: NodeId
  readonly role: 'leader' | 'candidate' | 'follower'
  readonly leader: NodeId | null
  /**
   * False while this member recovers from a loss of its memory. Until then its group tolerates one failure fewer than
   * it seems.
   */
  readonly votes: boolean
  readonly ballot: string
  readonly chosen: number
  readonly applied: number
  readonly flushed: number
  readonly base: number
  readonly lag: number
  readonly commands: number
  readonly keys: number
  /** How often other members have succeeded those of the group. Missing: never. */
  readonly succession?: number
  /** This member still gets the state, or others do. */
  readonly changes?: true
}

/** The numbers of a group's member, followed by those of its leader side while it leads. */
export type GroupFigures = Readonly<
  Record<'leads' | 'chosen' | 'applied' | 'keys', number> & Record<string, number>
>

export interface GroupAudit {
  readonly group: string
  readonly node: NodeId
  readonly applied: number
  readonly index: number
  readonly timeMs: number
  /** The digest of the chosen values up to `applied`. */
  readonly digest: number
  /** The digests of the last slots: [slot, digest], oldest first. */
  readonly digests: readonly (readonly [slot: number, digest: number])[]
  readonly size: number
  /** Null if the rows were not counted: no snapshot lasted, or they are too many for one query. Then so is `audit`. */
  readonly stateHash: string | null
  readonly audit: Json
}

export interface GroupLog {
  readonly base: number
  readonly chosen: number
  readonly slots: readonly {
    readonly slot: number
    readonly ballot: string
    readonly chosen: boolean
    /** The group's clock; 0 where there are no commands. */
    readonly timeMs: number
    /** The proposer's wall clock. */
    readonly wallMs: number
    readonly commands: readonly unknown[]
    /** The cluster version of the batch, under its transmitted name. */
    readonly rules: number
  }[]
}

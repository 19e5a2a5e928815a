/** The state of a node in this moment, as it tells it: `GET /admin/now`. Times ago need no common clock. */
import type { ReplicaNow } from '@synod/actors'
import type { Json } from '@synod/runtime/protocol'
import type { BackupStatus } from '../../backup/scheduled/scheduler.ts'
import type { TlsStatus } from '../metrics/tls-metrics.ts'
import type { ActiveAlert } from './health-rules.ts'
import type { MoveNow } from './move-progress.ts'

/** A queue wait above this is highlighted in the list of actors. */
export const longWaitMs = 10

export interface NodeNow {
  readonly cluster: string
  readonly node: string
  readonly release?: string
  /** Absent in the first releases. */
  readonly level?: LevelNow
  /** The last good backup in its folder. Absent if it makes none by itself. */
  readonly backup?: BackupStatus
  /** Why it refuses requests that would store more, and what to do. */
  readonly full?: string
  /** Whether it takes part in all its groups. */
  readonly ready: boolean
  /** The reason why not, with what to do, and whether it is because the node lost its data. */
  readonly waits?: { readonly why: string; readonly hasLostData: boolean }
  readonly faultsAllowed: boolean
  /** Absent without TLS settings. */
  readonly tls?: TlsStatus
  readonly nodes: readonly KnownNode[]
  /** The nodes that replicate all groups without a vote. Absent if there are none. */
  readonly readReplicas?: readonly string[]
  /** What is left of the plan (members/SPEC.md). Only the node that leads the directory tells it. */
  readonly plan?: PlanNow
  readonly move?: MoveNow
  /** All groups of the cluster, in the order of their creation, but those that begin or end at the moment. */
  readonly groups: readonly GroupNow[]
  /** The replica sets of keyspaces without a log. Absent if there are none. */
  readonly replicaSets?: readonly ReplicaSetNow[]
  /** By peer. */
  readonly links: Readonly<Record<string, LinkNow>>
  /** The health rules whose condition holds on this node. Absent before 0.3.0. */
  readonly alerts?: readonly ActiveAlert[]
  readonly mismatch?: Mismatch | undefined
  readonly unlisted?: UnlistedNow | undefined
  /** For how long a delay has been above `slowAboveMs`. */
  readonly slowForMs?: number
  /** The figures of the last second, by section (recording/NOTES.md). */
  readonly second: Readonly<Record<string, Readonly<Record<string, Json>>>>
}

/** [VF13] A consistency check has found different replicas, and none has found them equal since. */
export interface Mismatch {
  /** Changes with each report. */
  readonly id: string
  readonly detail: string
  /** The Unix time of the first report. */
  readonly sinceMs: number
}

/** [ME19] The only founding member can create a second cluster, because its configuration omits `members`. */
export interface UnlistedNow {
  readonly founder: string
  readonly members: readonly string[]
  readonly remedy: string
}

export interface KnownNode {
  readonly id: string
  readonly url: string
  /** It gives its groups to the others, or has done so. */
  readonly leaves?: true
}

export interface PlanNow {
  /** The next group that changes its members, if that is possible now. */
  readonly next?: { readonly group: string; readonly members: readonly string[] }
  /** How many such changes are left, with the next one. 0: each group is in its place, or nobody can take it. */
  readonly left: number
  /** Why the last attempt failed. */
  readonly problem?: string
}

/** How far the cluster has taken over what its releases know (cluster-version/SPEC.md). */
export interface LevelNow {
  readonly level: number
  /** The first release that knows the level. Earlier ones can no longer take part. */
  readonly since: string
  /** Present while the nodes may go back to an earlier release. */
  readonly next?: {
    /** The release that closes the way back. */
    readonly release: string
    /** What must be done first, a sentence for each node. */
    readonly missing: readonly string[]
    /** When the way back closes by itself, if nothing is missing. */
    readonly inMs?: number
    /** It does not close by itself. */
    readonly held?: true
  }
}

export interface GroupNow {
  readonly group: string
  readonly members: readonly string[]
  /** This node is a read replica of the group, and `member` describes its copy. */
  readonly isReadReplica?: true
  /** Absent if the node has no member that runs. */
  readonly member?: MemberNow
}

type Status = Pick<
  ReplicaNow,
  'role' | 'leader' | 'ballot' | 'chosen' | 'applied' | 'commands' | 'keys' | 'digests' | 'changes'
>

export interface MemberNow extends Status {
  /** For how long it has known no leader that it hears. */
  readonly leaderlessForMs?: number
  /** For how long it has lacked a slot that it knew to be chosen. On a read replica: its lag (RR7). */
  readonly behindForMs?: number
  readonly inDoubt: number
  readonly oldestDoubtMs: number
}

export interface LinkNow {
  /** Absent before the first answer to a heartbeat. */
  readonly rttMs?: number
  /** For how long the peer has not been heard. */
  readonly silentForMs?: number
}

export interface ReplicaSetView {
  /** They go on after the places of the groups. */
  readonly place: number
  /** By node. */
  readonly members: Readonly<Record<string, ReplicaView>>
  /** The votes that a read and a write need. */
  readonly read: number
  readonly write: number
  /** Reads may miss writes. */
  readonly eventual?: true
}

/** Only `votes` is known of a replica that says nothing. */
export interface ReplicaView {
  readonly votes: number
  readonly keys?: number
  /** Deleted keys that it has yet to forget. */
  readonly deleted?: number
  /** The highest one of all its keys. */
  readonly version?: number
  /** It has lost its memory. Until it has asked the others, it answers no reads. */
  readonly recovering?: true
}

export interface ReplicaSetNow extends Pick<ReplicaSetView, 'read' | 'write' | 'eventual'> {
  readonly set: string
  readonly votes: Readonly<Record<string, number>>
  /** Absent if the node has no replica that runs. */
  readonly replica?: Omit<ReplicaView, 'votes'>
}

/** A node's status report: `GET /admin/now`. Times are relative, so they need no common clock. */
import type { ReplicaNow } from '@synod/actors'
import type { Json } from '@synod/runtime/protocol'
import type { BackupStatus } from '../../backup/scheduled/scheduler.ts'
import type { TlsStatus } from '../metrics/tls-metrics.ts'
import type { ActiveAlert } from './health-rules.ts'
import type { MoveProgress } from './move-progress.ts'

/** A queue wait above this is highlighted in the list of actors. */
export const longWaitMs = 10

export interface NodeStatusReport {
  readonly cluster: string
  readonly node: string
  readonly release?: string
  /** The cluster version, under its name in the admin API. */
  readonly level?: VersionStatus
  /** The last good backup in its folder. Absent without scheduled backups. */
  readonly backup?: BackupStatus
  /** The capacity error, with its remedy. */
  readonly full?: string
  /** Whether it participates in all its groups. */
  readonly ready: boolean
  /** Why it is not ready, with the remedy. */
  readonly waits?: { readonly why: string; readonly hasLostData: boolean; readonly isFenced?: true }
  readonly faultsAllowed: boolean
  /** Absent unless faults are allowed. */
  readonly faults?: readonly FaultRuleReport[]
  /** Absent without TLS. */
  readonly tls?: TlsStatus | undefined
  readonly nodes: readonly KnownNode[]
  /** The nodes that replicate all groups without a vote. Absent if there are none. */
  readonly readReplicas?: readonly string[]
  /** The remaining reconfigurations (members/SPEC.md). Only the directory's leader reports them. */
  readonly plan?: PlanStatus
  readonly move?: MoveProgress
  /** All groups in order of creation, except those being created or removed. */
  readonly groups: readonly GroupStatusReport[]
  /** The replica sets of quorum keyspaces. Absent if there are none. */
  readonly replicaSets?: readonly ReplicaSetStatus[]
  /** By peer. */
  readonly links: Readonly<Record<string, LinkStatusReport>>
  /** The health rules whose condition holds on this node. */
  readonly alerts?: readonly ActiveAlert[]
  readonly mismatch?: Mismatch | undefined
  readonly unlisted?: UnlistedStatus | undefined
  /** For how long a delay has been above `slowAboveMs`. */
  readonly slowForMs?: number
  /** The statistics of the last second, by section (recording/NOTES.md). */
  readonly second: Readonly<Record<string, Readonly<Record<string, Json>>>>
}

/** A consistency check has found different replicas, and none has found them equal since. */
export interface Mismatch {
  /** Changes with each report. */
  readonly id: string
  readonly detail: string
  /** The Unix time of the first report. */
  readonly sinceMs: number
}

/** [ME19] The only founding member can create a second cluster, because its configuration omits `members`. */
export interface UnlistedStatus {
  readonly founder: string
  readonly members: readonly string[]
  readonly remedy: string
}

export interface KnownNode {
  readonly id: string
  readonly url: string
  /** The node is being decommissioned, or has been. */
  readonly leaves?: true
}

export interface PlanStatus {
  /** The next group that changes its members, if that is possible now. */
  readonly next?: { readonly group: string; readonly members: readonly string[] }
  /** The remaining changes, including the next one. 0 if every group is placed, or no node can host it. */
  readonly left: number
  /** Why the last attempt failed. */
  readonly problem?: string
}

/** The cluster version and the state of an upgrade (cluster-version/SPEC.md). */
export interface VersionStatus {
  /** The cluster version, under its name in the admin API. */
  readonly level: number
  /** The first release that supports the version. Earlier ones can no longer join. */
  readonly since: string
  /** Present during the rollback window. */
  readonly next?: {
    /** The release to be finalized. */
    readonly release: string
    /** What must be done first, a sentence for each node. */
    readonly missing: readonly string[]
  }
}

export interface GroupStatusReport {
  readonly group: string
  readonly members: readonly string[]
  /** This node is a read replica of the group, and `member` describes its copy. */
  readonly isReadReplica?: true
  /** Absent if the node has no running replica. */
  readonly member?: MemberStatusReport
}

type Status = Pick<
  ReplicaNow,
  'role' | 'leader' | 'ballot' | 'chosen' | 'applied' | 'commands' | 'keys' | 'digests' | 'changes'
>

export interface MemberStatusReport extends Status {
  /** For how long it has had no reachable leader. */
  readonly leaderlessForMs?: number
  /** For how long it has lacked a slot that it knew to be chosen. On a read replica: its lag (RR7). */
  readonly behindForMs?: number
  readonly inDoubt: number
  readonly oldestDoubtMs: number
}

export interface LinkStatusReport {
  /** Absent before the first response to a heartbeat. */
  readonly rttMs?: number
  /** For how long the peer has not been heard. */
  readonly silentForMs?: number
  /** For how long round trips have been much longer than usual. Absent while they are not. */
  readonly slowForMs?: number
}

/** An active rule of `/admin/faults`, other than a crash point. */
export interface FaultRuleReport {
  readonly id: string
  readonly action: 'drop' | 'delay' | 'duplicate' | 'reorder' | 'cut' | 'slow-disk'
  readonly from?: string
  readonly to?: string
  readonly messageType?: string
  readonly probability?: number
  readonly delayMs: number
  readonly jitterMs: number
  readonly seed: number
}

export interface ReplicaSetView {
  /** The position in the list, numbered after the groups. */
  readonly place: number
  /** By node. */
  readonly members: Readonly<Record<string, ReplicaView>>
  /** The votes that a read and a write need. */
  readonly read: number
  readonly write: number
  /** Reads may miss writes. */
  readonly eventual?: true
}

/** Only `votes` is known of an unreachable replica. */
export interface ReplicaView {
  readonly votes: number
  readonly keys?: number
  /** Tombstones that await garbage collection. */
  readonly deleted?: number
  /** The highest one of all its keys. */
  readonly version?: number
  /** It has lost its durable state, and serves no reads until it has recovered from its peers. */
  readonly recovering?: true
}

export interface ReplicaSetStatus extends Pick<ReplicaSetView, 'read' | 'write' | 'eventual'> {
  readonly set: string
  readonly votes: Readonly<Record<string, number>>
  /** Absent if the node has no replica that runs. */
  readonly replica?: Omit<ReplicaView, 'votes'>
}

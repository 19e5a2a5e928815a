/** What a client sends on the client socket of a member, besides reads, scans and commits. */

import type { SessionRequest, Shard } from '@synod/actors'
import type { CallResponse } from '@synod/cluster/client/responses.ts'
import type { Denied } from '@synod/cluster/client/retry-decision.ts'
import type { Lineage } from '@synod/cluster/config/history.ts'
import type { WorkerProcess, WorkerType } from '@synod/cluster/node/admin/worker-messages.ts'
import type { ClientImpact } from '@synod/cluster/node/metrics/client-impact.ts'
import type { FunctionCounts } from '@synod/cluster/node/metrics/function-counts.ts'
import { type NodeId, newestClusterVersion } from '@synod/runtime/protocol'
import type { ChunkOutcome } from '../../../runs/jobs/model/chunk-transitions.ts'
import type { Grant } from '../../../runs/queues/model/grants.ts'
import type { IdempotencyLimits } from '../../idempotency/model/records.ts'
import type { Change } from '../../model/actors/row.ts'
import type { DropReport } from '../../timers/model/timer-pass.ts'
import type { QueryResponses } from './protocol.ts'
import type { ResponseChunk, ServerRequest } from './server.ts'

export type ClientRequest =
  | SessionRequest
  /** The handshake. It is repeated to follow leaders and membership, and to report the client's calls (FC6, FN8). */
  | {
      readonly type: 'app.hello'
      readonly knows?: number
      readonly functions?: readonly FunctionCounts[]
      readonly impact?: ClientImpact
    }
  /** A query for the replica on the member `to`. */
  | { readonly type: 'app.forward'; readonly to: NodeId; readonly message: ServerRequest }
  | CallReport

/** [LV19] It declares the newest cluster version that this release supports. */
export const hello = { type: 'app.hello', knows: newestClusterVersion } as const

/** [FN6] A call that has just ended in the client. The member records it, and responds with `recorded`. */
export interface CallReport {
  readonly type: 'app.call'
  readonly route: string
  readonly key: string
  readonly label: string
  readonly traceparent: string
  readonly outcome: string
  readonly tookMs: number
  readonly sharedBy: number
  /** Its last commit, which other calls may have shared. */
  readonly transaction?: { readonly session: string; readonly sequence: number } | undefined
  readonly error?: string | undefined
  readonly traceState?: string | undefined
}

/** A record holds no longer texts or durations. The recorder shortens a `tracestate` further, between its entries. */
export const callReportLimits = { textLength: 200, traceStateLength: 1_024, tookMs: 30 * 60_000 }

export type MemberResponse =
  | CallResponse
  | MemberInfo
  | { readonly type: 'forwarded'; readonly portion: ResponseChunk | null }
  | { readonly type: 'recorded' }
  | Denied

export interface MemberInfo {
  readonly type: 'member'
  readonly node: NodeId
  /** Undefined until the cluster has chosen it. */
  readonly clusterId: string | undefined
  /** Absent for the first cluster of an application. */
  readonly lineage?: Lineage
  /** The member is about to hand its data over, so workers must lengthen their leases (CN35). */
  readonly expectsHandover?: true
  /** [HD32] Present while all runs are paused. It identifies that pause. */
  readonly runPause?: string
  /** The cluster version, under its transmitted name. */
  readonly level: number
  readonly groups: readonly GroupInfo[]
  readonly idempotency: IdempotencyLimits
  /** Whether the client's token has write permission. */
  readonly canWrite: boolean
  /** [CN10] Whether the member reaches no majority of the members. */
  readonly isIsolated: boolean
  /** [FN5] It accepts labels and `app.call`. It is absent without a recorder. */
  readonly recordsCalls?: true
}

export interface GroupInfo {
  readonly name: string
  readonly shards: readonly Shard[]
  readonly members: readonly NodeId[]
  /** Of the member that responds. */
  readonly isLeader: boolean
  /** [AP73] Absent if the member has no replica of the group. */
  readonly clock?: QueryResponses['time']
}

/** [CN6] A long poll for due rows of these actor and saga types. Only the leader of the group responds. */
export interface WorkQuery {
  readonly type: 'work'
  readonly types: readonly string[]
  /** With 0, no member responds, so each one learns that the types have a worker. */
  readonly limit: number
  /** [WT19] The leader counts these runs, and responds without work. */
  readonly dropped?: DropReport
  /** [CN15] From the leader to another member: a type to poll for. */
  readonly wanted?: string
  /** [SG41] The leader responds to these even with a `limit` of 0. */
  readonly lanes?: readonly LaneCapacity[]
  /** A poll replaces the previous one of the same worker. */
  readonly worker?: string
  /** [SG53] Only a leader of 0.8.0 reads it, and gives no work to a poll without it. */
  readonly journalVersion?: number
  /** Present if the worker accepts grants (QU15). */
  readonly grantee?: {
    /** By the clock of the worker. */
    readonly nowMs: number
    readonly durationMs: number
    /** The latest grant that it has received from each queue. */
    readonly received: readonly (readonly [queue: string, sequence: number])[]
  }
  /** [JB74] The leader responds with `recorded`, once it has committed them. */
  readonly completed?: { readonly queue: string; readonly outcomes: readonly ChunkOutcome[] }
  /** From the leader of another group: the steps of this queue have changed there. */
  readonly changedQueue?: string
  /** [SG54] From a worker whose event loop is blocked. Any member renews these leases. */
  readonly renewals?: readonly Renewal[]
  /** [WK1] From a worker to every member. */
  readonly announcement?: WorkerAnnouncement
}

export interface WorkerAnnouncement extends WorkerProcess {
  /** The `worker` of its polls. */
  readonly id: string
  readonly types: readonly WorkerType[]
  readonly leaseMs: number
}

export interface Renewal {
  readonly type: string
  readonly key: string
  /** Of the journal. */
  readonly id: string
  readonly owner: string
  readonly attempt: number
}

export interface LaneCapacity {
  readonly name: string
  /** [WF5] Of the worker's code; 0 for a saga. */
  readonly version: number
  readonly free: number
}

export interface WorkItem extends Change {
  /** The version of the row, if its run is ready (SG41). */
  readonly version?: number
  /** The version of the row, if it belongs to one of the `grants`. */
  readonly grantedVersion?: number
  /** Of a chunk: the encoded arguments of the granted positions. */
  readonly args?: readonly string[]
}

export interface WorkResponse {
  readonly items: readonly WorkItem[]
  /** Those of a queue are in order. */
  readonly grants?: readonly { readonly queue: string; readonly grant: Grant }[]
  /** For each outcome of `completed`: the positions that its chunk has recorded. The other jobs need a journal. */
  readonly recorded?: readonly (readonly number[])[]
  /** [SG43] The requested lanes in which more sagas wait. */
  readonly backlog?: readonly string[]
  /** Present while storage rejects new data. */
  readonly isStorageFull?: true
  /** In response to `changedQueue`: the lanes in which its steps wait, in any group. */
  readonly waitingLanes?: readonly string[]
}

/**
 * The state of a running cluster in one value. All lists are records by id and no value is null, so that a change is a
 * short merge patch (RFC 7396). Times are Unix milliseconds. Nothing here needs Node.js.
 */

import type { FaultOrderInput } from '@synod/cluster/launcher/faults/fault-requests.ts'
import type { ReplicaSetView, UnlistedStatus } from '@synod/cluster/node/status/node-status.ts'
import type { DelayCause } from '@synod/runtime/protocol'

export interface Overview {
  /** The id of the cluster. */
  readonly cluster: string
  /** The moment that it shows. */
  readonly atMs: number
  readonly nodes: Readonly<Record<string, NodeView>>
  readonly groups: Readonly<Record<string, GroupView>>
  /** Keys that are kept by votes, without a log. Absent if there are none. */
  readonly replicaSets?: Readonly<Record<string, ReplicaSetView>>
  /** By `n1-n2`, the node with the lower place first. */
  readonly links: Readonly<Record<string, LinkView>>
  /** By the id of `cluster fault list`. */
  readonly faults: Readonly<Record<string, FaultView>>
  readonly faultsAllowed: boolean
  /** The saved recording that is shown. Absent if the cluster runs. */
  readonly recorded?: { readonly fromMs: number; readonly toMs: number }
  readonly figures: FiguresView
  /** Absent until somebody has looked. */
  readonly proof?: ChecksView
  readonly unlisted?: UnlistedStatus
  /** Absent if the cluster makes no backups by itself. */
  readonly backup?: BackupView
  /** The alerts that fire on the nodes, by name, except those about backups. Absent if there are none. */
  readonly alerts?: Readonly<Record<string, AlertView>>
  /** Why requests that would store more are refused, and what to do. Absent if they are not. */
  readonly full?: string
  /** Present until an upgrade is finalized. */
  readonly canRollBack?: true
  /** How nodes come in and leave, and groups move, in sentences. Absent if everything is in its place. */
  readonly progress?: string
  readonly verdict: HealthStatus
  /** Of a moment in the past: what the recordings do not tell, in a sentence. */
  readonly unknown?: string
}

/**
 * `silent`: it should run, and does not answer. `refused`: it refuses to start. `stopped`: it has ended and is not
 * started again for now.
 */
export type NodeState = 'ready' | 'starting' | 'killed' | 'paused' | 'stopped' | 'refused' | 'silent'

/** `token`: the node rejects the observer's token. `connection`: nothing listens at its address. */
export type PollRejection = 'token' | 'connection'

export interface NodeView {
  /** 0, 1, …, in the order of the configuration. */
  readonly place: number
  readonly url: string
  /** Absent if it does not respond. */
  readonly release?: string
  readonly state: NodeState
  /** Why the node is `silent`, if that is known. */
  readonly rejects?: PollRejection
  /**
   * `joins`: it starts for the first time, and has no group yet. `leaves`: it gives its groups to the others. `left`: it has
   * none any more.
   */
  readonly change?: 'joins' | 'leaves' | 'left'
  /** Present if the node replicates all groups without a vote. */
  readonly readReplica?: ReadReplicaView
  /** Since when it has been in this state, if anybody saw it begin. */
  readonly sinceMs?: number
  /** The reason for the state, if it has one. */
  readonly detail?: string
  /** It has lost its data, and does not have it back from the others yet. */
  readonly hasLostData?: true
  /** It has stopped serving requests, for the reason in `detail`. */
  readonly isFenced?: true
  readonly requestsPerSecond: number
  /** Absent if it does not answer. */
  readonly clients?: ClientsView
  /** How long a message waits on average before the node handles it: for the turn before it. */
  readonly waitMs: number
  /** How many other nodes it hears. */
  readonly hears: number
  /** Since when one of its delays has been long, and much longer than at another node. */
  readonly slowSinceMs?: number
  /** Absent if it is not slow, or if an old recording lacks the cause. */
  readonly slowCause?: DelayCause
  /** The measurement that makes it slow, in a sentence. */
  readonly slowReason?: string
  /** Since when it has lacked a slot that was chosen by then. */
  readonly behindSinceMs?: number
}

/** Empty while the lag is unknown. */
export interface ReadReplicaView {
  /** The maximum over all groups. */
  readonly lagMs?: number
  /** The sum over all groups. */
  readonly lagSlots?: number
}

/** What the clients of a node got in the last second. Zeros are left out. */
export interface ClientsView {
  /** With an answer that follows from the data, also if it is a no. */
  readonly served?: number
  /** Refused at the door, because the node could not answer so many in time. */
  readonly overloaded?: number
  /** Not carried out for another reason: status 503 or 507. */
  readonly unavailable?: number
  /** Perhaps carried out: status 504. */
  readonly unknown?: number
  /** Those that have waited for more than a second, and still do. */
  readonly late?: number
}

export interface GroupView {
  /** 0, 1, …, in the order of creation. The place decides the colour. */
  readonly place: number
  readonly members: readonly string[]
  /** A node that says itself that it leads, or of which others say so while it does not answer. */
  readonly leader?: string
  readonly ballot?: string
  /** Since when nobody has led. Absent while somebody leads. */
  readonly leaderlessSinceMs?: number
  /** The last slot that is known to be chosen. Absent in the past. */
  readonly chosen?: number
  /** By member: how many chosen slots it has not applied. Members that lack nothing, or say nothing, are left out. */
  readonly behind: Readonly<Record<string, number>>
  /** A new member still gets the state. */
  readonly changes?: true
  readonly slotsPerSecond: number
  /** Prepared transactions for which another group has yet to decide. */
  readonly inDoubt: number
  /** How long the oldest of them has been in doubt. */
  readonly oldestDoubtMs?: number
}

export interface LinkView {
  readonly between: readonly [string, string]
  /** The round trip of a message, including injected delays. Absent while no round trip is possible. */
  readonly rttMs?: number
  /** A fault delays messages, or round trips have been much longer than usual for some seconds. */
  readonly isDelayed?: true
  /** By receiver: the share of its messages that faults drop. Absent if there is no such fault. */
  readonly loss?: Readonly<Record<string, number>>
  /** The message types that have faults of their own, which the figures do not include. */
  readonly faultyTypes?: readonly string[]
  /** Delivered messages, in both directions together. */
  readonly messagesPerSecond: number
  /** The part of each group. */
  readonly groups: Readonly<Record<string, number>>
  /** By a fault. `first`, `second`: only that end of `between` is deaf. */
  readonly cut?: 'both' | 'first' | 'second'
  /** At least one end does not hear the other. */
  readonly silent?: true
  /** Since when it has been cut or silent. */
  readonly sinceMs?: number
}

export interface FaultView {
  /** As in `cluster fault list`. */
  readonly text: string
  readonly kind: string
  readonly order: FaultOrderInput
  readonly sinceMs: number
  /** Absent in the past, and for a rule that was sent directly to a node. */
  readonly undo?: Remedy
}

/** Of all nodes together, in the last second. */
export interface FiguresView {
  readonly checkoutsPerSecond: number
  readonly requestsPerSecond: number
  /** Not carried out, because the cluster could not: status 503 or 507. */
  readonly refusedPerSecond: number
  /** Of checkouts, at the slowest node. Absent if there were none. */
  readonly p99Ms?: number
  /** `waitMs` of the slowest node. */
  readonly mailboxWaitMs: number
  /** Transactions in doubt. One that several groups wait for counts in each. */
  readonly inDoubt: number
}

export interface AlertView {
  readonly nodes: readonly string[]
  /** The affected groups, peers, queues or saga types. */
  readonly subjects: readonly string[]
}

/** The last good backup. */
export interface BackupView {
  /** Absent if there is none yet. */
  readonly atMs?: number
  /** The node on which the file lies. */
  readonly node?: string
  readonly file?: string
  /** Why a later one failed. */
  readonly problem?: string
}

export const checks = ['replicas equal', 'money', 'goods', 'locks', 'reads'] as const
export type Check = (typeof checks)[number]
/** `unknown`: this check has not run to its end, or found too little to judge. */
export type CheckResult = 'ok' | 'violated' | 'unknown'

export interface ChecksView {
  /** When a consistency check last passed. Absent if none has. */
  readonly atMs?: number
  /** How many commands the groups have carried out since then, which are not checked yet. Left out if there are none. */
  readonly unchecked?: number
  /** The last result of each check that had one. */
  readonly checks: Readonly<Record<Check, CheckResult>>
  /** When the running digests of the replicas were last compared, and equal. This works under load, too. */
  readonly comparedMs?: number
  /** When a check failed. */
  readonly violatedMs?: number
  /** The counterexample, or why a check is unknown. */
  readonly detail?: string
}

/** What is wrong, the worst first. */
export const troubles = [
  'violated',
  'fenced',
  'unavailable',
  'unheard',
  'leaderless',
  'voteless',
  'full',
  'inDoubt',
  'down',
  'cutOff',
  'refusing',
  'backups',
  'electing',
  'slow',
  'alert',
  'none',
] as const
export type Trouble = (typeof troubles)[number]

/** The overview without its health status (`verdict`), which is derived from the rest. */
export type HealthInput = Omit<Overview, 'verdict'>

export interface HealthStatus {
  readonly trouble: Trouble
  readonly level: 'fine' | 'warn' | 'bad'
  /** A sentence of a few words: `Nothing can be read or written.` */
  readonly headline: string
  readonly reason: string
  /** What requests get now. Absent if all are served as always. */
  readonly requests?: string
  /** Each ends the trouble, unless `requests` or `reason` says that more is needed. */
  readonly wayOut: readonly Remedy[]
  /** The headlines of independent problems that this one outranks. Absent if there are none. */
  readonly also?: readonly string[]
  /** The moment that shows the trouble. */
  readonly atMs?: number
}

export interface Remedy {
  /** For a button: `Restart n1`. */
  readonly words: string
  /** The same for the command line, without `pnpm`: `cluster fault restart n1`. */
  readonly command: string
  /** The same for a page: `POST /api/faults` with this body, or `DELETE /api/faults` for `reset`. */
  readonly order?: FaultOrderInput | { readonly kind: 'reset' }
}

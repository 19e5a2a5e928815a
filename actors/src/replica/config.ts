/** The configuration of a replica, and the actors that it talks to. */
import { type Address, address, maxRowBytes, type NodeId, type Start } from '@synod/runtime/protocol'
import { type GroupConfig, logName, replicaAddress } from '../replicated/group.ts'
import type { Replication } from '../replicated/log.ts'

/** Durations in milliseconds; sizes in bytes. */
export interface ReplicaTuning {
  /** A checkpoint begins after this many slots, dirty rows or bytes of log (RP20). */
  readonly flushSlots: number
  readonly flushKeys: number
  readonly flushLogBytes: number
  /** The rows and bytes that a checkpoint encodes in one turn. The last row may exceed the bytes. */
  readonly flushSlice: number
  readonly flushBytes: number
  /** The most bytes for a value of the applied state. A longer value does not fit into a row. */
  readonly rowBytes: number
  /** The time between two ticks. */
  readonly flushMs: number
  /** After more reads from the state file than this, the next slot waits for the next turn (RP25). */
  readonly applyReads: number
  /** While applying is paused, chosen values beyond this size are left to the log. */
  readonly maxPendingBytes: number
  /** With less free disk space, a follower pauses (RP62). Default: 32 MB. */
  readonly minFreeBytes?: number
  /** A snapshot is committed to its staging file in parts of this size, which bounds the write-ahead log. */
  readonly stagingCommitBytes: number
  /** The largest message of a snapshot. */
  readonly chunkBytes: number
  /** How long a replica waits for an answer before it asks again, or asks another member. */
  readonly retryMs: number
  /** A snapshot that nobody has asked for during this time is dropped. */
  readonly snapshotIdleMs: number
  /** The limits of the backlog that a voter keeps for read replicas (RR3). */
  readonly maxBacklogSlots: number
  readonly maxBacklogBytes: number
  /** How long a voter keeps the backlog for a read replica that is silent. */
  readonly subscriptionMs: number
}

export const defaultReplicaTuning: ReplicaTuning = {
  flushSlots: 10_000,
  flushKeys: 32_000,
  flushSlice: 512,
  flushBytes: 4 << 20,
  rowBytes: maxRowBytes - (1 << 20),
  flushMs: 2_000,
  flushLogBytes: 16 << 20,
  applyReads: 256,
  maxPendingBytes: 4 << 20,
  stagingCommitBytes: 8 << 20,
  chunkBytes: 1 << 20,
  retryMs: 200,
  snapshotIdleMs: 30_000,
  maxBacklogSlots: 100_000,
  maxBacklogBytes: 64 << 20,
  subscriptionMs: 30_000,
}

/** [RP6, RP31] How long both sides keep an interrupted snapshot transfer. */
export function resumeMs({ snapshotIdleMs }: ReplicaTuning): number {
  return 10 * snapshotIdleMs
}

export interface ReplicaConfig {
  readonly group: GroupConfig
  /** The actor types of the log beside it. */
  readonly beside: Pick<Replication, 'log' | 'lead' | 'endorsesReads'>
  readonly tuning?: Partial<ReplicaTuning>
}

export interface ReplicaMember {
  readonly node: NodeId
  readonly replica: Address
}

/** The addresses and settings of a replica. They change only when other members succeed those of the group. */
export interface ReplicaMembership {
  readonly group: string
  readonly config: GroupConfig
  readonly node: NodeId
  readonly incarnation: string
  /** False before the replica has heard who the members are, and after it has left. */
  readonly isMember: boolean
  readonly members: readonly ReplicaMember[]
  readonly others: readonly ReplicaMember[]
  /** The log beside the replica. */
  readonly log: Address
  readonly lead: Address
  readonly beside: ReplicaConfig['beside']
  readonly tuning: ReplicaTuning
}

export function placeOf({ node, incarnation, config }: Start<ReplicaConfig>): ReplicaMembership {
  const { group, beside, tuning } = config
  return placeIn(group, { node, incarnation, beside, tuning: { ...defaultReplicaTuning, ...tuning } })
}

export function placeIn(
  group: GroupConfig,
  {
    node,
    incarnation,
    beside,
    tuning,
  }: Pick<ReplicaMembership, 'node' | 'incarnation' | 'beside' | 'tuning'>,
): ReplicaMembership {
  const members = group.members.map(member => ({
    node: member,
    replica: replicaAddress(member, group.group),
  }))
  return {
    group: group.group,
    config: group,
    node,
    incarnation,
    isMember: group.members.includes(node),
    members,
    others: members.filter(member => member.node !== node),
    log: address(node, beside.log, logName(group)),
    lead: address(node, beside.lead, logName(group)),
    beside,
    tuning,
  }
}

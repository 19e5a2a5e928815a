/** The members of a replica set, and their votes (Gifford). */
import { type Address, address, type NodeId } from '@synod/runtime/protocol'
import type { ReplicaSet } from '../sharding/shard-map.ts'

export const replicaType = 'quorumReplica'
export const coordinatorType = 'coordinator'

export interface VotingMember {
  readonly node: NodeId
  readonly votes: number
  readonly replica: Address
}

export function membersOf({ set, votes }: ReplicaSet): readonly VotingMember[] {
  return Object.entries(votes).map(([name, own]) => {
    const node = name as NodeId
    return { node, votes: own, replica: address(node, replicaType, set) }
  })
}

export function sumOf(members: readonly Pick<VotingMember, 'votes'>[]): number {
  return members.reduce((sum, { votes }) => sum + votes, 0)
}

/** The votes of a read do not show that a write is complete, so that replicas must know it (RG13). */
export function needsCompletionNotices(config: Pick<ReplicaSet, 'votes' | 'read' | 'write'>): boolean {
  return config.read < config.write && isStrict(config)
}

/**
 * Each read meets the last write, and each write the one before it: then the registers are linearizable. Otherwise
 * reads may miss writes.
 */
export function isStrict({ votes, read, write }: Pick<ReplicaSet, 'votes' | 'read' | 'write'>): boolean {
  const all = Object.values(votes).reduce((sum, own) => sum + own, 0)
  return read + write > all && 2 * write > all
}

/**
 * The leader of a group and its voting members, as in the answer to `group.status`, whatever the log. The status is
 * read here without a message, so that looking does not change the history.
 */
import { type GroupStatus, replicaAddress } from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import type { Simulation } from '@synod/runtime/simulation'
import { statusOf } from '../../actors/src/replica/queries.ts'
import type { ReplicaState } from '../../actors/src/replica/state.ts'

/** Undefined while the node is down. */
export function statusOn(sim: Simulation, node: NodeId, group: string): GroupStatus | undefined {
  const state = sim.state(replicaAddress(node, group)) as ReplicaState | undefined
  return state === undefined ? undefined : statusOf(state)
}

/** A node that believes that it leads. */
export function leaderOf(sim: Simulation, group: string): NodeId | undefined {
  return sim.nodes.find(node => (statusOn(sim, node, group)?.role ?? 'follower') !== 'follower')
}

/** Whether this member has its memory, or has recovered. */
export function votes(sim: Simulation, node: NodeId, group: string): boolean {
  return statusOn(sim, node, group)?.votes === true
}

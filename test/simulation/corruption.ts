/**
 * Corrupts or deletes state files, which their replicas must rebuild from segments, the log or peers. Only one node of a
 * run is affected, and only in runs that lose no disk, so a source always exists.
 */
import { replicaType } from '@synod/actors'
import { type Address, address, type NodeId } from '@synod/runtime/protocol'
import type { Corruption, Simulation } from '@synod/runtime/simulation'
import type { ReplicaState } from '../../actors/src/replica/state.ts'
import { memoryFaults } from './amnesia.ts'
import type { Run } from './suite.ts'

export const corruptionFault = 'corruptState'
export const corruptions: readonly Corruption[] = ['read', 'write', 'scrub', 'start', 'missing']

/** Strikes at random times within `durationMs`. */
export function corruptStateFiles(run: Run, durationMs: number): void {
  const { sim } = run
  const random = run.random.fork('corruption')
  if (random.chance(0.4) || !run.has(corruptionFault)) return
  const node = random.pick(sim.nodes)
  const strike = (): void => {
    if (sim.status(node) !== 'running' || memoryFaults.some(kind => run.kinds.includes(kind))) return
    const replicas = replicasWithPeers(sim, node)
    if (replicas.length === 0) return
    const how = random.pick(corruptions)
    if (how === 'start' || how === 'missing') sim.crash(node)
    sim.corruptStateFiles(random.pick(replicas), how)
    sim.restart(node)
  }
  for (let left = random.integer(1, 4); left > 0; left--) sim.after(random.between(0, durationMs), strike)
}

function replicasWithPeers(sim: Simulation, node: NodeId): Address[] {
  return [...sim.storage(node).allFiles]
    .filter(([, files]) => files.names().length > 0)
    .map(([actor]) => address(node, replicaType, actor.slice(replicaType.length + 1)))
    .filter(replica => hasPeers(sim, replica))
}

/** A group that is growing from one member may still have only one copy. */
function hasPeers(sim: Simulation, replica: Address): boolean {
  const stateOf = (one: Address): ReplicaState | undefined => sim.state(one) as ReplicaState | undefined
  const state = stateOf(replica)
  if (state === undefined || state.place.others.length < 2) return false
  const { succession, place } = state
  if (succession === undefined || succession.isOver) return true
  return place.others.some(peer => (stateOf(peer.replica)?.flushed ?? 0) >= succession.after.slot)
}

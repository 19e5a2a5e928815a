/**
 * Takes away the disk of a process, as when its machine is replaced. The others must have their memory, and must know
 * that something was forgotten: otherwise more is lost than a majority can restore (runtime/src/membership).
 */
import { replicaAddress, replicaNow } from '@synod/actors'
import { actorOf } from '@synod/runtime/protocol'
import type { Random, Simulation } from '@synod/runtime/simulation'
import type { Process } from './process.ts'

/** Returns whether the disk is lost: now may be the wrong moment. */
export function loseDisk(sim: Simulation, random: Random, processes: readonly Process[]): boolean {
  const node = random.pick(sim.nodes)
  if (!processes.every(one => votes(sim, one) && (one.node === node || sim.hasSeen(one.node, node, 0))))
    return false
  sim.crash(node, { wipe: true })
  sim.after(random.between(1, 2_000), () => sim.restart(node))
  return true
}

/** Corrupts a state file that peers can rebuild. Returns false if the drawn process has none now. */
export function corruptStateFile(sim: Simulation, random: Random, processes: readonly Process[]): boolean {
  const { node, isUp, replicas } = random.pick(processes)
  const { group, members } = random.pick(replicas)
  const replica = replicaAddress(node, group)
  if (!isUp || members.length < 3 || !sim.storage(node).allFiles.get(actorOf(replica))?.names().length)
    return false
  sim.corruptStateFiles(replica, random.pick(['read', 'write', 'scrub']))
  return true
}

function votes(sim: Simulation, { node, groups }: Process): boolean {
  return groups.every(group => {
    const state = sim.state(replicaAddress(node, group))
    return state !== undefined && replicaNow(state).votes
  })
}

/**
 * Takes away the disk of a process, as when its machine is replaced. The others must have their memory, and must know
 * that something was forgotten: otherwise more is lost than a majority can restore (runtime/src/membership).
 */
import { frontDoor, replicaNow } from '@synod/actors'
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

function votes(sim: Simulation, { node, groups }: Process): boolean {
  return groups.every(group => {
    const state = sim.state(frontDoor(node, group))
    return state !== undefined && replicaNow(state).votes
  })
}

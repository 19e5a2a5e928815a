/**
 * Corrupts or deletes state files, which their replicas must rebuild from the log or peers. Only one node of a
 * run is affected, and only in runs that lose no disk, so a source always exists.
 */
import { replicaType } from '@synod/actors'
import type { MemoryStateFiles } from '@synod/runtime/host'
import { type Address, actorOf, address, type NodeId } from '@synod/runtime/protocol'
import type { Corruption, Random, Simulation } from '@synod/runtime/simulation'
import type { ReplicaState } from '../../actors/src/replica/state.ts'
import { rowPrefix } from '../../actors/src/replicated/store/format.ts'
import { memoryFaults } from './amnesia.ts'
import type { Run } from './suite.ts'

export const corruptionFault = 'corruptState'
export const corruptions: readonly Corruption[] = ['read', 'write', 'scrub', 'start', 'missing']

/** Strikes at random times within `durationMs`. */
export function corruptStateFiles(run: Run, durationMs: number): void {
  const { sim } = run
  const random = run.random.fork('corruption')
  if (!run.has(corruptionFault)) return
  if (random.chance(0.4)) {
    sim.after(random.between(0.2, 0.4) * durationMs, () => dropWrites(run, random, 0.6 * durationMs))
    return
  }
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

/** A leader's disk drops the writes of one row per group. A scrub finds that after `scrubMs`, unless a copy does first. */
function dropWrites(run: Run, random: Random, scrubMs: number): void {
  const { sim } = run
  const running = sim.nodes.filter(one => sim.status(one) === 'running')
  const node = running.find(one =>
    replicasWithPeers(sim, one).some(replica => (sim.state(replica) as ReplicaState).side),
  )
  if (node === undefined || memoryFaults.some(kind => run.kinds.includes(kind))) return
  for (const replica of replicasWithPeers(sim, node)) {
    const name = (sim.state(replica) as ReplicaState).file?.name ?? ''
    const files = (): MemoryStateFiles => sim.storage(node).files(actorOf(replica))
    const keys =
      files()
        .data.get(name)
        ?.contents.keys.filter(key => key.startsWith(rowPrefix)) ?? []
    if (keys.length === 0) continue
    files().dropWrites(name, random.pick(keys))
    run.reached('state file: write dropped')
    sim.after(scrubMs, () => files().scrub())
    // A group that shrinks to this member would have no intact copy, so the write reaches the disk after all.
    sim.check(() => {
      const file = files().data.get(name)
      if (file?.stale && (sim.state(replica) as ReplicaState | undefined)?.place.others.length === 0)
        Object.assign(file, { stale: undefined })
    })
  }
  // A peer that falls behind needs a copy.
  const peer = running.findLast(one => one !== node)
  if (peer === undefined) return
  sim.crash(peer)
  sim.after(scrubMs / 2, () => sim.restart(peer))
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

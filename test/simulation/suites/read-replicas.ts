/**
 * Two read replicas follow four voters through faults, lost disks, reconfigurations and shard moves, and one may be
 * promoted. They must reach the voters' state, and can neither block a commit nor complete a quorum.
 */
import { replicaAddress, type ShardMap, trackedVoters, trackingChanges } from '@synod/actors'
import { type ActorType, type Address, address, assert, type NodeId } from '@synod/runtime/protocol'
import type { Simulation } from '@synod/runtime/simulation'
import { answerTo, replicasBecomeEqual } from '../checks/replicated-checks.ts'
import { Clients } from '../clients.ts'
import { corruptStateFiles } from '../corruption.ts'
import { crashAtChanges } from '../crash-at-change.ts'
import { drawTuning } from '../drawn-tuning.ts'
import { leaderOf, statusOn } from '../group-status.ts'
import { MapChanger } from '../map-changer.ts'
import { someReshaping } from '../map-changes.ts'
import { settles, startSharded } from '../sharded.ts'
import type { Run, Suite } from '../suite.ts'
import { Bank } from '../workloads/bank.ts'
import { otherMembers } from './elastic.ts'

const voters = 4

function runReadReplicas(run: Run): void {
  const { random } = run
  const backlog = {
    maxBacklogSlots: random.pick([20, 100_000]),
    subscriptionMs: random.pick([1_000, 30_000]),
  }
  const drawn = {
    size: voters + 2,
    voters,
    shards: 2,
    clients: run.clients(random.integer(1, 4)),
    faultsMs: random.integer(3_000, 6_000),
    tuning: { ...drawTuning(random), ...backlog },
  }
  const logs = { 'bank.0': random.pick(['paxos', 'vr']) }
  const { sim, map, observed } = startSharded(run, ['bank'], drawn, logs)
  const [candidate, permanent] = sim.nodes.slice(voters) as [NodeId, NodeId]
  const learners = new Set([candidate, permanent])
  const bank = new Bank({ sim, random: random.fork('workload'), reached: goal => run.reached(goal) })
  const clients = new Clients(run, bank, drawn.clients, drawn.faultsMs + 500)
  run.setup.mix = run.faults(() => leaderOf(sim, random.pick(Object.keys(map.groups))))
  corruptStateFiles(run, drawn.faultsMs)
  const changer = new MapChanger(run, map, drawn.faultsMs, (now, own) => {
    const change = own.chance(0.6) ? otherMembers(sim, now, own) : someReshaping(sim, now, own)
    const members = Object.values(change?.groups ?? {}).flatMap(group => group.members)
    return members.some(node => learners.has(node)) ? undefined : change
  })
  for (const node of learners) trackGroups(sim, node, changer, learners)
  sim.after(random.between(500, drawn.faultsMs), () => learners.delete(candidate))
  if (run.has('wipe')) sim.after(random.between(1_000, drawn.faultsMs), () => wipe(run, permanent))
  changer.begin(200)
  crashAtChanges(run, observed, drawn.faultsMs)
  sim.run(drawn.faultsMs)
  sim.heal()
  sim.run(() => changer.isDone && clients.done, { maxMs: 180_000 })
  settles({ sim, map: changer.map })
  clients.finish()
  for (const { group, members } of Object.values(changer.map.groups)) {
    if (members.includes(candidate)) run.reached('promoted')
    replicasBecomeEqual(
      sim,
      [...members, permanent].map(node => replicaAddress(node, group)),
    )
  }
  checkQuorum(sim, changer.map, permanent)
  for (const { group } of changer.everGroups) {
    const hasCopy = (statusOn(sim, permanent, group)?.applied ?? 0) > 0
    assert(hasCopy === group in changer.map.groups, `RR6: the copy of ${group} does not match the map`)
  }
}

/** Turns a request into a local message, as `RunningNode.tell` sends it. */
export const host: ActorType<null, { readonly to: Address; readonly message: unknown }, undefined> = {
  type: 'host',
  start: () => null,
  receive(_state, event, out) {
    if (event.kind !== 'request') return
    out.send(event.message.to, event.message.message)
    out.reply(event.request, null)
  },
  describe: () => null,
}

/** Does what the node's host does, with a map that may be outdated. */
function trackGroups(
  sim: Simulation,
  node: NodeId,
  changer: MapChanger,
  learners: ReadonlySet<NodeId>,
): void {
  sim.place(node, { type: host, name: 'main', config: undefined })
  const tell = (to: Address, message: unknown): void =>
    sim.ask(node, address(node, host.type, 'main'), { to, message }, 250, () => undefined)
  const tick = (): void => {
    const tracked = changer.everGroups.flatMap(({ group }) => {
      const current = trackedVoters(sim.state(replicaAddress(node, group)))
      return current === undefined ? [] : [[group, current] as const]
    })
    const map = {
      ...changer.map,
      nodes: { [node]: learners.has(node) ? { readReplica: true as const } : {} },
    }
    for (const [group, members] of trackingChanges(map, node, new Map(tracked), !changer.isDone))
      tell(replicaAddress(node, group), { type: 'replica.track', voters: members })
    tell(address(node, 'session', 'main'), { type: 'map', map: changer.map })
    sim.after(250, tick)
  }
  sim.after(250, tick)
}

function wipe(run: Run, node: NodeId): void {
  const { sim } = run
  if (sim.status(node) !== 'running' || !sim.nodes.every(peer => peer === node || sim.hasSeen(peer, node, 0)))
    return
  sim.crash(node, { wipe: true })
  sim.restart(node)
  run.reached('wipe')
}

/** [RR1, RR2] A read replica must not count towards a quorum. */
function checkQuorum(sim: Simulation, { groups, epoch }: ShardMap, learner: NodeId): void {
  const members = groups.directory?.members ?? []
  const commits = (node: NodeId): boolean => {
    const response = answerTo(sim, replicaAddress(node, 'directory'), { type: 'change', epoch })
    return (response as { readonly type: string } | undefined)?.type === 'changed'
  }
  sim.pause(learner, 60_000)
  let leader: NodeId | undefined
  for (let attempt = 0; attempt < 20 && leader === undefined; attempt++) {
    sim.run(sim.now + 500)
    leader = members.find(commits)
  }
  assert(leader !== undefined, 'RR2: nothing commits while a read replica is frozen')
  sim.resume(learner)
  const minority = [leader, learner]
  sim.partition(
    minority,
    sim.nodes.filter(node => !minority.includes(node)),
  )
  assert(!commits(leader), 'RR1: one voter of three and a read replica have committed')
}

export const readReplicas: Suite = {
  name: 'read-replicas',
  about: 'read replicas reach the state of the voters, count toward no quorum, and can be promoted',
  maxSeeds: 60,
  goals: ['committed', 'members changed', 'shard moves', 'promoted', 'wipe', 'installed a snapshot'],
  planted: [],
  run: runReadReplicas,
}

/** Follower reads under faults, while shards move, members change or disks are lost. */
import { loseMemory } from '../amnesia.ts'
import { Clients } from '../clients.ts'
import { corruptStateFiles } from '../corruption.ts'
import { drawTuning } from '../drawn-tuning.ts'
import { leaderOf } from '../group-status.ts'
import { MapChanger } from '../map-changer.ts'
import { someReshaping } from '../map-changes.ts'
import { followerReadBugs } from '../planted/follower-reads.ts'
import { settles, startSharded } from '../sharded.ts'
import type { Run, Suite } from '../suite.ts'
import { AgedReads } from '../workloads/aged-reads.ts'
import { otherMembers } from './elastic.ts'

function runFollowerReads(run: Run): void {
  const { random } = run
  const drawn = {
    size: random.integer(3, 4),
    shards: random.integer(1, 3),
    clients: run.clients(random.integer(2, 4)),
    faultsMs: random.integer(2_000, 5_000),
    tuning: drawTuning(random),
    also: random.pick(['moves', 'members', 'amnesia', 'nothing'] as const),
    log: random.pick(['paxos', 'vr']),
  }
  const { also, faultsMs } = drawn
  const logs = drawn.log === 'vr' ? { 'kv.0': 'vr', 'kv.1': 'vr', 'kv.2': 'vr' } : undefined
  const { sim, map } = startSharded(run, ['kv'], drawn, logs)
  const workload = new AgedReads({ sim, random: random.fork('workload'), reached: goal => run.reached(goal) })
  const clients = new Clients(run, workload, drawn.clients, faultsMs + 500)
  for (const node of sim.nodes) workload.keepReading(node, faultsMs + 500)
  run.setup.mix = run.faults(() => leaderOf(sim, random.pick(Object.keys(map.groups))))
  corruptStateFiles(run, drawn.faultsMs)
  if (also === 'amnesia') loseMemory(run, Object.values(map.groups), faultsMs)
  const change = also === 'moves' ? someReshaping : also === 'members' ? otherMembers : undefined
  const changer = change && new MapChanger(run, map, faultsMs, (now, own) => change(sim, now, own))
  changer?.begin(200)
  sim.run(faultsMs)
  sim.heal()
  sim.run(() => clients.done && changer?.isDone !== false, { maxMs: 180_000 })
  settles({ sim, map: changer?.map ?? map })
  clients.finish()
}

export const followerReads: Suite = {
  name: 'follower-reads',
  about: 'reads and scans with maxAgeMs on every node contain all writes older than their stated age',
  maxSeeds: 100,
  goals: [
    'finished',
    'read locally',
    'read by the leader',
    'read without a leader',
    'bound not met',
    'shard moves',
    'members changed',
  ],
  planted: Object.keys(followerReadBugs),
  run: runFollowerReads,
}

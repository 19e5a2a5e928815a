/**
 * Shards go from group to group, whole or in pieces, and some of them back again. They are split and merged, and groups
 * begin and end. Meanwhile transactions run, leaders are lost, and nodes lose their disks or groups their members. The
 * promises are those of the suite `transactions`. At the end, each key is in one group, and each group has only its own.
 */

import {
  directoryGroup,
  type GroupAudit,
  replicaAddress,
  type ScanAnswer,
  type ShardMap,
} from '@synod/actors'
import { address, assert } from '@synod/runtime/protocol'
import type { Simulation } from '@synod/runtime/simulation'
import type { Audit } from '../../../actors/src/transactions/audit.ts'
import { loseMemory } from '../amnesia.ts'
import { answerTo } from '../checks/replicated-checks.ts'
import { Clients } from '../clients.ts'
import { corruptStateFiles } from '../corruption.ts'
import { crashAtChanges } from '../crash-at-change.ts'
import { drawTuning } from '../drawn-tuning.ts'
import { groupGoals, memoryGoals, shardGoals } from '../goals.ts'
import { leaderOf, statusOn } from '../group-status.ts'
import { MapChanger } from '../map-changer.ts'
import { someReshaping } from '../map-changes.ts'
import { moveBugs } from '../planted/transactions.ts'
import { settles, startSharded } from '../sharded.ts'
import type { Run, Suite } from '../suite.ts'
import { otherMembers } from './elastic.ts'
import { workloads } from './transactions.ts'

function runMoves(run: Run): void {
  const { random } = run
  const drawn = {
    size: random.integer(3, 5),
    shards: random.integer(2, 4),
    clients: run.clients(random.integer(1, 6)),
    faultsMs: random.integer(2_000, 6_000),
    tuning: drawTuning(random),
    portion: { rows: random.integer(1, 100), bytes: random.integer(1, 2_000) },
    also: random.pick(['amnesia', 'members', 'nothing'] as const),
  }
  const cluster = startSharded(run, ['kv', 'bank', 'stock'], drawn)
  const { sim, map } = cluster
  const workload = random.pick(workloads)({
    sim,
    random: random.fork('workload'),
    reached: goal => run.reached(goal),
  })
  run.setup.workload = workload.name
  const clients = new Clients(run, workload, drawn.clients, drawn.faultsMs + 500)
  run.setup.mix = run.faults(() => leaderOf(sim, random.pick(Object.keys(map.groups))))
  corruptStateFiles(run, drawn.faultsMs)
  const changer = new MapChanger(run, map, drawn.faultsMs, (now, own) => {
    const isOthers = drawn.also === 'members' && own.chance(0.3)
    return isOthers ? otherMembers(sim, now, own) : someReshaping(sim, now, own)
  })
  if (drawn.also === 'amnesia') loseMemory(run, changer.everGroups, drawn.faultsMs)
  changer.begin(200)
  crashAtChanges(run, cluster.observed, drawn.faultsMs)
  sim.run(drawn.faultsMs)
  sim.heal()
  sim.run(() => changer.isDone && clients.done, { maxMs: 180_000 })
  settles({ sim, map: changer.map })
  clients.finish()
  for (const keyspace of Object.keys(map.keyspaces)) eachKeyOnce(sim, changer.map, keyspace)
  endedGroupsAreGone(sim, changer)
}

/** [RP18] A group that the shard map no longer has must leave no data. */
function endedGroupsAreGone(sim: Simulation, { map, everGroups }: MapChanger): void {
  const ended = everGroups.filter(({ group }) => !(group in map.groups))
  const left = () =>
    ended.flatMap(({ group }) =>
      sim.nodes
        .filter(node => (statusOn(sim, node, group)?.applied ?? 0) > 0)
        .map(node => `${group} on ${node}`),
    )
  const untilMs = sim.now + 10_000
  while (left().length > 0 && sim.now < untilMs) sim.run(sim.now + 100)
  assert(left().length === 0, `groups have ended, and still have their state: ${left()}`)
}

/** [SH11] A scan finds each key once, and there are no others in the groups. */
function eachKeyOnce(sim: Simulation, map: ShardMap, keyspace: string): void {
  const [node] = sim.nodes
  assert(node !== undefined, 'a simulation has nodes')
  const request = { type: 'scan', keyspace, prefix: '', limit: 1_000, deadlineMs: 5_000 }
  const answer = answerTo(sim, address(node, 'session', 'main'), request) as ScanAnswer | undefined
  assert(answer?.status === 'ok', `${keyspace} cannot be scanned: ${JSON.stringify(answer)}`)
  const keys = answer.entries.map(({ key }) => key)
  const held = Object.values(map.groups).flatMap(({ group, preferred }) => {
    if (group === directoryGroup) return []
    const { audit } = answerTo(sim, replicaAddress(preferred, group), { type: 'group.audit' }) as GroupAudit
    return [(audit as unknown as Audit).values[keyspace] ?? 0]
  })
  const count = held.reduce((sum, one) => sum + one, 0)
  assert(
    new Set(keys).size === keys.length && count === keys.length,
    `${keyspace}: the groups hold ${held} keys, and a scan finds ${keys}`,
  )
}

export const moves: Suite = {
  name: 'moves',
  about: 'shards go from group to group while transactions run, and answers and versions with them',
  maxSeeds: 100,
  goals: [
    'finished',
    'committed',
    'committed after a retry',
    'shard moves',
    'a piece moves',
    'other bounds',
    'group begins',
    'group ends',
    'members changed',
    'move queued',
    'index compared',
    ...groupGoals,
    ...memoryGoals,
    ...shardGoals,
  ],
  planted: moveBugs,
  run: runMoves,
}

/**
 * Money moves between groups while all groups, the directory included, get other members again and again, and faults
 * strike. The promises are those of the suite `transactions`.
 */
import { type Change, type ShardMap, successorOf } from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import type { Random, Simulation } from '@synod/runtime/simulation'
import { Clients } from '../clients.ts'
import { corruptStateFiles } from '../corruption.ts'
import { crashAtChanges } from '../crash-at-change.ts'
import { drawTuning } from '../drawn-tuning.ts'
import { groupGoals, shardGoals } from '../goals.ts'
import { leaderOf } from '../group-status.ts'
import { MapChanger } from '../map-changer.ts'
import { settles, startSharded } from '../sharded.ts'
import type { Run, Suite } from '../suite.ts'
import { Bank } from '../workloads/bank.ts'

function runElastic(run: Run): void {
  const { random } = run
  const drawn = {
    size: random.integer(4, 6),
    shards: random.integer(1, 3),
    clients: run.clients(random.integer(1, 6)),
    faultsMs: random.integer(2_000, 6_000),
    tuning: drawTuning(random),
  }
  const { sim, map, observed } = startSharded(run, ['bank'], drawn)
  const bank = new Bank({ sim, random: random.fork('workload'), reached: goal => run.reached(goal) })
  const clients = new Clients(run, bank, drawn.clients, drawn.faultsMs + 500)
  run.setup.mix = run.faults(() => leaderOf(sim, random.pick(Object.keys(map.groups))))
  corruptStateFiles(run, drawn.faultsMs)
  const draw = (now: ShardMap, own: Random) => otherMembers(sim, now, own)
  const changer = new MapChanger(run, map, drawn.faultsMs, draw)
  changer.begin()
  crashAtChanges(run, observed, drawn.faultsMs)
  sim.run(drawn.faultsMs)
  sim.heal()
  sim.run(() => changer.isDone && clients.done, { maxMs: 180_000 })
  settles({ sim, map: changer.map })
  clients.finish()
}

/** Gives a random group other members. */
export function otherMembers(
  sim: Simulation,
  map: ShardMap,
  random: Random,
): Pick<Change, 'groups'> | undefined {
  const running = sim.nodes.filter(node => sim.status(node) === 'running')
  const config = random.pick(Object.values(map.groups))
  const { members } = config
  const staying = random.shuffle(members).slice(0, random.integer(1, members.length))
  const others = random.shuffle(running.filter(node => !staying.includes(node)))
  const chosen = [...staying, ...others].slice(0, members.length)
  if (chosen.length % 2 === 0) return undefined
  const born = Object.fromEntries(
    chosen.flatMap((node): [NodeId, string][] => {
      const { incarnation } = sim.storage(node).identity() ?? {}
      return incarnation === undefined ? [] : [[node, incarnation]]
    }),
  )
  const next = successorOf(config, chosen, born, map.groups)
  return { groups: { [next.group]: next } }
}

export const elastic: Suite = {
  name: 'elastic',
  about: 'money moves between groups whose members change, those of the directory included',
  maxSeeds: 100,
  goals: [
    'finished',
    'committed',
    'committed after a retry',
    'members changed',
    'bank: read all',
    ...groupGoals,
    ...shardGoals,
  ],
  planted: [],
  run: runElastic,
}

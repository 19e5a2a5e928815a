/**
 * Transactions over shards, with sessions, directory and Paxos groups below: the actors of a real node. Transactions
 * run exactly once, all or nothing, serializable, and within bounds. When the faults end, every client is answered, and
 * nothing is left locked, in doubt or unfinished.
 */
import type { ShardMap } from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import type { Random, Simulation } from '@synod/runtime/simulation'
import { loseMemory } from '../amnesia.ts'
import { checkFairness } from '../checks/fairness.ts'
import { serializable } from '../checks/serializable.ts'
import { Clients } from '../clients.ts'
import { corruptStateFiles } from '../corruption.ts'
import { drawTuning } from '../drawn-tuning.ts'
import { groupGoals, memoryGoals, shardGoals } from '../goals.ts'
import { leaderOf } from '../group-status.ts'
import { paxosGoals } from '../logs/paxos-watched.ts'
import { transactionBugs } from '../planted/transactions.ts'
import { settles, startSharded } from '../sharded.ts'
import type { Run, Suite } from '../suite.ts'
import type { Workload, WorkloadPorts } from '../workload.ts'
import { Bank } from '../workloads/bank.ts'
import { Counters } from '../workloads/counters.ts'
import { HotItem } from '../workloads/hot-item.ts'
import { Keys } from '../workloads/keys.ts'
import { Lists } from '../workloads/lists.ts'

export const workloads: readonly ((ports: WorkloadPorts) => Workload)[] = [
  ports => new Bank(ports),
  ports => new HotItem(ports),
  ports => new Keys(ports),
  ports => new Lists(ports, serializable),
]

function runTransactions(run: Run): void {
  const { random } = run
  const size = random.pick([1, 3, 3, 3, 5])
  const drawn = {
    size,
    shards: random.integer(1, 3),
    clients: run.clients(random.integer(1, 8)),
    faultsMs: random.integer(1500, 6000),
    tuning: drawTuning(random),
    amnesia: size > 1 && random.chance(0.2),
  }
  const cluster = startSharded(run, ['kv', 'bank', 'stock'], drawn)
  const { sim, map } = cluster
  const usual = random.pick(workloads)
  // This draw has its own random stream, so that the other draws stay the same.
  const make = run.random.fork('claims').chance(0.15) ? (ports: WorkloadPorts) => new Counters(ports) : usual
  const workload = make({
    sim,
    random: random.fork('workload'),
    reached: goal => run.reached(goal),
  })
  run.setup.workload = workload.name
  const clients = new Clients(run, workload, drawn.clients, drawn.faultsMs + 500)
  run.setup.mix = run.faults(() => someLeader(sim, map, random))
  corruptStateFiles(run, drawn.faultsMs)
  if (drawn.amnesia) loseMemory(run, Object.values(map.groups), drawn.faultsMs)
  sim.run(drawn.faultsMs)
  sim.heal()
  sim.run(() => clients.done, { maxMs: 180_000 })
  if (run.random.fork('rivalry').chance(0.15)) checkFairness(run, map)
  settles(cluster)
  clients.finish()
}

/** Picks a random group each time, because faults that hit leaders find more. */
function someLeader(sim: Simulation, map: ShardMap, random: Random): NodeId | undefined {
  return leaderOf(sim, random.pick(Object.keys(map.groups)))
}

export const transactions: Suite = {
  name: 'transactions',
  about:
    'transactions over shards: exactly once, all or nothing, serializable, within bounds, nothing left behind',
  goals: [
    'finished',
    'committed',
    'committed after a retry',
    'unavailable',
    'unknown',
    'gave up: unknown',
    'gave up: never',
    'refused: outOfBounds',
    'refused: checkFailed',
    'bank: read all',
    'hot item: sold out',
    'lists: committed',
    'keys: read ok',
    'counters: committed',
    'counters: claimed',
    'rivals shared',
    ...groupGoals,
    ...memoryGoals,
    ...paxosGoals,
    ...shardGoals,
  ],
  planted: transactionBugs,
  run: runTransactions,
}

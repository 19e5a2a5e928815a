/**
 * Transfers between the accounts of two groups. Paxos replicates one of them, VR the other.
 * Sessions, directory and transactions are the same as on a real node.
 */
import { defaultReplication } from '@synod/actors'
import { Clients } from '../clients.ts'
import { corruptStateFiles } from '../corruption.ts'
import { drawTuning } from '../drawn-tuning.ts'
import { groupGoals } from '../goals.ts'
import { leaderOf } from '../group-status.ts'
import { settles, startSharded } from '../sharded.ts'
import type { Run, Suite } from '../suite.ts'
import { Bank } from '../workloads/bank.ts'

const groups = { 'bank.0': defaultReplication, 'bank.1': 'vr' }

function runTwoLogs(run: Run): void {
  const { random } = run
  const drawn = {
    size: 3,
    shards: 2,
    clients: run.clients(random.integer(1, 5)),
    faultsMs: random.integer(1500, 4000),
    tuning: drawTuning(random),
  }
  const cluster = startSharded(run, ['bank'], drawn, groups)
  const { sim } = cluster
  const reached = (goal: string) => run.reached(goal)
  const clients = new Clients(
    run,
    new Bank({ sim, random: random.fork('workload'), reached }),
    drawn.clients,
    drawn.faultsMs + 500,
  )
  run.setup.mix = run.faults(() => leaderOf(sim, random.pick(Object.keys(groups))))
  corruptStateFiles(run, drawn.faultsMs)
  sim.run(drawn.faultsMs)
  sim.heal()
  sim.run(() => clients.done, { maxMs: 180_000 })
  settles(cluster)
  clients.finish()
}

export const twoLogs: Suite = {
  name: 'two-logs',
  about: 'transfers between a Paxos group and a VR group: all or nothing, nothing left behind',
  maxSeeds: 60,
  goals: ['finished', 'committed', 'bank: read all', 'in doubt, then committed', ...groupGoals],
  planted: ['voteIgnored', 'commitHeardAsAbort'],
  run: runTwoLogs,
}

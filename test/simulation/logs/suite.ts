/**
 * The suite for every log: a replicated map of registers and lists under faults. It checks agreement, validity, equal
 * results and equal clocks at every apply. Registers are linearizable, and lists hold every acknowledged append once.
 * When the faults end, every request is answered and the replicas are equal. The group makes progress with a
 * majority of its members, and with no fewer.
 */
import {
  type GroupConfig,
  groupActors,
  majority,
  type Replication,
  replicaAddress,
  type Tuning,
} from '@synod/actors'
import type { Address, AnyActorType, Json, NodeId } from '@synod/runtime/protocol'
import type { Simulation } from '@synod/runtime/simulation'
import { loseMemory } from '../amnesia.ts'
import { AppliedCommands } from '../applied-commands.ts'
import { appendsHold, registersAreLinearizable, replicasBecomeEqual } from '../checks/replicated-checks.ts'
import { corruptStateFiles } from '../corruption.ts'
import { drawTuning } from '../drawn-tuning.ts'
import { groupGoals, memoryGoals } from '../goals.ts'
import { leaderOf } from '../group-status.ts'
import { type Ask, type Command, nameOf, registers, type Waiting } from '../machines/registers.ts'
import { Observed } from '../observed.ts'
import { type ActorBugs, plantLog, plantMachine, sharedBugs } from '../planted/logs.ts'
import { RegisterClient } from '../register-client.ts'
import type { Run, Suite } from '../suite.ts'
import { needsSoMany } from './away.ts'
import { losesMostDisks } from './majority-lost.ts'
import { Probe } from './probe.ts'

/** A log, with its special properties. */
export interface LogUnderTest {
  readonly replication: Replication
  /** Invariants of the log's own actors, checked after every turn. */
  invariants?(group: string): (sim: Simulation, node: NodeId) => void
  /** Detects the log's own goals in the messages of its actors. */
  watch?(type: AnyActorType, reached: (goal: string) => void): AnyActorType
  readonly goals: readonly string[]
  readonly maxSeeds?: number
  /** Planted bugs of this log. */
  readonly bugs: ActorBugs
}

const group = 'g'
type RegisterWitness = AppliedCommands<Command, Json, Waiting, Ask>

interface Drawn {
  readonly size: number
  readonly clients: number
  readonly keys: readonly string[]
  readonly padding: number
  readonly faultsMs: number
  readonly amnesia: boolean
  readonly tuning: Partial<Tuning>
}

function draw(run: Run): Drawn {
  const { random } = run
  const size = random.pick([1, 3, 3, 3, 5])
  const keys = ['a', 'b', 'list1', 'c', 'd', 'list2', 'e'].slice(0, random.pick([1, 2, 3, 7]))
  return {
    size,
    clients: run.clients(random.integer(2, 7)),
    keys,
    padding: random.chance(0.3) ? 500 : 0,
    faultsMs: random.integer(2000, 8000),
    amnesia: size > 1 && random.chance(0.3),
    tuning: drawTuning(random),
  }
}

function play(log: LogUnderTest, run: Run): void {
  const drawn = draw(run)
  Object.assign(run.setup, drawn)
  const { sim, nodes } = run.simulate(drawn.size)
  const witness = new AppliedCommands(plantMachine(registers, run.planted), nameOf)
  const config = {
    ...{ group, protocol: log.replication.name },
    ...{ members: nodes, preferred: run.random.pick(nodes) },
  }
  place(log, run, config, drawn.tuning, witness)
  const doors = nodes.map(node => replicaAddress(node, group))
  const clients = startClients(run, drawn, doors, witness)
  sim.check((_sim, node) => witness.check(node, sim.life(node)))
  if (log.invariants !== undefined) sim.check(log.invariants(group))
  run.setup.mix = run.faults(() => leaderOf(sim, group))
  corruptStateFiles(run, drawn.faultsMs)
  if (drawn.amnesia) loseMemory(run, [config], drawn.faultsMs)
  sim.run(drawn.faultsMs)
  sim.heal()
  sim.run(() => clients.every(client => client.done), { maxMs: 120_000 })
  replicasBecomeEqual(sim, doors)
  registersAreLinearizable(clients)
  appendsHold(sim, doors, clients)
  run.reached('command applied', witness.applied)
  if (witness.repeated) run.reached('command proposed twice')
  const probe = new Probe(sim, config, command => witness.proposes(command))
  needsSoMany(run, config, majority(drawn.size), probe)
  if (drawn.size > 1 && losesMostDisks(run, config, probe)) appendsHold(sim, doors, clients)
}

function place(
  log: LogUnderTest,
  run: Run,
  config: GroupConfig,
  tuning: Partial<Tuning>,
  witness: RegisterWitness,
): void {
  const { sim } = run
  const known = { [config.protocol]: log.replication }
  const observed = new Observed(goal => run.reached(goal), log.watch)
  for (const node of config.members) {
    const machine = witness.on(node, () => sim.life(node))
    for (const { type, name, config: own } of groupActors({ group: config, tuning }, machine, known)) {
      sim.place(node, {
        type: observed.actor(plantLog(log.bugs, type, run.planted), name),
        name,
        config: own,
      })
    }
  }
}

function startClients(
  run: Run,
  drawn: Drawn,
  doors: readonly Address[],
  witness: RegisterWitness,
): RegisterClient[] {
  return Array.from({ length: drawn.clients }, (_, index) => {
    const client = new RegisterClient(
      {
        sim: run.sim,
        random: run.random.fork(`client ${index}`),
        doors,
        keys: drawn.keys,
        padding: drawn.padding,
        untilMs: drawn.faultsMs + 1000,
        patienceMs: 3000,
        proposes: command => witness.proposes(command),
        reached: goal => run.reached(goal),
      },
      index + 1,
    )
    run.sim.at(0, () => client.next())
    return client
  })
}

export function suiteOf(log: LogUnderTest): Suite {
  const { replication, goals, bugs } = log
  return {
    name: replication.name,
    about: `${replication.name}: agreement, linearizable registers, nothing lost or doubled, everyone done after the faults`,
    goals: [
      'command applied',
      'command proposed twice',
      'notLeader',
      'lost',
      'gave up',
      'stood still',
      ...groupGoals,
      'went on without its leader',
      ...memoryGoals,
      'most disks lost',
      ...goals,
    ],
    planted: [...sharedBugs, ...Object.keys(bugs)],
    ...(log.maxSeeds === undefined ? {} : { maxSeeds: log.maxSeeds }),
    run: run => play(log, run),
  }
}

/**
 * One group whose members change again and again, while faults strike and disks get lost. The promises are those of any
 * log. In the end only the present members have its state, and only the last log is left.
 */
import {
  type GroupConfig,
  groupActors,
  laterActor,
  logName,
  type ReadonlyStore,
  replicaAddress,
  replications,
  type StateMachine,
} from '@synod/actors'
import {
  type ActorId,
  type AnyActorType,
  actorId,
  assert,
  type Json,
  type NodeId,
  type Placement,
} from '@synod/runtime/protocol'
import type { Random, Simulation } from '@synod/runtime/simulation'
import type { ReplicaState } from '../../../actors/src/replica/state.ts'
import { pointerRow, type StatePointer } from '../../../actors/src/replica/state-pointer.ts'
import { hasIntactDisk, loseMemory } from '../amnesia.ts'
import { AppliedCommands } from '../applied-commands.ts'
import { appendsHold, registersAreLinearizable, replicasBecomeEqual } from '../checks/replicated-checks.ts'
import { corruptStateFiles } from '../corruption.ts'
import { crashAtChanges } from '../crash-at-change.ts'
import { drawTuning } from '../drawn-tuning.ts'
import { groupGoals, memoryGoals } from '../goals.ts'
import { leaderOf, votes } from '../group-status.ts'
import { watchPaxos } from '../logs/paxos-watched.ts'
import {
  type Ask,
  type Command,
  nameOf,
  type Reply,
  registerOf,
  registers,
  type Waiting,
} from '../machines/registers.ts'
import { Observed } from '../observed.ts'
import { memberBugs } from '../planted/members.ts'
import { RegisterClient } from '../register-client.ts'
import type { Run, Suite } from '../suite.ts'

const group = 'g'
const nextLog = 'next'
/** The register that names the members. */
const place = 'members'

const machine: StateMachine<Command, Json, Waiting, Ask> = {
  ...registers,
  groupIn: (store: ReadonlyStore) =>
    (registerOf(store, place) ?? undefined) as unknown as GroupConfig | undefined,
}

function runMembers(run: Run, protocol: string): void {
  const { random } = run
  const size = random.integer(3, 6)
  const drawn = {
    size,
    first: random.pick([1, 3, 3]),
    clients: run.clients(random.integer(2, 6)),
    keys: ['a', 'b', 'list1', 'c'].slice(0, random.integer(1, 4)),
    padding: random.chance(0.3) ? 500 : 0,
    faultsMs: random.integer(2_000, 8_000),
    amnesia: random.chance(0.4),
    tuning: drawTuning(random),
  }
  Object.assign(run.setup, drawn)
  const witness = new AppliedCommands(machine, nameOf)
  const observed = new Observed(goal => run.reached(goal), watchPaxos)
  const wrapped = (placement: Placement): Placement => {
    const planted: AnyActorType = memberBugs[run.planted ?? '']?.(placement.type) ?? placement.type
    return { ...placement, type: observed.actor(planted, placement.name) }
  }
  const machineOn = (node: NodeId) => witness.on(node, () => run.sim.life(node))
  const activate = (node: NodeId, id: ActorId, first?: unknown) => {
    const found = laterActor(node, id, first, { group: initial, tuning: drawn.tuning }, machineOn(node))
    return found && wrapped(found)
  }
  const { sim, nodes } = run.simulate(size, { activate })
  const members = random.shuffle(nodes).slice(0, drawn.first)
  const initial: GroupConfig = { group, protocol, members, preferred: members[0] as NodeId }
  for (const node of members) {
    for (const placement of groupActors({ group: initial, tuning: drawn.tuning }, machineOn(node)))
      sim.place(node, wrapped(placement))
  }
  const doors = nodes.map(node => replicaAddress(node, group))
  const clients = Array.from({ length: drawn.clients }, (_, index) => {
    const client = new RegisterClient(
      {
        ...{ sim, doors, keys: drawn.keys, padding: drawn.padding, patienceMs: 3_000 },
        random: random.fork(`client ${index}`),
        untilMs: drawn.faultsMs + 1_000,
        proposes: command => witness.proposes(command),
        reached: goal => run.reached(goal),
      },
      index + 1,
    )
    sim.at(0, () => client.next())
    return client
  })
  sim.check((_sim, node) => witness.check(node, sim.life(node)))
  sim.check(reportedStateIsDurable)
  run.setup.mix = run.faults(() => leaderOf(sim, group))
  corruptStateFiles(run, drawn.faultsMs)
  const planner = new Planner(run, initial, drawn.faultsMs, command => witness.proposes(command))
  planner.begin()
  crashAtChanges(run, observed, drawn.faultsMs)
  if (drawn.amnesia) {
    // A majority of all nodes must be able to tell a node that it has lost its memory.
    const all = { ...initial, group: 'all', members: nodes }
    const remembers: typeof votes = (_sim, node, name) => {
      if (name === all.group) return sim.status(node) === 'running'
      if (name === nextLog) return planner.remembers(node)
      // A member that has not joined the present log yet reports its vote in the former one.
      const { present } = planner
      return (
        votes(sim, node, name) && (!present.members.includes(node) || logKeys(sim, node, present).length > 0)
      )
    }
    planner.logs.push(all)
    loseMemory(run, planner.logs, drawn.faultsMs, remembers)
  }
  sim.run(drawn.faultsMs)
  sim.heal()
  sim.run(() => planner.isDone && clients.every(client => client.done), { maxMs: 120_000 })
  const present = planner.present.members.map(node => replicaAddress(node, group))
  // [RP16] A member whose disk was replaced so fast that nobody missed it is told only after a minute, with the next tick.
  replicasBecomeEqual(sim, present, 70)
  registersAreLinearizable(clients)
  appendsHold(sim, present, clients)
  onlyMembersAreLeft(sim, planner.present)
  run.reached('members changed', planner.present.succession ?? 0)
}

/** [RP73] A new member counts toward the end of the former log only once its pointer row is durable. */
function reportedStateIsDurable(sim: Simulation, node: NodeId): void {
  const replicaOn = (at: NodeId) => sim.state(replicaAddress(at, group)) as ReplicaState | undefined
  const succession = replicaOn(node)?.succession
  if (succession === undefined || succession.isOver) return
  const { slot } = succession.after
  for (const member of succession.done) {
    const replica = hasIntactDisk(sim, member) ? replicaOn(member) : undefined
    // It may have left since its report, and erased its state.
    if (!replica?.place.isMember || replica.succession?.after.slot !== slot) continue
    const pointer = sim.storage(member).rows(actorId('learner', group)).get(pointerRow) as
      | StatePointer
      | undefined
    assert((pointer?.applied ?? 0) >= slot, `RP73: ${member} reported slot ${slot} before it was durable`)
  }
}

/** Chooses other members at random times. At least one of them stays. */
class Planner {
  present: GroupConfig
  isDone = false
  /** [RP14] Each log may lose a minority of its disks, until a later one has taken over. Grows with each change. */
  readonly logs = [
    during(group, () => this.present.members),
    during(group, () => this.#before.members),
    during(nextLog, () => (this.#next ?? this.present).members),
  ]
  readonly #run: Run
  readonly #random: Random
  readonly #untilMs: number
  readonly #proposes: (command: Command) => void
  #before: GroupConfig
  #next: GroupConfig | undefined

  constructor(run: Run, first: GroupConfig, untilMs: number, proposes: (command: Command) => void) {
    this.present = first
    this.#before = first
    this.#run = run
    this.#random = run.random.fork('planner')
    this.#untilMs = untilMs
    this.#proposes = proposes
  }

  /** Whether a node will have its memory in the log that is about to begin. */
  remembers(node: NodeId): boolean {
    const { incarnation = '' } = this.#run.sim.storage(node).identity() ?? {}
    return this.#next === undefined || this.#next.born?.[node] === incarnation
  }

  begin(): void {
    // Some changes follow each other before the state of the first is on any disk.
    const pauseMs = this.#random.chance(0.3) ? this.#random.between(1, 20) : this.#random.between(50, 1_500)
    this.#run.sim.after(pauseMs, () => this.#change())
  }

  #change(): void {
    const { sim } = this.#run
    if (sim.now > this.#untilMs) {
      this.isDone = true
      return
    }
    const next = this.#chosen()
    if (next === undefined) {
      this.begin()
      return
    }
    this.#next = next
    const sequence = next.succession ?? 0
    const command: Command = {
      ...{ client: 'planner', sequence },
      action: { op: 'put', key: place, value: next as unknown as number },
    }
    this.#proposes(command)
    this.#ask(command, () => {
      const earlier = this.#before
      this.logs.push(during(group, () => (isKept(this.#run.sim, earlier) ? earlier.members : [])))
      this.#before = this.present
      this.present = next
      this.#next = undefined
      this.begin()
    })
  }

  /** Only of nodes that take part, since the configuration names their incarnations. Undefined if no member does. */
  #chosen(): GroupConfig | undefined {
    const { protocol, members, former = [], succession = 0 } = this.present
    const { sim } = this.#run
    const lives = new Map(
      this.#random
        .shuffle(sim.nodes.filter(node => sim.status(node) === 'running'))
        .flatMap((node): [NodeId, string][] => {
          const incarnation = sim.storage(node).identity()?.incarnation
          return incarnation === undefined ? [] : [[node, incarnation]]
        }),
    )
    const able = members.filter(node => lives.has(node))
    if (able.length === 0) return undefined
    const size = this.#random.pick([1, 3, 3, 3, 5].filter(one => one <= lives.size))
    const staying = this.#random.shuffle(able).slice(0, this.#random.integer(1, Math.min(size, able.length)))
    const others = [...lives.keys()].filter(node => !staying.includes(node))
    const chosen = [...staying, ...others].slice(0, size)
    return {
      ...{ group, protocol, members: chosen, preferred: chosen[0] as NodeId },
      ...{
        succession: succession + 1,
        born: Object.fromEntries([...lives].filter(([node]) => chosen.includes(node))),
      },
      former: [...new Set([...former, ...members])].filter(node => !chosen.includes(node)),
    }
  }

  #ask(command: Command, then: () => void): void {
    const { sim } = this.#run
    const node = this.#random.pick(sim.nodes)
    sim.ask(node, replicaAddress(node, group), { type: 'run', command }, 300, answer => {
      const reply = answer.outcome === 'answered' ? (answer.result as Reply) : undefined
      if (reply?.status === 'done') then()
      else sim.after(this.#random.between(1, 50), () => this.#ask(command, then))
    })
  }
}

function during(name: string, members: () => readonly NodeId[]): Pick<GroupConfig, 'group' | 'members'> {
  return {
    group: name,
    get members() {
      return members()
    },
  }
}

/** Whether a member may still keep the log of this configuration. The rows of one that is down may be damaged. */
function isKept(sim: Simulation, config: GroupConfig): boolean {
  return config.members.some(
    node => sim.status(node) !== 'running' || logKeys(sim, node, config).some(key => key !== 'ended'),
  )
}

function logKeys(sim: Simulation, node: NodeId, config: GroupConfig): string[] {
  const log = `${replications[config.protocol]?.log}/${logName(config)}` as ActorId
  return [...sim.storage(node).rows(log).entries()].map(([key]) => key)
}

/** [RP14, RP15] A node that has left the group must delete its data. */
function onlyMembersAreLeft(sim: Simulation, { members, succession = 0 }: GroupConfig): void {
  const left = () =>
    sim.nodes.flatMap(node => {
      const storage = sim.storage(node)
      return [...storage.actors()].flatMap(actor => {
        const files = storage.allFiles.get(actor)?.names() ?? []
        const keys = [...storage.rows(actor).entries()]
          .map(([key]) => key)
          .concat(files.map(name => `file ${name}`))
        const isPresent =
          members.includes(node) && (actor.startsWith('learner/') || actor.endsWith(`~${succession}`))
        const isNeeded = isPresent || succession === 0 || keys.every(key => key === 'left' || key === 'ended')
        return isNeeded ? [] : [`${node}/${actor}: ${keys.slice(0, 3).join(' ')}`]
      })
    })
  const endMs = sim.now + 180_000
  while (left().length > 0 && sim.now < endMs) sim.run(sim.now + 100)
  assert(left().length === 0, `the former log or state is still here: ${left().join('; ')}`)
}

export const members: Suite = {
  name: 'members',
  about: 'a group whose members change: the promises of its log, and nothing is left of former members',
  maxSeeds: 200,
  goals: [
    ...['command applied', 'members changed', 'installed a snapshot', 'acceptor has recovered'],
    ...groupGoals,
    ...memoryGoals,
  ].filter(goal => goal !== 'command applied'),
  planted: Object.keys(memberBugs),
  run: run => runMembers(run, 'paxos'),
}

export const vrMembers: Suite = {
  ...members,
  name: 'vr-members',
  about: 'the suite `members` on Viewstamped Replication',
  maxSeeds: 60,
  run: run => runMembers(run, 'vr'),
}

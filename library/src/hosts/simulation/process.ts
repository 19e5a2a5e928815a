/** One process of an application in the simulator, with its node, its replicas, and their timers. */
import {
  type ChangeListener,
  type GroupConfig,
  initialMap,
  machinesWithListener,
  nodeActors,
  replicaAddress,
  type ShardMap,
  withPositionListener,
} from '@synod/actors'
import { newestClusterVersion } from '@synod/runtime/host'
import { address, type NodeId, nodeOf } from '@synod/runtime/protocol'
import { epochMs, type Application as Outside, type Simulation } from '@synod/runtime/simulation'
import { Application } from '../../application/application.ts'
import type { ApplicationPorts } from '../../application/ports.ts'
import type { CallLog } from '../../data/calls/call-log.ts'
import { feedsIn, lacksJob } from '../../data/feeds/dispatcher.ts'
import { fewestThatShare, layoutFor } from '../../data/groups/layout.ts'
import type { MemberInfo } from '../../data/groups/remote/client-protocol.ts'
import { remoteServer } from '../../data/groups/remote/server.ts'
import { idempotencyLimits } from '../../data/idempotency/model/records.ts'
import type { Actor } from '../../data/model/actors/definition.ts'
import type { SessionNode } from '../../data/model/environment.ts'
import {
  defineIndexes,
  listenerFor,
  type Replica,
  replicasOf,
  wakeWaiters,
} from '../../data/replica/replicas.ts'
import * as timerIndex from '../../data/replica/timer-index.ts'
import type { Saga } from '../../runs/journal/definition.ts'
import { MemberPool } from '../connect/member-pool.ts'
import { clientPorts } from '../connect/remote-node.ts'
import { memberInfo } from '../join/client-service.ts'
import type { BackgroundErrors } from './background-errors.ts'
import { SimulatedLink } from './client-link.ts'
import { type Mortal, PausableCode, type StepFaults } from './step-faults.ts'

export interface ProcessOptions
  extends Pick<
    ApplicationPorts,
    | 'budget'
    | 'clusterId'
    | 'clusterVersion'
    | 'drainMs'
    | 'leaseMs'
    | 'verifiesReplay'
    | 'idempotency'
    | 'logger'
    | 'capacityError'
    | 'spanAttributes'
    | 'worker'
  > {
  // biome-ignore lint/suspicious/noExplicitAny: methods and states are private to each type.
  readonly actors: readonly Actor<any, any>[]
  // biome-ignore lint/suspicious/noExplicitAny: the steps are private to each type.
  readonly runs?: readonly Saga<any>[] | undefined
  readonly deadlineMs?: number | undefined
  readonly replicas?: number | undefined
  readonly clients?: number | undefined
}

export interface ProcessPorts {
  readonly sim: Simulation
  readonly node: NodeId
  readonly environment: Outside
  /** How long the process still sleeps. */
  asleepMs(): number
  /** The cluster's wall clock; by default the `Date` of the program (WT11). */
  readonly wallMs?: () => number
  readonly stepFaults?: StepFaults | undefined
  readonly errors?: BackgroundErrors | undefined
}

export const immortal: Mortal = { hears: promise => promise, sending: send => send() }

/** With `replicas`, there are enough for several groups. */
export function nodesFor(replicas: number | undefined): string[] {
  const count = replicas === undefined ? 3 : fewestThatShare(replicas)
  return Array.from({ length: count }, (_, at) => `n${at + 1}`)
}

export class Process {
  readonly node: NodeId
  #application: Application | undefined
  readonly replicas: readonly Replica[]
  /** Of which it is a member, with the directory. */
  readonly groups: readonly string[]
  /** The pending timeouts of its applications, such as those of steps. */
  readonly #timeouts = new Set<{ readonly atMs: number; readonly durationMs: number }>()
  readonly #sim: Simulation
  readonly #ports: ProcessPorts
  readonly #options: ProcessOptions

  constructor(ports: ProcessPorts, options: ProcessOptions, startsApplication = true) {
    const { sim, node, environment } = ports
    this.node = node
    this.#sim = sim
    this.#ports = ports
    this.#options = options
    const map = initialMap({ nodes: sim.nodes, keyspaces: layoutFor(sim.nodes.length, options.replicas) })
    this.replicas = replicasOf(map, {
      node,
      state: group => sim.state(replicaAddress(node, group)),
      members: group => map.groups[group]?.members ?? [],
      monotonicMs: () => sim.monotonicMs(node),
      wallMs: ports.wallMs ?? (() => epochMs + environment.nowMs()),
    })
    this.groups = Object.values(map.groups)
      .filter(({ members }) => members.includes(node))
      .map(({ group }) => group)
    defineIndexes(this.replicas, options.actors)
    this.#place(map, environment)
    if (startsApplication) this.startApplication(immortal)
  }

  get application(): Application {
    if (this.#application === undefined) throw new Error(`the application of ${this.node} has not started`)
    return this.#application
  }

  /** Starts the application that fires this process's timers, or replaces one that has ended. */
  startApplication(life: Mortal, code: Partial<ProcessOptions> = {}): Application {
    this.#application = new Application(this.#portsFor(life, true, code))
    for (const group of this.#application.wiring.groups.all) this.#ports.errors?.follow(group)
    return this.#application
  }

  /** The application as this caller sees it. Timers are left to that of the process. */
  joinedBy(caller: Mortal): Application {
    return new Application(this.#portsFor(caller, false))
  }

  /** A client of `members`, as from `connect`. It shares only the clock with this process. */
  connect(
    members: readonly Process[],
    life: Mortal,
    losesResponse: () => boolean,
    code: Partial<ProcessOptions> = {},
  ): Application {
    const ports = this.#portsFor(life, false, { worker: true, ...code })
    const { environment, sessionNodes } = ports
    const dial = (node: string): SimulatedLink => {
      const member = members.find(one => one.node === node) as Process
      const { ask } = sessionNodes.find(({ session }) => nodeOf(session) === node) as SessionNode
      return new SimulatedLink({
        environment,
        ask,
        losesResponse,
        info: () => (member.isUp ? member.#info() : undefined),
      })
    }
    const pool = new MemberPool({ urls: members.map(({ node }) => node), environment, dial })
    return new Application({
      ...ports,
      ...clientPorts(pool, this.#info(), environment),
      flush: life.flush,
    })
  }

  #info(): MemberInfo {
    const { node, replicas } = this
    const { idempotency } = this.#options
    // Simulated clients connect to every member, so they need no report of partitions.
    const reachablePeers = (): NodeId[] => this.#sim.nodes.filter(peer => peer !== node)
    return memberInfo(
      {
        node,
        replicas,
        idempotency: idempotencyLimits(idempotency),
        clusterVersion: this.#options.clusterVersion ?? (() => newestClusterVersion),
        clusterId: () => 'simulation',
        reachablePeers,
        clockOf: group => this.#application?.wiring.clockOf(group),
      },
      true,
    )
  }

  #portsFor(life: Mortal, mayLead: boolean, code: Partial<ProcessOptions> = {}): ApplicationPorts {
    const { sim, node, environment, asleepMs, stepFaults, errors } = this.#ports
    const pausable = stepFaults && new PausableCode(stepFaults, life)
    const caller = pausable ?? life
    // A call goes on in another process if this one dies.
    const sessionNodes = [node, ...sim.nodes.filter(other => other !== node)]
    const sleep = (ms: number): Promise<void> => caller.hears(environment.sleep(Math.max(ms, asleepMs())))
    const run = <T>(name: string, key: string, call: () => Promise<T>): Promise<T> => {
      const outcome = pausable === undefined ? call() : pausable.run(name, key, call)
      errors?.onCall(name, key, outcome)
      return outcome
    }
    return {
      verifiesReplay: true,
      ...this.#options,
      ...code,
      replicas: this.replicas,
      isPartial: this.#options.replicas !== undefined,
      environment: {
        nowMs: () => environment.nowMs(),
        random: () => environment.random(),
        unique: () => environment.unique(),
        sleep,
        schedule: (ms, run) => {
          const timeout = { atMs: sim.now + ms, durationMs: ms }
          this.#timeouts.add(timeout)
          // As on a real host, a cancelled timeout does not retain its function.
          let pending: typeof run | undefined = run
          void sleep(ms).then(() => this.#timeouts.delete(timeout) && pending?.())
          return () => {
            pending = undefined
            this.#timeouts.delete(timeout)
          }
        },
      },
      sessionNodes: sessionNodes.map(door => {
        const { ask } = environment.through(door)
        return {
          session: address(door, 'session', 'main'),
          ask: (to, message, timeoutMs) => caller.sending(() => ask(to, message, timeoutMs)),
        }
      }),
      mayLead,
      log: (pausable ?? errors) && ({ run } as Pick<CallLog, 'run'>),
      onTimerError: (...failure) => errors?.onTimerError(...failure),
      cluster: sim,
    }
  }

  get isUp(): boolean {
    return this.#sim.status(this.node) === 'running'
  }

  get leads(): boolean {
    return this.replicas.some(({ leads }) => leads)
  }

  /** How long no timer of an actor is due. 0 while the process does not know. */
  get idleMs(): number {
    return Math.min(...this.replicas.map(idleMs))
  }

  nextTimeoutInMs(longerThanMs: number = Number.NEGATIVE_INFINITY): number {
    let nextMs = Number.POSITIVE_INFINITY
    for (const { atMs, durationMs } of this.#timeouts)
      if (durationMs > longerThanMs) nextMs = Math.min(nextMs, atMs)
    return nextMs - this.#sim.now
  }

  #place(map: ShardMap, environment: Outside): void {
    const machine = (group: GroupConfig) => {
      const changeStream = listenerFor(this.replicas, group.group)
      return changeStream && machinesWithListener(map, stirring(changeStream, environment))(group)
    }
    const server = remoteServer((...query) => {
      this.application.wiring.serve(...query)
      environment.stir()
    })
    const actors = nodeActors({ node: this.node, map, machine }).map(actor =>
      withPositionListener(actor, (group, index) => {
        if (wakeWaiters(this.replicas, group, index)) environment.stir()
      }),
    )
    for (const actor of [...actors, server]) this.#sim.place(this.node, actor)
  }
}

/** Whether the group has timers that follow its own clock. */
export function hasDelays({ node, members, changeStream }: Replica): boolean {
  return members.includes(node) && timerIndex.hasDelays(changeStream)
}

function idleMs(replica: Replica): number {
  const { node, members, changeStream, time } = replica
  if (!members.includes(node)) return Number.POSITIVE_INFINITY
  if (time === undefined || changeStream.runs?.lanes().length !== 0) return 0
  if (feedsIn(replica).some(name => lacksJob(replica, name))) return 0
  return timerIndex.nextDueMs(changeStream, time) - time.earliestMs
}

function stirring(changeStream: ChangeListener, environment: Outside): ChangeListener {
  return {
    indexes: () => changeStream.indexes?.() ?? [],
    clockJumpsMs: store => changeStream.clockJumpsMs?.(store) ?? 0,
    changed(changes, history) {
      changeStream.changed(changes, history)
      environment.stir()
    },
    skipped(index, history) {
      changeStream.skipped(index, history)
      environment.stir()
    },
  }
}

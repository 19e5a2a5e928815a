/** Runs random transactions with queries on members and clients in virtual time, and checks their history. */

import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import type { NodeId } from '@synod/runtime/protocol'
import { drawMix, type Application as Outside, type Random, Simulation } from '@synod/runtime/simulation'
import { expect } from 'vitest'
import type { Application } from '../../application/application.ts'
import { loseDisk } from '../../hosts/simulation/lost-disk.ts'
import { immortal, nodesFor, Process } from '../../hosts/simulation/process.ts'
import type { Transaction } from '../../index.ts'
import { UniqueViolation } from '../../index.ts'
import {
  type Code,
  codes,
  Declined,
  keys,
  type Observation,
  Planner,
  perform,
  type Step,
} from './query-plans.fixture.ts'
import { type Recorded, requireSerialOrder } from './serial-order.fixture.ts'

export interface Scenario {
  readonly replicas?: number
  /** Whether a member and a client have other code. */
  readonly isMixed?: boolean
  readonly hasFaults?: boolean
  /** Of each caller, before the faults heal. */
  readonly rounds: number
}

interface Caller {
  readonly app: Application
  readonly code: Code
}

const callersPerProcess = 2
const roundsAfterFaults = 2
const deadlineMs = 5_000
const recoveryMs = 6_000

/** Resolves to the history, after it has found a serial order. */
export async function runQueries(seed: number, scenario: Scenario): Promise<readonly Recorded[]> {
  const { replicas, isMixed = false, hasFaults = false, rounds } = scenario
  const sim = new Simulation({ seed, nodes: nodesFor(replicas) })
  const random = sim.random.fork('test')
  const history = await sim.play(async environment => {
    let isFaulty = hasFaults
    const codeAt = (at: number): Code => (isMixed && at === 1 ? random.pick(['old', 'other']) : 'current')
    const members = sim.nodes.map((node, at) => {
      const code = codeAt(at)
      const ports = { sim, node, environment, asleepMs: () => 0 }
      return { code, process: new Process(ports, { actors: [codes[code]], replicas, deadlineMs }) }
    })
    const processes = members.map(({ process }) => process)
    const clients = [0, 1].map(codeAt).map((code): Caller => {
      const losesResponse = (): boolean => isFaulty && random.chance(0.02)
      const options = { actors: [codes[code]], worker: false }
      return { code, app: (processes[0] as Process).connect(processes, immortal, losesResponse, options) }
    })
    const callers = [
      ...members.slice(0, 3).map(({ code, process }) => ({ code, app: process.application })),
      ...clients,
    ]
    const workload = new Workload(environment, random)
    const first = callers[0] as Caller

    await workload.submit(first, [{ op: 'count', source: { prefix: '' } }])
    if (callers.some(({ code }) => code === 'old')) await admitOldCode(callers)
    const faults = async (): Promise<void> => {
      const leader = (): NodeId | undefined => processes.find(({ leads }) => leads)?.node
      await environment.sleep(random.between(100, 600))
      // An outage that outlasts the deadline leaves commits with unknown outcomes.
      for (const [at, node] of sim.nodes.entries()) sim.partition([node], sim.nodes.slice(at + 1))
      await environment.sleep(random.pick([1_000, deadlineMs]))
      sim.heal()
      sim.nemesis(drawMix(random), leader)
      await environment.sleep(random.between(500, 2_000))
      const victim = leader() ?? random.pick(sim.nodes)
      if (random.chance(0.3) && loseDisk(sim, random, processes)) return
      sim.crash(victim)
      await environment.sleep(random.between(0, 2_000))
      sim.restart(victim)
    }
    await Promise.all([hasFaults && faults(), workload.run(callers, rounds, hasFaults ? 1_000 : 100)])
    isFaulty = false
    sim.heal()
    if (hasFaults) await environment.sleep(recoveryMs)

    const { failures } = workload
    if (hasFaults) failures.length = 0
    await workload.run(callers, roundsAfterFaults, 100)
    await workload.submit(
      first,
      keys.map(key => ({ op: 'get', key })),
    )
    expect(failures, 'without faults, every transaction finishes').toEqual([])
    // Code without the index can create duplicates. The serial order shows that the other code has not.
    if (callers.every(({ code }) => code !== 'old')) {
      const serials = (await first.app.list(codes.current, '')).flatMap(({ state }) => state.serial || [])
      expect(serials, 'unique values').toEqual([...new Set(serials)])
    }
    return workload.history
  })
  requireSerialOrder(seed, history)
  return history
}

/** The constraint of a new type is enforced at once, and would reject code without it. A process declares it only once. */
async function admitOldCode(callers: readonly Caller[]): Promise<void> {
  for (const { app, code } of callers)
    await app.wiring.constraints.declare(app.wiring.registry.require(codes[code]), {
      dueAt: app.wiring.store.environment.nowMs() + deadlineMs,
    })
  await callers[0]?.app.constraints.drop(codes.current, 'serial')
}

class Workload {
  readonly history: Recorded[] = []
  readonly failures: string[] = []
  readonly #environment: Outside
  readonly #random: Random
  readonly #planner: Planner
  #clock = 0

  constructor(environment: Outside, random: Random) {
    this.#environment = environment
    this.#random = random
    this.#planner = new Planner(random)
  }

  async run(callers: readonly Caller[], rounds: number, maxPauseMs: number): Promise<void> {
    const loop = async (caller: Caller): Promise<void> => {
      for (let round = 0; round < rounds; round++) {
        await this.#round(caller)
        await this.#environment.sleep(maxPauseMs * this.#random.next() ** 3)
      }
    }
    await Promise.all(
      callers.flatMap(caller => Array.from({ length: callersPerProcess }, () => loop(caller))),
    )
  }

  /** Calls and transactions that begin together share commits, in a different way if they write the same actor. */
  #round(caller: Caller): Promise<unknown> {
    const [planner, kind] = [this.#planner, this.#random.next()]
    const key = planner.key()
    const several = (submit: () => Promise<void>) => Promise.all([submit(), submit(), submit()])
    if (!caller.app.wiring.store.hasOneGroup && kind > 0.05 && kind < 0.17)
      return several(() => this.submit(caller, [planner.uniqueWrite()], kind < 0.11))
    if (kind < 0.1) return several(() => this.submit(caller, [planner.call(key)], true))
    if (kind < 0.2) return several(() => this.submit(caller, [planner.write(key)]))
    if (kind < 0.3) return several(() => this.submit(caller, planner.transaction(caller.code)))
    return this.submit(caller, planner.transaction(caller.code))
  }

  async submit({ app, code }: Caller, steps: readonly Step[], isCall = false): Promise<void> {
    const attempts: Observation[][] = []
    const waitMs = !isCall && this.#random.chance(0.3) ? this.#random.between(0, 40) : 0
    const body = async (tx: Transaction): Promise<void> => {
      const seen: Observation[] = []
      attempts.push(seen)
      // The pause lets other writes come between the reads and the commit, also before an error.
      await perform(tx, code, steps, seen).finally(() => waitMs > 0 && this.#environment.sleep(waitMs))
    }
    const calledAt = ++this.#clock
    const record = (outcome: Recorded['outcome']): void => {
      const candidates = outcome === 'unknown' ? attempts : attempts.slice(-1)
      const hasResult = !isCall || outcome === 'committed'
      const returnedAt = ++this.#clock
      this.history.push({
        code,
        steps,
        attempts: hasResult ? candidates : undefined,
        outcome,
        calledAt,
        returnedAt,
      })
    }
    try {
      if (isCall) await body(app as unknown as Transaction)
      else await app.transaction(body)
      record('committed')
    } catch (error) {
      if (error instanceof Declined) return record('declined')
      if (error instanceof UniqueViolation) return record('duplicate')
      if (error instanceof IndefiniteError) record('unknown')
      else if (!(error instanceof Unavailable)) throw error
      this.failures.push(`${error.message}: ${JSON.stringify(steps)}`)
    }
  }
}

/**
 * The faults of a simulated cluster. They come in storms. While neither the program nor a timer of an actor does
 * anything for a while, the processes sleep instead, so that long waits cost nothing.
 */
import { withCode } from '@synod/runtime/protocol'
import {
  drawMix,
  drawStateFaults,
  type Application as Outside,
  type Random,
  type Simulation,
  without,
} from '@synod/runtime/simulation'
import { maxQueryWaitMs } from '../../data/groups/remote/protocol.ts'
import type { Replica } from '../../data/replica/replicas.ts'
import { runLimits } from '../../runs/journal/journal.ts'
import { corruptStateFile, loseDisk } from './lost-disk.ts'
import { hasDelays, type Process } from './process.ts'
import type { Program } from './program.ts'
import { awaitsAdmission } from './queued-work.ts'

const lookMs = 200
/** The processes sleep if nothing happens for longer than this. */
const quietMs = 6_000
/** There are no faults for some time before they sleep and after it, so that all links work. */
const calmMs = 1_000
/** They wake up so long before the next event. The next storm is then in progress. */
const earlierMs = 3_000
/** A program that takes longer without such pauses does not end. */
const maxBusyMs = 3_600_000
/** Cleanup work polls once a second, and gets that time before a long wait. */
const alone = { lookMs: 20, longWaitMs: 3_600_000, cleanupMs: 1_200 } as const
/** Workers keep polling while a queue is at its limit. After this long without any other activity, their polls are skipped too. */
const maxPollingMs = 15_000
/**
 * [RM25] A group measures its downtime with the earlier clock of two members. So two fast clocks, or a slow one that the next
 * restart omits, would end a delay early. In place of these faults, the clock of one node is ahead by varying amounts.
 */
const clockFaults = new Set(['skew', 'jump', 'still'])
const clockLeadsMs = [0, 500, 10_000, 3_600_000, 25 * 3_600_000]

export class Storms {
  readonly #sim: Simulation
  readonly #environment: Outside
  readonly #program: Program
  readonly #random: Random
  #isOver: boolean
  #wakesAtMs = 0
  #losesDisk: boolean
  #corruptsFile: boolean

  constructor(sim: Simulation, environment: Outside, program: Program, hasFaults = true) {
    this.#isOver = !hasFaults
    this.#sim = sim
    this.#environment = environment
    this.#program = program
    this.#random = sim.random.fork('storms')
    this.#losesDisk = this.#random.chance(0.3)
    // Both together could destroy a majority of the copies.
    this.#corruptsFile = !this.#losesDisk && sim.random.fork('corruption').chance(0.4)
  }

  /** How long the processes still sleep. */
  get asleepMs(): number {
    return this.#wakesAtMs - this.#sim.now
  }

  /** Repairs everything, for good. */
  end(): void {
    this.#isOver = true
    this.#sim.heal()
  }

  async run(processes: readonly Process[]): Promise<never> {
    const leader = () => processes.find(({ leads }) => leads)?.node
    const forFiles = this.#random.fork('state files')
    const forClocks = this.#random.fork('clocks')
    const fastNode = forClocks.pick(this.#sim.nodes)
    const storm = () =>
      this.#isOver ||
      this.#sim.nemesis(
        { ...without(drawMix(this.#random), clockFaults), stateFaults: drawStateFaults(forFiles) },
        leader,
      )
    storm()
    for (let busyMs = 0; busyMs < maxBusyMs; busyMs += lookMs) {
      await this.#environment.sleep(lookMs)
      if (!this.#isOver && forClocks.chance(0.1)) this.#sim.setClock(fastNode, forClocks.pick(clockLeadsMs))
      if (this.#losesDisk && !this.#isOver && this.#random.chance(0.1)) {
        this.#losesDisk = !loseDisk(this.#sim, this.#random, processes)
      }
      if (this.#corruptsFile && !this.#isOver && forFiles.chance(0.1)) {
        this.#corruptsFile = !corruptStateFile(this.#sim, forFiles, processes)
      }
      if (this.#idleMs(processes.filter(({ isUp }) => isUp)) < quietMs) continue
      this.#sim.heal()
      await this.#environment.sleep(calmMs)
      const idleMs = this.#idleMs(processes)
      if (idleMs === Number.POSITIVE_INFINITY) throw failure(nothingComes)
      if (idleMs > earlierMs) await this.#sleep(idleMs - earlierMs, processes)
      if (!hasLongStep(processes, idleMs)) storm()
    }
    throw failure(neverEnds)
  }

  /** [AP113] In place of `run`. A process without peers or clients needs no time to reconnect, so it skips short waits too. */
  async runAlone(process: Process): Promise<never> {
    let [point, settledMs, activeAtMs] = [0, 0, 0]
    for (let busyMs = 0; busyMs < maxBusyMs; busyMs += alone.lookMs) {
      await this.#environment.sleep(alone.lookMs)
      const latest = (process.replicas[0] as Replica).changeStream.point
      settledMs = latest === point ? settledMs + alone.lookMs : 0
      point = latest
      const nextWorkMs = Math.min(this.#idleMs([process]), process.nextTimeoutInMs(maxQueryWaitMs))
      if (nextWorkMs < maxPollingMs) activeAtMs = this.#sim.now
      const skipsPolls = this.#sim.now > activeAtMs + maxPollingMs
      const idleMs = skipsPolls ? nextWorkMs : Math.min(nextWorkMs, process.nextTimeoutInMs())
      const requiredMs = idleMs > alone.longWaitMs ? alone.cleanupMs : alone.lookMs
      if (settledMs < requiredMs || idleMs < 2 * alone.lookMs) continue
      if (idleMs === Number.POSITIVE_INFINITY) throw failure(nothingComes)
      this.#pause(idleMs - 1)
      await this.#environment.sleep(idleMs - 1)
      if (idleMs === nextWorkMs) activeAtMs = this.#sim.now
    }
    throw failure(neverEnds)
  }

  #pause(sleepMs: number): void {
    this.#wakesAtMs = this.#sim.now + sleepMs
    for (const node of this.#sim.nodes) this.#sim.pause(node, sleepMs)
  }

  #idleMs(processes: readonly Process[]): number {
    const idleMs = Math.min(this.#program.idleMs, ...processes.map(process => process.idleMs))
    return idleMs > 0 && awaitsAdmission(processes.flatMap(({ replicas }) => replicas)) ? 0 : idleMs
  }

  async #sleep(sleepMs: number, processes: readonly Process[]): Promise<void> {
    const groups = [
      ...Map.groupBy(
        processes.flatMap(({ replicas }) => replicas),
        ({ group }) => group,
      ).values(),
    ]
    const point = (replicas: readonly Replica[]) =>
      Math.max(...replicas.map(({ changeStream }) => changeStream.point))
    const before = groups.map(point)
    this.#pause(sleepMs)
    await this.#environment.sleep(sleepMs + calmMs)
    // The processes write the time down if timers wait (../../data/timers/timer-scheduler.ts). Before that, a restart of all would lose it.
    const haveTimers = groups.map(replicas => replicas.some(hasDelays))
    while (groups.some((replicas, at) => haveTimers[at] && point(replicas) === before[at]))
      await this.#environment.sleep(lookMs)
  }
}

/** [SG20] A storm at every renewal of its lease would never let a long step finish, and would park its run (SG8). */
function hasLongStep(processes: readonly Process[], idleMs: number): boolean {
  if (idleMs > runLimits.leaseMs) return false
  const sagas = processes.flatMap(({ application }) => application.wiring.openRuns())
  return sagas.some(({ state, stalledMs }) => state !== 'parked' && stalledMs > runLimits.leaseMs)
}

function failure(message: string): Error {
  return withCode(new Error(message), 'SYNOD_SIMULATION_FAILED')
}

const neverEnds = `the program did not finish after ${maxBusyMs / 60_000} minutes of activity in virtual time`
const nothingComes =
  'the program is blocked on a subscription or a signal, and no pending work can change an actor'

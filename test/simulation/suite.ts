/**
 * A simulation suite is a function of a seed. The seed determines the cluster, the workload and the faults. A run that
 * breaks a promise throws; a run that returns has kept them all.
 */
import { newestClusterVersion, oldestClusterVersion } from '@synod/runtime/host'
import { type NodeId, nodeId } from '@synod/runtime/protocol'
import {
  drawMix,
  drawStateBudgets,
  drawStateFaults,
  kindsOf,
  type NemesisMix,
  type Random,
  type Recording,
  Simulation,
  type SimulationOptions,
  seededRandom,
  type TraceSink,
  without,
} from '@synod/runtime/simulation'
import { checkStoredState } from './checks/stored-state.ts'

export interface Suite {
  readonly name: string
  /** One line: the content of the suite, and its promises. */
  readonly about: string
  /** Events that must occur at least once in a batch, so that no suite passes because nothing happened. */
  readonly goals: readonly string[]
  /** Bugs that can be planted. Each must be caught, which proves that the suite can fail. */
  readonly planted: readonly string[]
  /** The most seeds of this suite in a run of all suites. */
  readonly maxSeeds?: number
  run(run: Run): void | Promise<void>
}

/** Reductions of a seed's draws, to show a failure in a smaller history. */
export interface Less {
  /** Kinds of faults that are left out. */
  readonly without?: readonly string[]
  readonly maxClients?: number
}

export interface RunOptions extends Less {
  readonly planted?: string
  readonly trace?: TraceSink
  readonly recording?: Recording
}

/** Faults of the host that suites plant by name. */
const hostBugs = ['ackBeforeCommit', 'damageIgnored', 'sightingsNotLearnt', 'beginsWithMajority'] as const

/** `n1` to `n<size>` */
export function nodesOf(size: number): NodeId[] {
  return Array.from({ length: size }, (_, index) => nodeId(`n${index + 1}`))
}

/** One seed of a suite. */
export class Run {
  readonly seed: number
  readonly random: Random
  readonly planted: string | undefined
  readonly goals = new Map<string, number>()
  /** The settings that the seed determined. Printed when the run fails, and when it is replayed. */
  readonly setup: Record<string, unknown> = {}
  /** The kinds of faults in this run. */
  readonly kinds: string[] = []
  readonly #options: RunOptions
  readonly #without: ReadonlySet<string>
  #sim: Simulation | undefined

  constructor(seed: number, options: RunOptions = {}) {
    this.seed = seed
    this.random = seededRandom(seed).fork('suite')
    this.planted = options.planted
    this.#options = options
    this.#without = new Set(options.without)
  }

  get sim(): Simulation {
    if (this.#sim === undefined) throw new Error('the suite has not made its simulation yet')
    return this.#sim
  }
  get begun(): boolean {
    return this.#sim !== undefined
  }

  reached(goal: string, times = 1): void {
    if (times > 0) this.goals.set(goal, (this.goals.get(goal) ?? 0) + times)
  }

  /** Creates the simulation of this run, with nodes `n1` to `n<size>`. Notes of the actors count as reached goals. */
  simulate(
    size: number,
    more: Pick<SimulationOptions, 'activate'> = {},
  ): { readonly sim: Simulation; readonly nodes: readonly NodeId[] } {
    const nodes = nodesOf(size)
    const observer = { note: (_actor: unknown, name: string) => this.reached(name) }
    const sim = new Simulation({ ...this.#simOptions(), ...more, nodes, observer })
    this.#sim = sim
    this.#rise(sim, nodes)
    drawStateBudgets(sim, sim.random.fork('budgets'))
    checkStoredState(this)
    return { sim, nodes }
  }

  /** [LV1] In most runs, the nodes start at the oldest supported cluster version, and each rises to the newest at its own time. */
  #rise(sim: Simulation, nodes: readonly NodeId[]): void {
    const random = seededRandom(this.seed).fork('levels')
    if (random.chance(0.3)) return
    for (const node of nodes) {
      sim.setClusterVersion(node, oldestClusterVersion)
      sim.after(random.integer(0, 8_000), () => sim.setClusterVersion(node, newestClusterVersion))
    }
  }

  #simOptions(): Pick<SimulationOptions, 'seed' | 'trace' | 'recording' | 'planted'> {
    const { trace, recording } = this.#options
    const planted = hostBugs.find(bug => bug === this.planted)
    return {
      seed: this.seed,
      ...(trace === undefined ? {} : { trace }),
      ...(recording === undefined ? {} : { recording }),
      ...(planted === undefined ? {} : { planted }),
    }
  }

  clients(drawn: number): number {
    return Math.min(drawn, this.#options.maxClients ?? drawn)
  }

  /** Starts the faults that the seed determines. */
  faults(victim?: Parameters<Simulation['nemesis']>[1]): NemesisMix {
    const random = this.sim.random.fork('mix')
    // Suites without leaders have no state files.
    const drawn = { ...drawMix(random), stateFaults: victim === undefined ? [] : drawStateFaults(random) }
    const mix = this.sim.nemesis(without(drawn, this.#without), victim)
    this.kinds.push(...kindsOf(mix))
    return mix
  }

  /** Whether this run has a kind of fault that the suite itself injects. */
  has(kind: string): boolean {
    if (this.#without.has(kind)) return false
    if (!this.kinds.includes(kind)) this.kinds.push(kind)
    return true
  }
}

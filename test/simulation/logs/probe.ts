/** Writes to a group after the faults, to test whether the group goes on. */
import { type GroupConfig, replicaAddress } from '@synod/actors'
import type { Simulation } from '@synod/runtime/simulation'
import { answerTo } from '../checks/replicated-checks.ts'
import type { Ask, Command, Reply } from '../machines/registers.ts'

export class Probe {
  readonly #sim: Simulation
  readonly #config: GroupConfig
  readonly #proposes: (command: Command) => void
  #sequence = 0

  constructor(sim: Simulation, config: GroupConfig, proposes: (command: Command) => void) {
    this.#sim = sim
    this.#config = config
    this.#proposes = proposes
  }

  next(): Ask {
    this.#sequence += 1
    const action = { op: 'put', key: 'probe', value: this.#sequence } as const
    const command: Command = { client: 'probe', sequence: this.#sequence, action }
    this.#proposes(command)
    return { type: 'run', command }
  }

  /** Asks all running members in turn, until one has done it or the time is over. */
  isDone(ask: Ask, withinMs: number): boolean {
    const sim = this.#sim
    const { group, members } = this.#config
    const endMs = sim.now + withinMs
    while (sim.now < endMs) {
      for (const node of members) {
        if (sim.status(node) === 'down') continue
        const reply = answerTo(sim, replicaAddress(node, group), ask) as Reply | undefined
        if (reply?.status === 'done') return true
      }
      sim.run(sim.now + 20)
    }
    return false
  }
}

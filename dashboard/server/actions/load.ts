/** The load that pages start and stop: `cluster load`, one at a time. */
import { HttpProblem } from '@synod/cli/edge'
import type { Stretch } from '@synod/cli/workloads'
import { z } from 'zod'
import type { Cluster } from '../cluster/cluster.ts'
import { type Command, runCommand } from './command.ts'

export const loadSchema = z.strictObject({
  /** How many users buy at the same time. */
  users: z.int().min(1).max(1_000).default(16),
  /** Checkouts per second, whatever the cluster does. */
  rate: z.int().min(1).max(10_000).default(50),
  /** The load always ends, because the page that started it may be closed and forgotten. */
  seconds: z.int().min(1).max(86_400).default(300),
})
export type LoadOrder = z.output<typeof loadSchema>

export interface LoadView {
  readonly state: 'none' | 'starting' | 'running' | 'stopping'
  /** Left out, like the next two, if nothing runs. */
  readonly order?: LoadOrder
  readonly sinceMs?: number
  /** The last second, as soon as there is one. */
  readonly figures?: Stretch
  /** Why the last load ended by itself before its time. */
  readonly problem?: string
}

export class Load {
  readonly #cluster: Cluster
  #command: Command | undefined
  #view: LoadView = { state: 'none' }

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  get view(): LoadView {
    return this.#view
  }

  /** Throws `HttpProblem` while another load runs. */
  start(order: LoadOrder): LoadView {
    if (this.#command !== undefined) {
      const { state } = this.#view
      const remedy = state === 'stopping' ? 'retry shortly' : 'stop it first: DELETE /api/load'
      throw new HttpProblem(`the load generator is already ${state}; ${remedy}`, 409, 'refused')
    }
    const { users, rate, seconds } = order
    const options = Object.entries({ users, rate, seconds }).flatMap(([name, value]) => [
      `--${name}`,
      `${value}`,
    ])
    const words = ['load', 'shop', '--create', '--json', '--follow', ...options]
    this.#view = { state: 'starting', order, sinceMs: Date.now() }
    this.#command = runCommand(this.#cluster, words, line => this.#hear(line))
    void this.#command.ended.then(({ code, problem }) => {
      const isFailed = code !== 0 && this.#view.state !== 'stopping'
      this.#command = undefined
      this.#view = { state: 'none', ...(isFailed && { problem: problem || `exited with code ${code}` }) }
    })
    return this.#view
  }

  stop(): LoadView {
    if (this.#command === undefined) return this.#view
    this.#command.stop()
    this.#view = { ...this.#view, state: 'stopping' }
    return this.#view
  }

  /** A line for each second, then the report. */
  #hear(line: object): void {
    if (!('second' in line)) return
    const state = this.#view.state === 'starting' ? 'running' : this.#view.state
    this.#view = { ...this.#view, state, figures: line as Stretch }
  }
}

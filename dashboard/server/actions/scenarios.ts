/** Runs fault scenarios with `cluster story`, one at a time, and keeps the last run of each. */
import { HttpProblem } from '@synod/cli/edge'
import {
  describeScenario,
  type Result,
  type ScenarioLine,
  type StepState,
  scenarios,
} from '@synod/cli/scenarios'
import { z } from 'zod'
import type { Cluster } from '../cluster/cluster.ts'
import { type Command, runCommand } from './command.ts'

export const runSchema = z.strictObject({
  /** The duration of the faults, in an open-ended scenario. */
  seconds: z.int().min(1).max(86_400).optional(),
})
export type RunOptions = z.output<typeof runSchema>

export interface ScenariosView {
  /** The fault scenarios, by name. */
  readonly stories: Readonly<Record<string, ScenarioView>>
  /** The name of the running scenario. */
  readonly running?: string
}

export interface ScenarioView {
  /** The position in the catalog, from 0. */
  readonly place: number
  readonly title: string
  readonly question: string
  /** The default duration of the faults. Absent unless the scenario is open-ended. */
  readonly seconds?: number
  /** By index. */
  readonly steps: Readonly<Record<number, StepView>>
  /** The last run since the dashboard started, if any. */
  readonly run?: RunView
}

/** A step that has not started has only `expected`. */
export interface StepView {
  readonly expected: string
  readonly state?: StepState
  readonly seen?: string
  /** The start in Unix milliseconds, and the time until the last update. */
  readonly atMs?: number
  readonly tookMs?: number
}

export interface RunView {
  readonly sinceMs: number
  /** Absent, like the next two fields, during the run. */
  readonly endedMs?: number
  readonly result?: Result
  /** Why it ended without a result. */
  readonly problem?: string
}

export class ScenarioRunner {
  readonly #cluster: Cluster
  readonly #runs = new Map<string, Run>()
  #running: { readonly name: string; readonly command: Command } | undefined

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  get view(): ScenariosView {
    const all = scenarios.map((scenario, place) => [
      scenario.name,
      viewOf(scenario, place, this.#runs.get(scenario.name)),
    ])
    return { stories: Object.fromEntries(all), ...(this.#running && { running: this.#running.name }) }
  }

  /** Resolves when the scenario has started. Rejects with `HttpProblem` if it cannot run now. */
  async start(name: string, { seconds }: RunOptions): Promise<void> {
    this.#checkCanStart(name)
    const run = new Run()
    const started = Promise.withResolvers<undefined>()
    const words = ['story', name, '--json', ...(seconds === undefined ? [] : ['--seconds', `${seconds}`])]
    const command = runCommand(this.#cluster, words, line => {
      run.record(line as ScenarioLine)
      this.#runs.set(name, run)
      started.resolve(undefined)
    })
    this.#running = { name, command }
    const ended = command.ended.then(({ problem }) => {
      this.#running = undefined
      run.end(problem)
      return problem
    })
    const rejection = await Promise.race([started.promise, ended])
    if (rejection !== undefined) throw new HttpProblem(rejection, 409, 'refused')
  }

  /** The scenario clears its faults and checks consistency before it ends. */
  stop(): void {
    this.#running?.command.stop()
  }

  #checkCanStart(name: string): void {
    const known = scenarios.map(scenario => scenario.name)
    if (!known.includes(name)) {
      throw new HttpProblem(
        `unknown fault scenario ${name}; available scenarios: ${known.join(', ')}`,
        404,
        'not-found',
      )
    }
    if (this.#running === undefined) return
    const remedy = 'wait for it to finish, or stop it: DELETE /api/stories'
    throw new HttpProblem(`${this.#running.name} is already running; ${remedy}`, 409, 'refused')
  }
}

class Run {
  /** The latest line of each step. */
  readonly lines = new Map<number, ScenarioLine>()
  cast: ScenarioLine['cast'] = {}
  view: RunView = { sinceMs: 0 }

  record(line: ScenarioLine): void {
    const { step, cast, result, atMs } = line
    if (this.lines.size === 0) this.view = { sinceMs: atMs }
    this.lines.set(step, line)
    this.cast = cast
    if (result !== undefined) this.view = { ...this.view, result }
  }

  end(problem: string): void {
    const hasResult = this.view.result !== undefined
    this.view = { ...this.view, endedMs: Date.now(), ...(hasResult ? {} : { problem }) }
  }
}

function viewOf(scenario: (typeof scenarios)[number], place: number, run: Run | undefined): ScenarioView {
  const { name: _, steps, ...words } = describeScenario(scenario, run?.cast)
  const seen = steps.map((expected, at): [number, StepView] => {
    const line = run?.lines.get(at)
    if (line === undefined) return [at, { expected }]
    return [at, { expected, state: line.state, seen: line.seen, atMs: line.atMs, tookMs: line.tookMs }]
  })
  return { place, ...words, steps: Object.fromEntries(seen), ...(run && { run: run.view }) }
}

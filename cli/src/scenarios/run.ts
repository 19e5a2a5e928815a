/** Runs the steps of a scenario. The cleanup and the final check run whatever the outcome. */

import { Failure } from '@synod/cluster/process/failure.ts'
import { errorMessage } from '@synod/runtime/errors'
import { stepsOf } from './catalog.ts'
import type { Result, ScenarioLine, StepState } from './line.ts'
import {
  Ended,
  fillRoles,
  type Scenario,
  type ScenarioContext,
  type ScenarioStep,
  Stopped,
  Unexpected,
} from './scenario.ts'

export interface ScenarioDriver extends ScenarioContext {
  /** Receives the progress reports of the current step. */
  onProgress: (seen: string) => void
  /** Makes the remaining steps ignore a stop request. */
  startCleanup(): void
}

type Report = (line: ScenarioLine) => void

const progressIntervalMs = 250

/** If a step throws because of a bug, the error is rethrown after the final check. */
export async function runScenario(
  scenario: Scenario,
  driver: ScenarioDriver,
  report: Report,
): Promise<Result> {
  const runner = new StepRunner(scenario, driver, report)
  let result: Result = 'as expected'
  for (const [at, step] of stepsOf(scenario).entries()) {
    if (at >= scenario.steps.length) driver.startCleanup()
    else if (result !== 'as expected') continue
    const state = await runner.perform(at, step)
    if (runner.hasClusterStopped) return runner.end('stopped')
    if (state === 'unexpected') result = 'not as expected'
    else if (state === 'stopped') result = 'stopped'
  }
  return runner.end(result)
}

class StepRunner {
  readonly #scenario: Scenario
  readonly #driver: ScenarioDriver
  readonly #report: Report
  readonly #bugs: unknown[] = []
  #line: ScenarioLine | undefined
  hasClusterStopped = false

  constructor(scenario: Scenario, driver: ScenarioDriver, report: Report) {
    this.#scenario = scenario
    this.#driver = driver
    this.#report = report
  }

  async perform(at: number, step: ScenarioStep): Promise<StepState> {
    const atMs = Date.now()
    const update = (state: StepState, seen: string) => this.#update(at, step, atMs, state, seen)
    update('running', '')
    this.#driver.onProgress = seen => {
      const { tookMs = 0 } = this.#line ?? {}
      if (Date.now() - atMs - tookMs >= progressIntervalMs) update('running', seen)
    }
    try {
      return update('ok', await step.run(this.#driver))
    } catch (error) {
      if (error instanceof Stopped) return update('stopped', 'stopped')
      if (error instanceof Ended) {
        this.hasClusterStopped = true
        return update('stopped', error.message)
      }
      if (!(error instanceof Unexpected || error instanceof Failure)) this.#bugs.push(error)
      return update('unexpected', errorMessage(error))
    } finally {
      this.#driver.onProgress = () => undefined
    }
  }

  end(result: Result): Result {
    if (this.#line !== undefined) this.#report({ ...this.#line, result })
    if (this.#bugs.length > 0) throw this.#bugs[0]
    return result
  }

  #update(step: number, { expected }: ScenarioStep, atMs: number, state: StepState, seen: string): StepState {
    const cast = { ...this.#driver.cast }
    const tookMs = Date.now() - atMs
    const story = this.#scenario.name
    this.#line = { story, cast, step, expected: fillRoles(expected, cast), seen, state, atMs, tookMs }
    this.#report(this.#line)
    return state
  }
}

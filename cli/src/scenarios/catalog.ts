/** The catalog of fault scenarios, in display order. */
import { allAtOnce } from './all-at-once.ts'
import { coordinatorDies } from './coordinator-dies.ts'
import { deadlock } from './deadlock.ts'
import { diskLost } from './disk-lost.ts'
import { grow } from './grow.ts'
import { hot } from './hot.ts'
import { leaderCutOff, oneWayDeaf } from './leader-cut-off.ts'
import { leaderDies } from './leader-dies.ts'
import { majorityGone } from './majority-gone.ts'
import { messages } from './messages.ts'
import { fillRoles, type Roles, type Scenario, type ScenarioStep } from './scenario.ts'
import { slowDisk } from './slow-disk.ts'
import { finalSteps } from './steps.ts'
import { threeSellTwo } from './three-sell-two.ts'

export const scenarios: readonly Scenario[] = [
  leaderDies,
  coordinatorDies,
  leaderCutOff,
  majorityGone,
  oneWayDeaf,
  slowDisk,
  messages,
  diskLost,
  threeSellTwo,
  deadlock,
  allAtOnce,
  grow,
  hot,
]

/** Includes the cleanup and the final check. */
export function stepsOf(scenario: Scenario): readonly ScenarioStep[] {
  return [...scenario.steps, ...finalSteps(scenario.healed)]
}

export interface ScenarioDescription {
  readonly name: string
  readonly title: string
  readonly question: string
  /** The expected outcome of each step. */
  readonly steps: readonly string[]
  /** Only if the scenario has no fixed length. */
  readonly seconds?: number
}

export function describeScenario(scenario: Scenario, roles: Roles = {}): ScenarioDescription {
  const { name, title, question, seconds } = scenario
  return {
    name,
    title,
    question: fillRoles(question, roles),
    steps: stepsOf(scenario).map(({ expected }) => fillRoles(expected, roles)),
    ...(seconds === undefined ? {} : { seconds }),
  }
}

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
import { type Cast, type Story, type StoryStep, spoken } from './scenario.ts'
import { slowDisk } from './slow-disk.ts'
import { endOf } from './steps.ts'
import { threeSellTwo } from './three-sell-two.ts'

export const stories: readonly Story[] = [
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
export function stepsOf(scenario: Story): readonly StoryStep[] {
  return [...scenario.steps, ...endOf(scenario.healed)]
}

export interface ToldStory {
  readonly name: string
  readonly title: string
  readonly question: string
  /** The expected outcome of each step. */
  readonly steps: readonly string[]
  /** Only if the scenario has no fixed length. */
  readonly seconds?: number
}

export function told(scenario: Story, roles: Cast = {}): ToldStory {
  const { name, title, question, seconds } = scenario
  return {
    name,
    title,
    question: spoken(question, roles),
    steps: stepsOf(scenario).map(({ expected }) => spoken(expected, roles)),
    ...(seconds === undefined ? {} : { seconds }),
  }
}

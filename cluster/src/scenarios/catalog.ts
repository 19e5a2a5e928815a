/** All stories, in the order of the list. */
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

/** With the steps that undo and prove. */
export function stepsOf(story: Story): readonly StoryStep[] {
  return [...story.steps, ...endOf(story.healed)]
}

/** A story in words. */
export interface ToldStory {
  readonly name: string
  readonly title: string
  readonly question: string
  /** What is expected of each step. */
  readonly steps: readonly string[]
  /** Only of a story that goes on until the time is up. */
  readonly seconds?: number
}

export function told(story: Story, cast: Cast = {}): ToldStory {
  const { name, title, question, seconds } = story
  return {
    name,
    title,
    question: spoken(question, cast),
    steps: stepsOf(story).map(({ expected }) => spoken(expected, cast)),
    ...(seconds === undefined ? {} : { seconds }),
  }
}

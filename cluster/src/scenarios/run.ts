/** Plays a story step after step. However it goes, everything is undone and proved at the end (SPEC.md, FS2 to FS4). */

import { errorMessage } from '@synod/runtime/protocol'
import { Failure } from '../process/failure.ts'
import { stepsOf } from './catalog.ts'
import type { Result, StepState, StoryLine } from './line.ts'
import { Ended, type Scene, Stopped, type Story, type StoryStep, spoken, Unexpected } from './scenario.ts'

export interface Stage extends Scene {
  /** Called with everything that a step says. */
  onSaid: (seen: string) => void
  /** From now on, nothing can be stopped. */
  beginEnd(): void
}

type Tell = (line: StoryLine) => void

/** Between two lines of a step that goes on. */
const betweenLinesMs = 250

/** Throws what a step threw because of a bug, but only after the end. */
export async function play(story: Story, stage: Stage, tell: Tell): Promise<Result> {
  const player = new Player(story, stage, tell)
  let result: Result = 'as expected'
  for (const [at, step] of stepsOf(story).entries()) {
    if (at >= story.steps.length) stage.beginEnd()
    else if (result !== 'as expected') continue
    const state = await player.perform(at, step)
    if (player.isOver) return player.end('stopped')
    if (state === 'unexpected') result = 'not as expected'
    else if (state === 'stopped') result = 'stopped'
  }
  return player.end(result)
}

class Player {
  readonly #story: Story
  readonly #stage: Stage
  readonly #tell: Tell
  readonly #bugs: unknown[] = []
  #line: StoryLine | undefined
  /** The cluster has ended. */
  isOver = false

  constructor(story: Story, stage: Stage, tell: Tell) {
    this.#story = story
    this.#stage = stage
    this.#tell = tell
  }

  async perform(at: number, step: StoryStep): Promise<StepState> {
    const atMs = Date.now()
    const say = (state: StepState, seen: string) => this.#say(at, step, atMs, state, seen)
    say('running', '')
    this.#stage.onSaid = seen => {
      const { tookMs = 0 } = this.#line ?? {}
      if (Date.now() - atMs - tookMs >= betweenLinesMs) say('running', seen)
    }
    try {
      return say('ok', await step.run(this.#stage))
    } catch (error) {
      if (error instanceof Stopped) return say('stopped', 'stopped')
      if (error instanceof Ended) {
        this.isOver = true
        return say('stopped', error.message)
      }
      if (!(error instanceof Unexpected || error instanceof Failure)) this.#bugs.push(error)
      return say('unexpected', errorMessage(error))
    } finally {
      this.#stage.onSaid = () => undefined
    }
  }

  end(result: Result): Result {
    if (this.#line !== undefined) this.#tell({ ...this.#line, result })
    if (this.#bugs.length > 0) throw this.#bugs[0]
    return result
  }

  #say(step: number, { expected }: StoryStep, atMs: number, state: StepState, seen: string): StepState {
    const cast = { ...this.#stage.cast }
    const tookMs = Date.now() - atMs
    const story = this.#story.name
    this.#line = { story, cast, step, expected: spoken(expected, cast), seen, state, atMs, tookMs }
    this.#tell(this.#line)
    return state
  }
}

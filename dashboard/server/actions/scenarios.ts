/** The stories that pages play: `cluster story`, one at a time. The last run of each one is kept. */
import { BadInput } from '@synod/cluster/edge'
import { type Result, type StepState, type StoryLine, stories, told } from '@synod/cluster/stories'
import { z } from 'zod'
import type { Cluster } from '../cluster/cluster.ts'
import { type Command, runCommand } from './command.ts'

export const playSchema = z.strictObject({
  /** How long the trouble lasts, in a story that could go on for ever. */
  seconds: z.int().min(1).max(86_400).optional(),
})
export type PlayOrder = z.output<typeof playSchema>

export interface StoriesView {
  /** By name. */
  readonly stories: Readonly<Record<string, StoryView>>
  /** The name of the story that runs. */
  readonly running?: string
}

export interface StoryView {
  /** 0, 1, … */
  readonly place: number
  readonly title: string
  readonly question: string
  /** How long the trouble lasts if nobody says. Left out if the story has an end of its own. */
  readonly seconds?: number
  /** By 0, 1, … */
  readonly steps: Readonly<Record<number, StepView>>
  /** The last run. Left out if there was none since the dashboard started. */
  readonly run?: RunView
}

/** Only `expected` is there before the step begins. */
export interface StepView {
  readonly expected: string
  readonly state?: StepState
  readonly seen?: string
  /** The begin in Unix milliseconds, and the duration until the last news. */
  readonly atMs?: number
  readonly tookMs?: number
}

export interface RunView {
  readonly sinceMs: number
  /** Left out, like the next two, while it runs. */
  readonly endedMs?: number
  readonly result?: Result
  /** Why it ended without a result. */
  readonly problem?: string
}

export class Stories {
  readonly #cluster: Cluster
  readonly #runs = new Map<string, Run>()
  #running: { readonly name: string; readonly command: Command } | undefined

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  get view(): StoriesView {
    const all = stories.map((story, place) => [story.name, viewOf(story, place, this.#runs.get(story.name))])
    return { stories: Object.fromEntries(all), ...(this.#running && { running: this.#running.name }) }
  }

  /** Resolves when the story has begun. Rejects with `BadInput` if it cannot be played now. */
  async play(name: string, { seconds }: PlayOrder): Promise<void> {
    this.#refuse(name)
    const run = new Run()
    const begun = Promise.withResolvers<undefined>()
    const words = ['story', name, '--json', ...(seconds === undefined ? [] : ['--seconds', `${seconds}`])]
    const command = runCommand(this.#cluster, words, line => {
      run.hear(line as StoryLine)
      this.#runs.set(name, run)
      begun.resolve(undefined)
    })
    this.#running = { name, command }
    const ended = command.ended.then(({ problem }) => {
      this.#running = undefined
      run.end(problem)
      return problem
    })
    const refusal = await Promise.race([begun.promise, ended])
    if (refusal !== undefined) throw new BadInput(refusal, 409, 'refused')
  }

  /** The story undoes what it broke, and proves the data. Only then it ends. */
  stop(): void {
    this.#running?.command.stop()
  }

  #refuse(name: string): void {
    const known = stories.map(story => story.name)
    if (!known.includes(name)) {
      throw new BadInput(
        `unknown fault scenario ${name}; available scenarios: ${known.join(', ')}`,
        404,
        'not-found',
      )
    }
    if (this.#running === undefined) return
    const remedy = 'wait for it to finish, or stop it: DELETE /api/stories'
    throw new BadInput(`${this.#running.name} is already running; ${remedy}`, 409, 'refused')
  }
}

class Run {
  /** The last one of each step. */
  readonly lines = new Map<number, StoryLine>()
  cast: StoryLine['cast'] = {}
  view: RunView = { sinceMs: 0 }

  hear(line: StoryLine): void {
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

function viewOf(story: (typeof stories)[number], place: number, run: Run | undefined): StoryView {
  const { name: _, steps, ...words } = told(story, run?.cast)
  const seen = steps.map((expected, at): [number, StepView] => {
    const line = run?.lines.get(at)
    if (line === undefined) return [at, { expected }]
    return [at, { expected, state: line.state, seen: line.seen, atMs: line.atMs, tookMs: line.tookMs }]
  })
  return { place, ...words, steps: Object.fromEntries(seen), ...(run && { run: run.view }) }
}

/** What a running story tells, line by line: `cluster story NAME --json`. */
import type { Cast } from './scenario.ts'

export type StepState = 'running' | 'ok' | 'unexpected' | 'stopped'
export type Result = 'as expected' | 'not as expected' | 'stopped'

/** One step, as it stands now (SPEC.md, FS7). */
export interface StoryLine {
  /** The name of the story. */
  readonly story: string
  /** The nodes by the parts they play, as far as they are known. */
  readonly cast: Cast
  /** 0, 1, … */
  readonly step: number
  readonly expected: string
  /** Empty until something was seen. */
  readonly seen: string
  readonly state: StepState
  /** The begin of the step in Unix milliseconds, and its duration until this line. */
  readonly atMs: number
  readonly tookMs: number
  /** Only on the last line. */
  readonly result?: Result
}

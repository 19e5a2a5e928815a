/** The lines that a running scenario reports: `cluster story NAME --json`. */
import type { Roles } from './scenario.ts'

export type StepState = 'running' | 'ok' | 'unexpected' | 'stopped'
export type Result = 'as expected' | 'not as expected' | 'stopped'

/** The current state of one step. */
export interface ScenarioLine {
  /** The name of the scenario. */
  readonly story: string
  /** The roles that are assigned so far. */
  readonly cast: Roles
  /** 0, 1, … */
  readonly step: number
  readonly expected: string
  /** The observed outcome or progress; initially empty. */
  readonly seen: string
  readonly state: StepState
  /** The start of the step in Unix milliseconds, and its duration so far. */
  readonly atMs: number
  readonly tookMs: number
  /** Only on the last line. */
  readonly result?: Result
}

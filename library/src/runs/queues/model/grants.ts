/** The claims that an admission has recorded on behalf of a worker, until that worker has received them (QU15, QU16). Pure. */
import type { Fence } from '../../journal/events.ts'
import { isSafeToRepeat, type Journal, type StepSpec } from '../../journal/journal.ts'

/** The row of a journal, or that of a chunk with the type and the positions of its jobs. */
export type GrantedRow = readonly [row: string, type?: string, positions?: readonly number[]]

export interface Grant {
  readonly worker: string
  /** The sequence number of the queue's row after that admission. */
  readonly sequence: number
  /** The leases did not start earlier than this, by the clock of the worker. */
  readonly sinceMs: number
  readonly durationMs: number
  readonly rows: readonly GrantedRow[]
}

export const grantLimits = {
  /** Beyond this size of a queue's grants, workers claim the admitted steps themselves. */
  bytes: 64 << 10,
  /** A worker receives the jobs of a grant before it has reserved memory for them. */
  jobBytes: 8 << 10,
  /** How many of the workers that have left are remembered. */
  departedWorkers: 32,
}

export function fenceOf({ worker, sequence }: Pick<Grant, 'worker' | 'sequence'>): Fence {
  return { owner: `${worker}.${sequence}`, attempt: 1 }
}

/** A grant can be lost with its worker before the job has started, which must not use its only attempt. */
export function isGrantable(step: StepSpec | undefined): boolean {
  return step?.isJob === true && step.queue !== undefined && isSafeToRepeat({ ...step, state: 'pending' })
}

export function awaitsGrant({ attempt, failure, steps }: Journal): boolean {
  return attempt === 0 && failure === null && isGrantable(steps[0])
}

/** The options of `join` and `connect` for the workers of a process. */

import * as is from '@synod/cluster/config/option-rules.ts'
import type { OptionRules } from '@synod/cluster/config/unknown-options.ts'
import { runLimits } from '../journal/journal.ts'

export interface WorkerOptions {
  /** How long a shutdown waits for running steps. It rejects calls from outside a step in the last 5 s, and aborts the steps in the last second. Default: 5,000; minimum: 2,000. */
  readonly drainMs?: number | undefined
  /** How long this process may be unresponsive before another one takes over its steps. Default: 10,000; minimum: 1,000. */
  readonly leaseMs?: number | undefined
}

export const defaultDrainMs = 5_000

export const workerRules: OptionRules<WorkerOptions> = {
  drainMs: is.milliseconds(2_000),
  leaseMs: is.milliseconds(1_000),
}

/** Throws for an invalid value. */
export function workerSettings({
  drainMs = defaultDrainMs,
  leaseMs = runLimits.leaseMs,
}: WorkerOptions): Record<keyof WorkerOptions, number> {
  return { drainMs, leaseMs }
}

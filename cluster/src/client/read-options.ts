/** The follower read option, shared by the client and the library. */

import * as is from '../config/option-rules.ts'
import type { OptionRules } from '../config/unknown-options.ts'

/** The options of a read. */
export interface ReadOptions {
  /**
   * Reads from the replica on the node that is asked, and accepts data up to this many milliseconds old. The result
   * states its `ageMs`. With 0, the read is linearizable. Default: the leader serves the read.
   */
  readonly maxAgeMs?: number | undefined
}

export interface AgeBound {
  readonly maxAgeMs: number
}

export const readRules: OptionRules<ReadOptions> = { maxAgeMs: is.milliseconds(0) }

/** The request field for options that pass `readRules`, or undefined for an ordinary read. */
export function ageBoundOf(options: ReadOptions | undefined): AgeBound | undefined {
  return options?.maxAgeMs === undefined ? undefined : { maxAgeMs: options.maxAgeMs }
}

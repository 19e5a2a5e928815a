/** The follower read option, shared by the client and the library. */
import { milliseconds } from '@synod/runtime/protocol'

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

/** The validated request field, or undefined for an ordinary read. */
export function ageBoundOf(options: ReadOptions | undefined): AgeBound | undefined {
  if (options?.maxAgeMs === undefined) return undefined
  return { maxAgeMs: milliseconds('maxAgeMs', options.maxAgeMs, { min: 0 }) }
}

/**
 * What the callers of `connect` clients have experienced. A call can span several requests and nodes, so only its client knows.
 * A member adds its own calls that it has not admitted.
 */
import { z } from 'zod'

export interface ClientImpact {
  /** The duration of the longest call. */
  readonly longestMs: number
  /** The number of calls that failed without an effect. */
  readonly unavailable: number
  /** The number of calls that failed with an unknown outcome. */
  readonly unknown: number
}

const amount = z.int32().min(0)
export const clientImpactSchema: z.ZodType<ClientImpact> = z.object({
  longestMs: amount,
  unavailable: amount,
  unknown: amount,
})

export class ImpactSum {
  #sum: ClientImpact | undefined

  add({ longestMs, unavailable, unknown }: ClientImpact): void {
    const sum = this.#sum ?? { longestMs: 0, unavailable: 0, unknown: 0 }
    this.#sum = {
      longestMs: Math.max(sum.longestMs, longestMs),
      unavailable: sum.unavailable + unavailable,
      unknown: sum.unknown + unknown,
    }
  }

  /** What was added since the last call. */
  take(): ClientImpact | undefined {
    const sum = this.#sum
    this.#sum = undefined
    return sum
  }
}

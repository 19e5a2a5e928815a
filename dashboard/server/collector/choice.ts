/** Selects among the archived requests. Each node archives a bounded number per second, but there may be many nodes. */
import type { Requested } from '@synod/cli/edge'
import { endOf } from './trace-budget.ts'

/** The others went well, and nobody asked for them. They are there for comparison. */
export const maxPerSecond = { wanted: 200, others: 20 }
const maxSeconds = 100

export class Choice {
  /** Wanted requests that get no trace. */
  dropped = 0
  readonly #seconds = new Map<number, { wanted: number; others: number }>()

  /** The requests that get a trace, of those that were found at the same time. */
  of(found: readonly Requested[]): readonly Requested[] {
    return found.toSorted((one, other) => weight(other) - weight(one)).filter(one => this.#hasRoom(one))
  }

  #hasRoom(request: Requested): boolean {
    const counts = this.#countsOf(Math.floor(endOf(request) / 1_000))
    const kind = request.sampled || request.outcome !== 'ok' ? 'wanted' : 'others'
    const hasRoom = counts[kind]++ < maxPerSecond[kind]
    if (!hasRoom && kind === 'wanted') this.dropped++
    return hasRoom
  }

  #countsOf(second: number) {
    const counts = this.#seconds.get(second) ?? { wanted: 0, others: 0 }
    this.#seconds.set(second, counts)
    const [oldest] = this.#seconds.keys()
    if (this.#seconds.size > maxSeconds && oldest !== undefined) this.#seconds.delete(oldest)
    return counts
  }
}

/** First those that somebody asked for, then the refused ones, then the slow ones. */
function weight({ sampled, outcome, tookMs }: Requested): number {
  return (sampled ? 2e9 : 0) + (outcome === 'ok' ? 0 : 1e9) + tookMs
}

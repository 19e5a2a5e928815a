/** A ring buffer with one day of a node's per-second statistics. */
import type { EventLogNote } from './notes.ts'

const statNames = ['requests', 'checkouts', 'refused', 'p99Ms', 'waitMs', 'inDoubt'] as const
export type StatName = (typeof statNames)[number]
/** Counts are per second. `p99Ms` is the checkout latency, or 0 without checkouts. */
type Stats = Readonly<Record<StatName, number>>

const retainedSeconds = 86_400
const secondMs = 1_000

export class StatsRing {
  readonly #stats = new Float32Array(retainedSeconds * statNames.length)
  /** The second that each row holds. */
  readonly #seconds = new Uint32Array(retainedSeconds)
  #last = 0

  /** The newest second. */
  get last(): number {
    return this.#last
  }

  /** `atMs`: when the sample was written, at the end of its second. */
  add(atMs: number, stats: Stats): void {
    const second = Math.floor(atMs / secondMs)
    // Samples are slightly more than a second apart, so they occasionally skip one.
    if (second === this.#last + 2) this.#write(second - 1, stats)
    this.#write(second, stats)
    this.#last = second
  }

  /** Undefined in a gap: the node was down, paused or unreachable. */
  at(second: number, name: StatName): number | undefined {
    const row = second % retainedSeconds
    return this.#seconds[row] === second
      ? this.#stats[row * statNames.length + statNames.indexOf(name)]
      : undefined
  }

  #write(second: number, stats: Stats): void {
    const row = second % retainedSeconds
    // A further note for the same second holds what did not fit into the first.
    const isContinuation = this.#seconds[row] === second
    this.#seconds[row] = second
    for (const [index, name] of statNames.entries()) {
      const at = row * statNames.length + index
      const known = isContinuation ? (this.#stats[at] ?? 0) : 0
      this.#stats[at] = Math.max(known, stats[name])
    }
  }
}

interface Requests {
  readonly ok?: number
  readonly refused?: number
  readonly unavailable?: number
  readonly unknown?: number
  readonly gone?: number
  readonly p99Ms?: number
}

/** Reads the sections of a sample (../NOTES.md). */
export function statsIn({ requests, node, groups }: EventLogNote['attributes']): Stats {
  const routes = (requests ?? {}) as Readonly<Record<string, Requests>>
  const kinds = Object.values(routes)
  const checkout = routes['POST /orders/checkout']
  const { waitMs = 0, overloaded = 0 } = (node ?? {}) as Partial<Record<'waitMs' | 'overloaded', number>>
  const doubts = Object.values((groups ?? {}) as Readonly<Record<string, { readonly inDoubt?: number }>>)
  return {
    requests: sum(kinds.map(kind => total(kind))) + overloaded,
    checkouts: checkout?.ok ?? 0,
    refused: sum(kinds.map(({ unavailable = 0 }) => unavailable)) + overloaded,
    p99Ms: checkout?.p99Ms ?? 0,
    waitMs,
    inDoubt: sum(doubts.map(({ inDoubt = 0 }) => inDoubt)),
  }
}

function total({ ok = 0, refused = 0, unavailable = 0, unknown = 0, gone = 0 }: Requests): number {
  return ok + refused + unavailable + unknown + gone
}

function sum(values: readonly number[]): number {
  return values.reduce((all, value) => all + value, 0)
}

/** The figures of one node for each second of the last day, in a fixed amount of memory. */
import type { TapeNote } from './notes.ts'

const figureNames = ['requests', 'checkouts', 'refused', 'p99Ms', 'waitMs', 'inDoubt'] as const
export type FigureName = (typeof figureNames)[number]
/** `requests`, `checkouts` and `refused` in this second; `p99Ms` of checkouts, 0 without any. */
type SecondFigures = Readonly<Record<FigureName, number>>

const keptSeconds = 86_400
const secondMs = 1_000

export class Seconds {
  readonly #figures = new Float32Array(keptSeconds * figureNames.length)
  /** Which second each place holds. */
  readonly #seconds = new Uint32Array(keptSeconds)
  #last = 0

  /** The newest second. */
  get last(): number {
    return this.#last
  }

  /** `atMs`: when the line was written, at the end of its second. */
  add(atMs: number, figures: SecondFigures): void {
    const second = Math.floor(atMs / secondMs)
    // Lines are some milliseconds more than a second apart, so now and then they leave one out.
    if (second === this.#last + 2) this.#write(second - 1, figures)
    this.#write(second, figures)
    this.#last = second
  }

  /** Undefined in a gap: the node was down, paused or not heard. */
  at(second: number, name: FigureName): number | undefined {
    const place = second % keptSeconds
    return this.#seconds[place] === second
      ? this.#figures[place * figureNames.length + figureNames.indexOf(name)]
      : undefined
  }

  #write(second: number, figures: SecondFigures): void {
    const place = second % keptSeconds
    // A second line of the same second tells what did not fit into the first one.
    const isMore = this.#seconds[place] === second
    this.#seconds[place] = second
    for (const [index, name] of figureNames.entries()) {
      const at = place * figureNames.length + index
      const known = isMore ? (this.#figures[at] ?? 0) : 0
      this.#figures[at] = Math.max(known, figures[name])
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

/** From the sections of a line (recording/NOTES.md). */
export function figuresIn({ requests, node, groups }: TapeNote['attributes']): SecondFigures {
  const routes = (requests ?? {}) as Readonly<Record<string, Requests>>
  const kinds = Object.values(routes)
  const checkout = routes['POST /orders/checkout']
  const { waitMs = 0, overloaded = 0 } = (node ?? {}) as Partial<Record<'waitMs' | 'overloaded', number>>
  const doubts = Object.values((groups ?? {}) as Readonly<Record<string, { readonly inDoubt?: number }>>)
  return {
    requests: sum(kinds.map(kind => total(kind))),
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

/** Bytes or changes by the positions of their keys, from the marks of groups (TX39). */
import type { Mark } from '@synod/actors'
import { partitionPoint } from '@synod/runtime/lookup'

/** The positions from `from` (included) to `to` (excluded) in a keyspace. */
export interface KeyRange {
  readonly keyspace: string
  readonly from: number
  readonly to: number
}

interface Line {
  /** Ascending. */
  readonly positions: number[]
  /** For each position the sum of all before it, and then of all. */
  readonly sums: number[]
}

export class Amounts {
  readonly #lines = new Map<string, Line>()

  constructor(marks: readonly Mark[]) {
    for (const [keyspace, at, amount] of marks.toSorted((one, other) => one[1] - other[1])) {
      const { positions, sums } = this.#lines.get(keyspace) ?? { positions: [], sums: [0] }
      this.#lines.set(keyspace, { positions, sums })
      const sum = (sums.at(-1) ?? 0) + amount
      if (positions.at(-1) === at) sums.pop()
      else positions.push(at)
      sums.push(sum)
    }
  }

  sum(...ranges: readonly KeyRange[]): number {
    return ranges.reduce((sum, range) => {
      const { sums, first, end } = this.#within(range)
      return sum + (sums[end] ?? 0) - (sums[first] ?? 0)
    }, 0)
  }

  /**
   * The position that leaves at most this amount below it, but some, and some above. Undefined if the range has no more
   * than that, or all of it at one position.
   */
  cut(range: KeyRange, amount: number): number | undefined {
    const { positions, sums, first, end } = this.#within(range)
    const above = countBelow(sums, (sums[first] ?? 0) + amount, 'or equal') - 1
    const at = Math.max(above, first + 1)
    return at < end ? positions[at] : undefined
  }

  /** The most at one position. Keys with the same position never part. */
  peak(range: KeyRange): number {
    const { sums, first, end } = this.#within(range)
    let max = 0
    for (let at = first; at < end; at++) max = Math.max(max, (sums[at + 1] ?? 0) - (sums[at] ?? 0))
    return max
  }

  #within({ keyspace, from, to }: KeyRange) {
    const { positions, sums } = this.#lines.get(keyspace) ?? { positions: [], sums: [0] }
    return { positions, sums, first: countBelow(positions, from), end: countBelow(positions, to) }
  }
}

function countBelow(ascending: readonly number[], bound: number, orEqual?: 'or equal'): number {
  return partitionPoint(ascending.length, at => {
    const value = ascending[at] as number
    return orEqual ? value <= bound : value < bound
  })
}

/**
 * Commits without a claim are faster, but they defeat the claims of others. So this remembers how this process changes its
 * keys, and says when it should claim them first (SPEC.md, CL13).
 */
import type { Operation } from '@synod/actors'
import { placeOf } from './optimistic-retry.ts'

/** How long a key is changed without a claim, and the pause after which this time begins again. */
const ahead = { mostMs: 50, pauseMs: 50 }
/** Then all are forgotten. A key that is changed without pause is soon known again. */
const mostKeys = 10_000

/** Of the changes of one key. */
export class Pace {
  #sinceMs = Number.NEGATIVE_INFINITY
  #lastMs = Number.NEGATIVE_INFINITY

  /** Notes a change, and returns whether it must claim the key. `isContended`: others are known to change it, too. */
  mustClaim(nowMs: number, isContended = false): boolean {
    const isAhead = nowMs - this.#lastMs <= ahead.pauseMs && !isContended
    if (!isAhead) this.#sinceMs = nowMs
    this.#lastMs = nowMs
    return isContended || nowMs - this.#sinceMs > ahead.mostMs
  }

  /** A change with a claim is over. Until then all others must claim, too: one that did not would defeat it. */
  hadTurn(nowMs: number): void {
    this.#sinceMs = nowMs
  }
}

/** Of all keys that transactions read and change. */
export class Paces {
  readonly #nowMs: () => number
  readonly #keys = new Map<string, Pace>()

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  mustClaim(operations: readonly Operation[]): boolean {
    const nowMs = this.#nowMs()
    let must = false
    for (const operation of operations) {
      if (operation.op !== 'put' && operation.op !== 'delete') continue
      if (operation.version === undefined) continue
      const place = placeOf(operation)
      // Otherwise a short saga would claim its own new journal, which costs a read and a separate commit.
      if (operation.version === 0 && !this.#keys.has(place)) continue
      must = this.#paceOf(place).mustClaim(nowMs) || must
    }
    return must
  }

  hadTurn(operations: readonly Operation[]): void {
    const nowMs = this.#nowMs()
    for (const operation of operations) this.#keys.get(placeOf(operation))?.hadTurn(nowMs)
  }

  #paceOf(place: string): Pace {
    const known = this.#keys.get(place)
    if (known !== undefined) return known
    if (this.#keys.size >= mostKeys) this.#keys.clear()
    const pace = new Pace()
    this.#keys.set(place, pace)
    return pace
  }
}

/** The balance that each account must have, given the responses so far. An unknown outcome widens it to a range. */
import type { Operation } from './workloads.ts'

export type Outcome = 'done' | 'rejected' | 'unknown'

export class ExpectedBalances {
  readonly #ranges = new Map<number, { min: number; max: number }>()
  readonly #touched = new Set<number>()

  record({ changes }: Operation, outcome: Outcome): void {
    for (const [account, amount] of changes) {
      this.#touched.add(account)
      if (outcome === 'rejected') continue
      const range = this.#ranges.get(account) ?? { min: 0, max: 0 }
      if (outcome === 'done' || amount < 0) range.min += amount
      if (outcome === 'done' || amount > 0) range.max += amount
      this.#ranges.set(account, range)
    }
  }

  /** The accounts that requests tried to change since the last call. */
  takeTouched(): number[] {
    const touched = [...this.#touched]
    this.#touched.clear()
    return touched
  }

  check(account: number, balance: number): void {
    const { min, max } = this.#ranges.get(account) ?? { min: 0, max: 0 }
    if (balance >= min && balance <= max) return
    throw new Error(`account ${account} has ${balance}, expected ${min === max ? min : `${min} to ${max}`}`)
  }
}

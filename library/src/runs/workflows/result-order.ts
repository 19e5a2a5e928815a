/**
 * Shows results to a restarted function in their earlier order (WF14). Parallel branches number their operations in the
 * order in which they resume, so the same order gives them the same IDs. Open runs depend on this order in every replay.
 */
export class ResultOrder<Result> {
  /** By rank. The value is undefined while the operation has no result. */
  readonly #ranked = new Map<number, Result | undefined>()
  /** The new results, which follow all ranked ones. */
  readonly #unranked = new Set<Result>()
  /** No key of `#ranked` is lower. */
  #lowest = 0

  expect(rank: number): void {
    this.#lowest = this.#ranked.size === 0 ? rank : Math.min(this.#lowest, rank)
    this.#ranked.set(rank, undefined)
  }

  add(result: Result, rank: number | undefined): void {
    if (rank !== undefined && this.#ranked.has(rank)) this.#ranked.set(rank, result)
    else this.#unranked.add(result)
  }

  /** Stops waiting for the operations that have no result yet. */
  release(): void {
    for (const [rank, result] of this.#ranked) if (result === undefined) this.#ranked.delete(rank)
  }

  /** Removes the next result, unless an operation with a lower rank is still outstanding. */
  take(): Result | undefined {
    if (this.#ranked.size === 0) {
      const [result] = this.#unranked
      this.#unranked.delete(result as Result)
      return result
    }
    while (!this.#ranked.has(this.#lowest)) this.#lowest += 1
    const result = this.#ranked.get(this.#lowest)
    if (result !== undefined) this.#ranked.delete(this.#lowest)
    return result
  }
}

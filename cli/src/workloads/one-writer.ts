/**
 * The writes of a key that has one writer. Their values are 1, 2, 3, … in the order of the writes. So every value that
 * is read shows whether the read missed a write.
 */
export class OneWriter {
  /** When the latest writes were complete, the oldest first. */
  readonly #complete: { readonly value: number; readonly at: number }[] = []
  /** Writes without a known end. They may take effect at any time. */
  readonly #doubtful: number[] = []
  #last = 0

  /** Returns the value to write. */
  begin(): number {
    return ++this.#last
  }

  complete(value: number, at: number): void {
    keepLatest(this.#complete, { value, at })
  }

  doubt(value: number): void {
    keepLatest(this.#doubtful, value)
  }

  /**
   * How long `value` had been outdated at this time, or undefined if no newer write was complete. 0 stands for a missing
   * key.
   */
  outdatedMs(value: number, at: number): number | undefined {
    if ((this.#complete.at(-1)?.value ?? 0) <= value || this.#doubtful.includes(value)) return undefined
    const missed = this.#complete.find(one => one.value > value)
    return missed === undefined || missed.at > at ? undefined : at - missed.at
  }
}

/** Of a value that is older than all of these, only the least age is known. */
const rememberedValues = 100

function keepLatest<One>(list: One[], one: One): void {
  list.push(one)
  if (list.length > rememberedValues) list.shift()
}

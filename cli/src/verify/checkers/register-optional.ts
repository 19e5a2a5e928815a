/** The steps that may never have happened: which of them write a value, and which are placed. */
import type { RegisterStep } from './register-model.ts'

export class OptionalSteps {
  /** Their numbers start here. */
  readonly #first: number
  /** By value: the steps that write it, ordered by call. */
  readonly #bringing = new Map<number, number[]>()
  /** One bit per step, set if it is placed. */
  readonly #used: Uint16Array
  #usedCount = 0

  /** Ordered by call. Their numbers are counted from `first`. */
  constructor(optional: readonly RegisterStep[], first: number) {
    this.#first = first
    this.#used = new Uint16Array((optional.length + 15) >> 4)
    for (const [at, { to }] of optional.entries()) {
      const others = this.#bringing.get(to)
      if (others) others.push(first + at)
      else this.#bringing.set(to, [first + at])
    }
  }

  get isEmpty(): boolean {
    return this.#bringing.size === 0
  }

  /** Ordered by call, placed or not. */
  bringing(value: number): readonly number[] {
    return this.#bringing.get(value) ?? []
  }

  /** Each value with the steps that write it. */
  byValue(): Iterable<readonly [number, readonly number[]]> {
    return this.#bringing
  }

  isUsed(index: number): boolean {
    const bit = index - this.#first
    return ((this.#used[bit >> 4] as number) & (1 << (bit & 15))) !== 0
  }

  /** Places the step, or undoes its placement. */
  toggle(index: number): void {
    const bit = index - this.#first
    this.#used[bit >> 4] = (this.#used[bit >> 4] as number) ^ (1 << (bit & 15))
    this.#usedCount += this.isUsed(index) ? 1 : -1
  }

  /** Equal if the same steps are placed; empty if none are. */
  get used(): string {
    return this.#usedCount === 0 ? '' : String.fromCharCode(...this.#used)
  }
}

/**
 * A number within bounds that many may change at once, for stock and credit. Adding locks nobody out (O'Neil, _The Escrow
 * Transactional Method_, TODS 1986): the cluster only makes sure that the bounds hold whatever commits first.
 */
import { SynodError, usageError } from '@synod/runtime/protocol'

/** Integers. The value of a counter never leaves them. */
export interface Bounds {
  /** Default 0. */
  readonly min?: number
  /** Default 2^53 − 1. */
  readonly max?: number
}

/** The sum would leave the bounds of a counter. Nothing has changed. */
export class OutOfBounds extends SynodError {
  static override readonly code: string = 'SYNOD_OUT_OF_BOUNDS'
  override readonly name = 'OutOfBounds'
}

const brand = Symbol.for('synod.Counter')

/** A counter within a method. `counter(100)` makes one. */
export class Counter {
  readonly initial: number
  readonly bounds: Required<Bounds>
  #value: number
  #added = 0
  #isDoubtful = false
  #isWritten = false

  static {
    Object.defineProperty(Counter.prototype, brand, { value: true })
  }

  /** Also recognizes the counters of another copy of the package. @internal */
  static [Symbol.hasInstance](value: unknown): boolean {
    return typeof value === 'object' && value !== null && brand in value
  }

  constructor(initial: number, { min = 0, max = Number.MAX_SAFE_INTEGER }: Bounds) {
    this.initial = initial
    this.bounds = { min, max }
    this.#value = initial
  }

  /** The value when the actor was read. Others may be adding to it at this moment. */
  get value(): number {
    this.#isDoubtful = true
    return this.#value + this.#added
  }

  /** Adds an integer, which may be negative. Throws `OutOfBounds` if the sum would leave the bounds. */
  add(amount: number): void {
    if (!Number.isSafeInteger(amount)) throw usageError(`a counter takes integers, not ${amount}`)
    const { min, max } = this.bounds
    const sum = this.#value + this.#added + amount
    if (sum < min || sum > max) {
      this.#isDoubtful = true
      throw new OutOfBounds(`${sum} is ${sum < min ? `below ${min}` : `above ${max}`}`)
    }
    this.#added += amount
    this.#isWritten = true
  }

  /** For one method. It begins with this value. @internal */
  from(value: number): Counter {
    const copy = new Counter(this.initial, this.bounds)
    copy.#value = value
    return copy
  }
  /** The sum of everything added. @internal */
  get added(): number {
    return this.#added
  }
  /** Whether anything was added, even zero. @internal */
  get isWritten(): boolean {
    return this.#isWritten
  }
  /** Whether the outcome depends on the value, which may be old. @internal */
  get isDoubtful(): boolean {
    return this.#isDoubtful
  }
}

/**
 * A field of an actor's state: `left: counter(100)`. Use it where many callers change the same number at once. It is read
 * with `left.value`, changed with `left.add(-1)`, and arrives as a number in answers.
 */
export function counter(initial = 0, bounds: Bounds = {}): Counter {
  return new Counter(initial, bounds)
}

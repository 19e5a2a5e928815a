/**
 * A number within bounds that many may change at once, for stock and credit. Adding locks nobody out (O'Neil, _The Escrow
 * Transactional Method_, TODS 1986): the cluster only makes sure that the bounds hold whatever commits first.
 */

import { optionCheck } from '@synod/cluster/config/unknown-options.ts'
import { SynodError, usageError } from '@synod/runtime/protocol'
import { markField } from './field-values.ts'

/** The inclusive integer bounds of a counter. */
export interface Bounds {
  /** Default 0. */
  readonly min?: number
  /** Default 2^53 − 1. */
  readonly max?: number
}

/** An addition would exceed the bounds of a counter, and was not applied. */
export class OutOfBounds extends SynodError {
  static override readonly code: string = 'SYNOD_OUT_OF_BOUNDS'
  override readonly name = 'OutOfBounds'
}

const checkBounds = optionCheck<Bounds>(
  'counter',
  { min: true, max: true },
  { minimum: 'min', maximum: 'max' },
)

const brand = Symbol.for('synod.Counter')

/** A counter field as a method sees it. Create one with `counter`. */
export class Counter {
  /** The value before the first addition. */
  readonly initial: number
  /** The bounds, with defaults filled in. */
  readonly bounds: Required<Bounds>
  #value: number
  #added = 0
  #isDoubtful = false
  #isWritten = false
  #isRead = false
  #isValidated = false

  static {
    Object.defineProperty(Counter.prototype, brand, { value: true })
    // [VD7] Cloning libraries then share it, instead of making a copy that lacks the private fields.
    Object.defineProperty(Counter.prototype, Symbol.toStringTag, { value: 'Counter' })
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

  /**
   * The current value, including this method's additions. If the call or its transaction writes, and another call has changed
   * the counter meanwhile, it runs again. Concurrent additions may have to wait for that retry.
   */
  get value(): number {
    this.#isRead = true
    return this.estimate
  }

  /**
   * Like `value`, but never validated, so it causes no retry, and may omit concurrent additions. Use it to report the number,
   * not to decide on it. Results, JSON and stored copies of the state contain this number.
   */
  get estimate(): number {
    this.#isDoubtful = true
    return this.#value + this.#added
  }

  /** Like `value`, but also validated in a call that writes nothing. */
  get validatedValue(): number {
    this.#isValidated = true
    return this.value
  }

  /** Returns `estimate`. @internal */
  toJSON(): number {
    return this.estimate
  }

  /** Returns `value`, because a comparison such as `left > 0` is a decision. @internal */
  [Symbol.toPrimitive](): number {
    return this.value
  }

  /** Adds an integer, which may be negative. Throws `OutOfBounds` if the sum would leave the bounds. */
  add(amount: number): void {
    if (!Number.isSafeInteger(amount))
      throw usageError(`the amount added to a counter must be an integer, not ${amount}`)
    const { min, max } = this.bounds
    const sum = this.#value + this.#added + amount
    if (sum < min || sum > max) {
      // The method may catch the error, and write something else instead.
      void this.value
      throw new OutOfBounds(`${sum} is ${sum < min ? `below ${min}` : `above ${max}`}`)
    }
    this.#added += amount
    this.#isWritten = true
  }

  /** For one method. It begins with this value. @internal */
  from(value: number): Counter {
    const copy = new Counter(this.initial, this.bounds)
    copy.#value = value
    markField(copy, 'value')
    markField(copy, 'estimate')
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
  /** Whether the commit must validate the value if the call writes. @internal */
  get isRead(): boolean {
    return this.#isRead
  }
  /** Whether the commit must validate the value in any case. @internal */
  get isValidated(): boolean {
    return this.#isValidated
  }
  /** Whether the outcome depends on the value, which may be old. @internal */
  get isDoubtful(): boolean {
    return this.#isDoubtful
  }
}

/**
 * Creates a bounded integer field for an actor's state, as in `left: counter(100)`. Concurrent additions do not
 * conflict (escrow). In the result of a method, a counter becomes a number.
 */
export function counter(initial = 0, bounds: Bounds = {}): Counter {
  checkBounds(bounds)
  return new Counter(initial, bounds)
}

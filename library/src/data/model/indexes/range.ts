/** [OQ31] Ranges of index values, which can be told apart from the objects in a request. */
import { usageError } from '@synod/runtime/protocol'
import type { IndexKey } from './encoding.ts'
import type { QueryValue } from './is-null.ts'

type Leading<Value> = Value extends readonly [...infer Rest, unknown]
  ? Readonly<Value> | Leading<Rest>
  : Value extends readonly unknown[]
    ? Readonly<Value>
    : never
type Bound<Value> = Value extends readonly (infer Element)[] ? Element | Leading<Value> : Value

/**
 * The argument of `range`: the index values that satisfy all given conditions. A bound applies to the element after
 * `prefix`, and matches only values of its own type; `gt: isNull` matches all but null. An array as a bound is compared with the leading elements.
 */
export interface IndexRange<Value = IndexKey> {
  /** The leading elements of a compound value. */
  readonly prefix?: Leading<Value>
  /** Greater than. */
  readonly gt?: Bound<Value> | undefined
  /** Greater than or equal to. */
  readonly gte?: Bound<Value> | undefined
  /** Less than. */
  readonly lt?: Bound<Value> | undefined
  /** Less than or equal to. */
  readonly lte?: Bound<Value> | undefined
}

/** JSON has no symbols. This one is registered, because another copy of the library may run the query. */
const brand = Symbol.for('synod.range')

/**
 * Selects a range of an index for `find` or `count`, as in `range({ prefix: [room], gte: from, lt: to })`. `range({})` is the
 * whole index. Unlike a plain object, the result cannot come from JSON, so a client cannot pass it in place of a value.
 */
export function range<const Conditions extends IndexRange<QueryValue>>(
  conditions: Conditions & { readonly [Name in Exclude<keyof Conditions, keyof IndexRange>]: never },
): Conditions {
  // The copy would lose inherited conditions, and then match too much.
  if (
    !isObject(conditions) ||
    Object.getPrototypeOf(Object.getPrototypeOf(conditions) ?? Object.prototype) !== null
  )
    throw usageError('range needs a plain object with prefix, gt, gte, lt or lte')
  // The conditions stay enumerable. Otherwise a serialized range would be `{}`, which can match the whole index.
  return Object.freeze(Object.defineProperty({ ...conditions }, brand, { value: true }))
}

/** Whether the argument of `find` or `count` is meant as a range, with or without `range`. */
export function isObject(match: unknown): match is object {
  return Object.prototype.toString.call(match) === '[object Object]'
}

export function isExplicitRange(match: object): boolean {
  return Object.hasOwn(match, brand)
}

/**
 * Validates, copies, measures and compares the values that an application stores (SPEC.md). A value is JSON, but may also contain
 * dates, bigints, pages, `undefined` in arrays, and strings with unpaired surrogates. `tags.ts` has their stored form.
 */
import { type Flaw, flawOf, flawText, isDate, usageError } from '@synod/runtime/protocol'
import { nextOf, withNext } from './pages.ts'

/** The store's limit for JSON. A row may be a few levels deeper, which leaves space for tags. */
export const maxDepth = 64

type Fields = Record<string, unknown>

/** Within the braces of its tag. */
const dateTagBytes = 35

/** Returned in place of a copy. Each enclosing array or object adds its step to the path. */
export class Unstorable implements Flaw {
  readonly path: (string | number)[] = []
  readonly why: string

  constructor(why = '') {
    this.why = why
  }

  within(step: string | number): this {
    this.path.unshift(step)
    return this
  }
}

/** A private copy of a value, and what the pass that made it has found. */
export interface Captured<Value = unknown> {
  value: Value
  /** Without tags other than dates, this equals the store's `sizeOf`. */
  bytes: number
  /** Whether its stored form needs tags. */
  hasTags: boolean
  /** Whether the copy has dropped a field, or has changed the prototype of an object. */
  isNormalized: boolean
}

/** Validates, copies and measures in one pass. Throws a `TypeError` that starts with `subject`, and names the offending part. */
export function capture<Value>(value: Value, subject: string, levels: number = maxDepth): Captured<Value> {
  const captured = tryCapture(value, levels)
  if (!(captured instanceof Unstorable)) return captured
  // Only a second pass can distinguish a cycle from deep nesting.
  const flaw = captured.why === '' ? flawOf(value, 'data', levels) : undefined
  throw usageError(flawText(subject, flaw ?? captured))
}

export function tryCapture<Value>(value: Value, levels: number = maxDepth): Captured<Value> | Unstorable {
  const captured: Captured<Value> = { value, bytes: 0, hasTags: false, isNormalized: false }
  const copy = tryCopy(value, levels, captured)
  if (copy instanceof Unstorable) return copy
  captured.value = copy as Value
  return captured
}

export function storableCopy<Value>(value: Value, subject: string, levels?: number): Value {
  return capture(value, subject, levels).value
}

function tryCopy(value: unknown, levels: number, found: Captured): unknown {
  if (typeof value === 'string') {
    found.bytes += value.length + 2
    found.hasTags ||= !value.isWellFormed()
    return value
  }
  if (typeof value === 'function' || typeof value === 'symbol') return rejected(value)
  if (typeof value !== 'object' || value === null) {
    found.bytes += 8
    found.hasTags ||= typeof value === 'bigint'
    return typeof value === 'number' && !Number.isFinite(value) ? rejected(value) : value
  }
  if (levels === 0) return new Unstorable()
  found.bytes += 2
  if (Array.isArray(value)) return tryCopyArray(value, levels - 1, found)
  const prototype: object | null = Object.getPrototypeOf(value)
  if (prototype === Object.prototype) return tryCopyFields(value as Fields, levels - 1, found)
  found.isNormalized ||= prototype !== Date.prototype || Object.keys(value).length > 0
  if (prototype === null || Object.getPrototypeOf(prototype) === null)
    return tryCopyFields(value as Fields, levels - 1, found)
  if (!isDate(value)) return rejected(value)
  found.hasTags = true
  found.bytes += dateTagBytes
  return Number.isNaN(value.getTime())
    ? new Unstorable('is an invalid Date: use null')
    : new Date(value.getTime())
}

function tryCopyArray(array: readonly unknown[], levels: number, found: Captured): unknown {
  const copy: unknown[] = []
  found.bytes += array.length
  for (let at = 0; at < array.length; at++) {
    const part = tryCopy(array[at], levels, found)
    if (part instanceof Unstorable) return part.within(at)
    if (part === undefined) {
      // One assignment, like `users[id] = user`, can create billions of holes.
      if (!(at in array)) return new Unstorable('is a hole in an array: use null, or an object').within(at)
      found.hasTags = true
    }
    copy.push(part)
  }
  const next = nextOf(array)
  found.hasTags ||= next !== undefined
  return withNext(copy, next)
}

function tryCopyFields(fields: Fields, levels: number, found: Captured): unknown {
  const copy: Fields = {}
  for (const name in fields) {
    // biome-ignore lint/suspicious/noPrototypeBuiltins: V8 removes this form of the test from a `for in` loop.
    if (!Object.prototype.hasOwnProperty.call(fields, name)) continue
    if (name === '__proto__' || !name.isWellFormed()) return rejected({ [name]: null })
    const field = fields[name]
    if (field === undefined) {
      found.isNormalized = true
      continue
    }
    const part = tryCopy(field, levels, found)
    if (part instanceof Unstorable) return part.within(name)
    found.bytes += name.length + 4
    copy[name] = part
  }
  return copy
}

function rejected(part: unknown): Unstorable {
  return new Unstorable(flawOf(part, 'json')?.why)
}

/** For a value that is known to be storable. The copy omits the fields that are undefined. */
export function copyValue(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return withNext(value.map(copyValue), nextOf(value))
  if (isDate(value)) return new Date(value.getTime())
  // Spread syntax keeps the layout of the object, which V8 would otherwise build field by field.
  const copy: Fields = { ...value }
  for (const name in copy) {
    // biome-ignore lint/suspicious/noPrototypeBuiltins: V8 removes this form of the test from a `for in` loop.
    if (!Object.prototype.hasOwnProperty.call(copy, name)) continue
    const part = copy[name]
    if (part === undefined) delete copy[name]
    else if (typeof part === 'object') copy[name] = copyValue(part)
  }
  return copy
}

/** For two results of `storableCopy`. The order of fields does not matter. */
export function valuesEqual(one: unknown, other: unknown): boolean {
  if (one === other) return true
  if (typeof one !== 'object' || typeof other !== 'object' || one === null || other === null) return false
  if (Array.isArray(one) || Array.isArray(other)) {
    if (!Array.isArray(one) || !Array.isArray(other) || one.length !== other.length) return false
    for (let at = 0; at < one.length; at++) if (!valuesEqual(one[at], other[at])) return false
    return nextOf(one) === nextOf(other)
  }
  const names = Object.keys(one)
  if (names.length !== Object.keys(other).length) return false
  if (names.length === 0) return (isDate(one) && one.getTime()) === (isDate(other) && other.getTime())
  for (const name of names)
    if (!Object.hasOwn(other, name) || !valuesEqual((one as Fields)[name], (other as Fields)[name]))
      return false
  return true
}

/**
 * Validates, copies and compares the values that an application stores (SPEC.md). A value is JSON, but may also contain
 * dates, bigints, `undefined` in arrays, and strings with unpaired surrogates. `tags.ts` has their stored form.
 */
import { types } from 'node:util'
import { type Flaw, flawOf, flawText, usageError } from '@synod/runtime/protocol'

/** The store's limit for JSON. A row may be a few levels deeper, which leaves space for tags. */
export const maxDepth = 64

type Fields = Record<string, unknown>

/** The prototype test spares plain objects a call into C++. The second test also accepts dates of other realms. */
export function isDate(value: unknown): value is Date {
  if (typeof value !== 'object' || value === null) return false
  return Object.getPrototypeOf(value) !== Object.prototype && types.isDate(value)
}

/** Returned in place of a copy. Each enclosing array or object adds its step to the path. */
class Unstorable implements Flaw {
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

/** Validates and copies in one pass. Throws a `TypeError` that starts with `subject`, and names the offending part. */
export function storableCopy<Value>(value: Value, subject: string, levels: number = maxDepth): Value {
  const copy = tryCopy(value, levels)
  if (!(copy instanceof Unstorable)) return copy as Value
  // Only a second pass can distinguish a cycle from deep nesting.
  const flaw = copy.why === '' ? flawOf(value, 'data', levels) : undefined
  throw usageError(flawText(subject, flaw ?? copy))
}

export function isStorable(value: unknown): boolean {
  return !(tryCopy(value, maxDepth) instanceof Unstorable)
}

function tryCopy(value: unknown, levels: number): unknown {
  if (typeof value === 'number') return Number.isFinite(value) ? value : rejected(value)
  if (typeof value === 'function' || typeof value === 'symbol') return rejected(value)
  if (typeof value !== 'object' || value === null) return value
  if (levels === 0) return new Unstorable()
  if (Array.isArray(value)) return tryCopyArray(value, levels - 1)
  const prototype: object | null = Object.getPrototypeOf(value)
  if (prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null)
    return tryCopyFields(value as Fields, levels - 1)
  if (!isDate(value)) return rejected(value)
  return Number.isNaN(value.getTime())
    ? new Unstorable('is an invalid Date: use null')
    : new Date(value.getTime())
}

function tryCopyArray(array: readonly unknown[], levels: number): unknown {
  const copy: unknown[] = []
  for (let at = 0; at < array.length; at++) {
    const part = tryCopy(array[at], levels)
    if (part instanceof Unstorable) return part.within(at)
    // One assignment, like `users[id] = user`, can create billions of holes.
    if (part === undefined && !(at in array))
      return new Unstorable('is a hole in an array: use null, or an object').within(at)
    copy.push(part)
  }
  return copy
}

function tryCopyFields(fields: Fields, levels: number): unknown {
  const copy: Fields = {}
  for (const name of Object.keys(fields)) {
    if (name === '__proto__' || !name.isWellFormed()) return rejected({ [name]: null })
    const part = tryCopy(fields[name], levels)
    if (part instanceof Unstorable) return part.within(name)
    if (part !== undefined) copy[name] = part
  }
  return copy
}

function rejected(part: unknown): Unstorable {
  return new Unstorable(flawOf(part, 'json')?.why)
}

/** For a value that is known to be storable. The copy omits the fields that are undefined. */
export function copyValue(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(copyValue)
  const names = Object.keys(value)
  if (names.length === 0 && isDate(value)) return new Date(value.getTime())
  const copy: Fields = {}
  for (const name of names) {
    const part = (value as Fields)[name]
    if (part !== undefined) copy[name] = copyValue(part)
  }
  return copy
}

/** For two results of `storableCopy`. The order of fields does not matter. */
export function valuesEqual(one: unknown, other: unknown): boolean {
  if (one === other) return true
  if (typeof one !== 'object' || typeof other !== 'object' || one === null || other === null) return false
  if (Array.isArray(one) || Array.isArray(other)) {
    if (!Array.isArray(one) || !Array.isArray(other) || one.length !== other.length) return false
    return one.every((part, at) => valuesEqual(part, other[at]))
  }
  const names = Object.keys(one)
  if (names.length !== Object.keys(other).length) return false
  if (names.length === 0) return (isDate(one) && one.getTime()) === (isDate(other) && other.getTime())
  return names.every(
    name => Object.hasOwn(other, name) && valuesEqual((one as Fields)[name], (other as Fields)[name]),
  )
}

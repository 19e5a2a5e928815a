/**
 * Copies and measures the values of disk tables. The copy has two purposes:
 *
 * 1. It equals what the file will return, so no command can tell whether a row was evicted (RM18).
 * 2. It shares no memory. A decoded string is a slice of up to 6 kB of its batch, and decoded bytes are a view of all
 *    of it, so a small row could otherwise retain many times its size (RM19).
 */
import { decode } from '@synod/runtime/protocol'
import { tryEncode } from './format.ts'

export interface Detached {
  value: unknown
  /** The estimated heap size, for V8 without pointer compression. */
  bytes: number
}

/** V8 copies shorter strings instead of slicing them. */
const minSliceLength = 13
/** A longer string is not a slice of a much larger one. */
const maxSliceLength = 6_000
const maxDepth = 100
/** Objects with more fields are usually hash tables. */
const maxFastFields = 16
const twoByteUnit = /[\u0100-\uffff]/
/** Returned for a value that the codec may change. */
const notPlain = Symbol('not plain')

export function detached(value: unknown): Detached {
  const result: Detached = { value: undefined, bytes: 0 }
  result.value = copyOf(value, result, maxDepth)
  if (result.value !== notPlain) return result
  const encoded = tryEncode(value)
  // [RP5] It is never written, and so never evicted.
  if (encoded === undefined) return { ...result, value }
  return {
    ...result,
    value: decode(Uint8Array.prototype.slice.call(encoded)),
    bytes: 400 + 4 * encoded.length,
  }
}

/** The estimate of `detached` for a JSON value, without the copy. */
export function heapSizeOf(value: unknown): number {
  if (typeof value === 'string') return stringBytes(value)
  if (typeof value === 'number') return (value | 0) === value ? 0 : 16
  if (typeof value === 'bigint') return 24 + (value.toString(16).length >> 1)
  if (typeof value !== 'object' || value === null) return 0
  let bytes = 0
  if (Array.isArray(value)) {
    for (const item of value) bytes += heapSizeOf(item)
    return bytes + arrayBytes(value.length)
  }
  let count = 0
  for (const name in value) {
    bytes += nameBytes(name) + heapSizeOf((value as Record<string, unknown>)[name])
    count++
  }
  return count === 0 && 'getTime' in value ? dateBytes : bytes + objectBytes(count)
}

/** V8 caches the calendar fields in each date. */
const dateBytes = 112

function stringBytes(text: string): number {
  return text.length < minSliceLength ? 32 : 56 + (twoByteUnit.test(text) ? 2 : 1) * text.length
}

function arrayBytes(length: number): number {
  return 48 + 8 * length
}

/** Not 0 for a probable ID, whose string and hidden class no other row shares. */
function nameBytes(name: string): number {
  return name.length > 15 || isDigit(name, name.length - 1) ? 80 + name.length : 0
}

function objectBytes(fields: number): number {
  return 48 + fields * (fields > maxFastFields ? 72 : 16)
}

/** V8 compares and reads a flat string faster than a slice. */
export function flatString(text: string): string {
  return text.length < minSliceLength ? text : [text.slice(0, 1), text.slice(1)].join('')
}

function copyOf(value: unknown, size: Detached, depth: number): unknown {
  switch (typeof value) {
    case 'string':
      return copyOfString(value, size)
    case 'number':
      // The codec writes -0 as 0.
      if ((value | 0) === value) return value | 0
      size.bytes += 16
      return value
    case 'boolean':
    case 'undefined':
      return value
    case 'object':
      if (value === null) return null
      if (depth === 0) return notPlain
      return Array.isArray(value) ? copyOfArray(value, size, depth - 1) : copyOfObject(value, size, depth - 1)
    default:
      return notPlain
  }
}

function copyOfString(text: string, size: Detached): string | typeof notPlain {
  if (!text.isWellFormed()) return notPlain
  size.bytes += stringBytes(text)
  return text.length > maxSliceLength ? text : flatString(text)
}

function copyOfArray(items: unknown[], size: Detached, depth: number): unknown {
  const copy = [...items]
  size.bytes += arrayBytes(copy.length)
  for (let at = 0; at < copy.length; at++) {
    const item = copyOf(copy[at], size, depth)
    if (item === notPlain) return notPlain
    copy[at] = item
  }
  return copy
}

function copyOfObject(fields: object, size: Detached, depth: number): unknown {
  if (Object.getPrototypeOf(fields) !== Object.prototype) return notPlain
  const copy = { ...fields } as Record<string, unknown>
  let count = 0
  let hasIndexes = false
  for (const name in copy) {
    if (name === '__proto__' || !name.isWellFormed()) return notPlain
    const field = copyOf(copy[name], size, depth)
    if (field === notPlain) return notPlain
    copy[name] = field
    size.bytes += nameBytes(name)
    // Integer names come first.
    if (count++ === 0) hasIndexes = isDigit(name, 0)
  }
  if (hasIndexes) makeSparse(copy)
  size.bytes += objectBytes(count)
  return copy
}

function isDigit(text: string, at: number): boolean {
  const unit = text.charCodeAt(at)
  return unit >= 0x30 && unit <= 0x39
}

/** V8 keeps integer names in an array, so `{ 900: 1 }` uses 11 kB. A huge index switches it to a hash table. */
function makeSparse(fields: Record<number, unknown>): void {
  const index = 2 ** 30 - 1
  if (index in fields) return
  fields[index] = 0
  delete fields[index]
}

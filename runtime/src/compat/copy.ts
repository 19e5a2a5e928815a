/**
 * Values that pass from one actor to another, or to a caller outside, are copies. So nobody holds a part of another's
 * state, and a message that works within one node also works between two.
 */
import type { Json } from '../actor.ts'
import { decode, encode, encodeKept, hasDoubtfulText } from '../codec.ts'
import { flawOf, flawText } from '../plain-data.ts'

/**
 * Copies a value. Throws a `TypeError` if the copy would differ, and names the place of the difference in `what` and
 * `name`.
 */
export function copy(value: unknown, what: string, name: string): unknown {
  return typeof value === 'number' || value === undefined ? value : decode(encoded(value, what, name))
}

/** The encoded copy. `known` are the bytes of an earlier value that passed this check. */
export function encoded(value: unknown, what: string, name: string, known?: Uint8Array): Uint8Array {
  const bytes = encodeKept(value)
  if (bytes !== undefined) {
    if (known !== undefined && Buffer.compare(known, bytes) === 0) return known
    if (!hasDoubtfulText(bytes)) return bytes
  }
  const flaw = flawOf(value, 'data')
  if (flaw !== undefined) throw new TypeError(flawText(what + name, flaw))
  return encode(value)
}

/** A printable approximation of the value, for `describe`. */
export function picture(value: unknown): Json {
  switch (typeof value) {
    case 'string':
    case 'boolean':
      return value
    case 'number':
      return Number.isFinite(value) ? value : String(value)
    case 'object':
      return value === null ? null : pictureOf(value)
    default:
      return String(value)
  }
}

function pictureOf(value: object): Json {
  if (Array.isArray(value) || value instanceof Set) return Array.from(value, picture)
  if (ArrayBuffer.isView(value)) return `${value.byteLength} bytes`
  if (value instanceof Date) return value.toISOString()
  const entries = value instanceof Map ? [...value] : Object.entries(value)
  return Object.fromEntries(entries.map(([key, item]) => [String(key), picture(item)]))
}

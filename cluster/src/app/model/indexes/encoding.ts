/**
 * The order-preserving encoding of index values (OQ2). An index entry is one string, its position: the encoded value
 * followed by the actor's key. Positions compare by UTF-16 code units, like the keys of the store. They are sent between
 * processes and are part of cursors, so the format must not change.
 *
 *   value    element* U+0000
 *   boolean  `b`, then 0 or 1
 *   number   `n`, then the 16 hex digits of the double: all bits inverted if it is negative, otherwise the sign bit
 *   string   `s`, the escaped characters, U+0001
 */
import type { IndexValue } from '../actors/definition.ts'

// The tuple type makes the compiler infer a type for each element.
/** The result of an index function: one value, or a compound value of up to 16 that is ordered element by element. */
export type IndexKey = IndexValue | readonly [IndexValue, ...IndexValue[]] | readonly IndexValue[]

const maxElements = 16
/** Of all strings in a value. */
const maxCharacters = 900

/** Sorts after the type tag of every element. */
export const afterElements = '~'

const double = Buffer.alloc(8)

export function encodeElements(value: IndexKey): string {
  switch (typeof value) {
    case 'boolean':
      return value ? 'b1' : 'b0'
    case 'number':
      // Adding 0 turns -0 into 0.
      double.writeDoubleBE(value + 0)
      double.writeBigInt64BE(double.readBigInt64BE() ^ (value < 0 ? -1n : -(1n << 63n)))
      return `n${double.toString('hex')}`
    case 'string':
      // biome-ignore lint/suspicious/noControlCharactersInRegex: they are the terminators.
      return `s${value.replace(/[\x00-\x02\ud7ff-\uffff]/g, escapeUnit)}\x01`
    default:
      return value.map(encodeElements).join('')
  }
}

/** Surrogates are escaped too, because an unpaired one would not survive UTF-8. */
function escapeUnit(unit: string): string {
  return (unit <= '\x02' ? '\x02' : '\ud7ff') + unit.charCodeAt(0).toString(16)
}

export function encode(value: IndexKey): string {
  return `${encodeElements(value)}\0`
}

export function keyAt(position: string): string {
  return position.slice(position.indexOf('\0') + 1)
}

export function sameValue(found: IndexKey | undefined, wanted: IndexKey): boolean {
  return found === wanted || (found !== undefined && encode(found) === encode(wanted))
}

/** Describes a value that has no encoding. Undefined if it has one. */
export function invalidValue(value: unknown): string | undefined {
  if (!Array.isArray(value)) return invalidElement(value)
  for (const [at, element] of value.entries()) {
    const invalid = invalidElement(element)
    if (invalid !== undefined) return `an array whose element ${at} is ${invalid}`
  }
  return undefined
}

function invalidElement(value: unknown): string | undefined {
  if (typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value)) return undefined
  if (value instanceof Date) return 'a Date (use getTime() or toISOString())'
  const isShown = typeof value === 'number' || value === null || value === undefined
  return isShown ? String(value) : `a value of type ${typeof value}`
}

/** Describes the limit that a value exceeds, if any. */
export function exceededLimit(value: IndexKey): string | undefined {
  const elements = typeof value === 'object' ? value : [value]
  if (elements.length > maxElements) return `${elements.length} elements, but the limit is ${maxElements}`
  let characters = 0
  for (const element of elements) if (typeof element === 'string') characters += element.length
  return characters > maxCharacters
    ? `${characters} characters, but the limit is ${maxCharacters}`
    : undefined
}

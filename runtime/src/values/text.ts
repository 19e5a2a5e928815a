/**
 * [VL8] The stored form of a small state: one string, which the store copies, measures and sends without a walk. `JSON.parse` would be
 * slower, because it looks up every name and every short string in V8's string table.
 *
 * The first character is the number of values. Each value starts with its kind and an integer `n`: any number of ASCII characters from
 * 64 on, with six bits of `n` each, and then one below 64, with the last three bits and the kind. `n` is the value of a natural number,
 * the index of a constant, the length of an array, or the length of the characters, digits or names that follow. A date precedes its time.
 */
import { isDate } from './tree.ts'

type Fields = Record<string, unknown>

const kinds = { string: 0, natural: 1, number: 2, constant: 3, date: 4, array: 5, object: 6 } as const
const constants = [null, false, true]
/** A decoded state then takes about 8 KiB of heap at most (CQ5), and has few levels. A larger one is faster to copy than to decode. */
export const textLimits = { values: 24, length: 4_096 } as const
/** Any other number than a natural one counts as this many further values, because its digits take that long to parse. */
const digitsWeight = 5
/** It excludes most IDs, because each new list of names costs as much as a hundred values. */
const isValidName = (name: string): boolean => /^(?!__proto__$)[A-Za-z_$]+\d?$/.test(name)
/** For each hash, the latest names and an object that has them. A `Map` would take longer to hash them than the values take to decode. */
const shapes = Array.from({ length: 256 }, () => ({ names: '', count: 0, template: {} as Fields }))
type Shape = (typeof shapes)[number]

/** The text of the current call, the position in it, and the number of values that may still follow, which is negative after a failure. */
let [text, at, left] = ['', 0, 0]

function fail(): undefined {
  left = -1
}

/** For the result of a capture. Undefined if the state exceeds the limits, or has a part that no kind expresses. */
export function toText(state: unknown): string | undefined {
  text = ''
  left = textLimits.values
  write(state)
  text =
    left < 0 || text.length >= textLimits.length ? '' : String.fromCharCode(textLimits.values - left) + text
  // The second test also makes the string flat.
  return text !== '' && text.isWellFormed() ? text : undefined
}

function write(value: unknown): void {
  if (--left < 0 || value === undefined || typeof value === 'bigint') fail()
  else if (typeof value === 'string') append(kinds.string, value.length, value)
  else if (Number.isSafeInteger(value) && (value as number) >= 0) append(kinds.natural, value as number)
  else if (typeof value === 'number') {
    left -= digitsWeight
    append(kinds.number, String(value).length, String(value))
  } else if (value === null || typeof value === 'boolean') append(kinds.constant, constants.indexOf(value))
  else if (Array.isArray(value)) {
    append(kinds.array, value.length)
    // A text has no place for the cursor of a page.
    if (value.length > left || 'next' in value) fail()
    else for (const item of value) write(item)
  } else if (isDate(value)) {
    append(kinds.date, 0)
    write(value.getTime())
  } else {
    const keys = Object.keys(value)
    const names = keys.length <= left ? keys.join() : fail()
    // A name with a comma would be read as two.
    if (names === undefined || shapeOf(names, 0, names.length)?.count !== keys.length) fail()
    else {
      append(kinds.object, names.length, names)
      for (const field of Object.values(value)) write(field)
    }
  }
}

function append(kind: number, n: number, part = ''): void {
  let head = String.fromCharCode(((n & 7) << 3) | kind)
  for (let rest = Math.floor(n / 8); rest > 0; rest = Math.floor(rest / 64))
    head = String.fromCharCode(64 | (rest & 63)) + head
  text += head + part
}

/** New objects, whose strings may be slices of `stored`. Undefined if it is malformed, because a raw write can store any string. */
export function fromText(stored: string): Fields | undefined {
  text = stored
  at = 1
  left = stored.charCodeAt(0)
  const state = left <= textLimits.values && stored.length <= textLimits.length ? read() : fail()
  const isWhole = left === 0 && at === stored.length
  return isWhole && state && Object.getPrototypeOf(state) === Object.prototype ? (state as Fields) : undefined
}

function read(): unknown {
  let n = 0
  let unit = 64
  for (; unit >> 6 === 1 && at < text.length; unit = text.charCodeAt(at++)) n = 64 * n + (unit & 63)
  n = 8 * n + (unit >> 3)
  if (--left < 0 || unit >= 64 || n > Number.MAX_SAFE_INTEGER) return fail()
  const kind = unit & 7
  if (kind === kinds.natural) return n
  if (kind === kinds.constant) return n < constants.length ? constants[n] : fail()
  if (kind === kinds.date) {
    const time = n === 0 && read()
    return Number.isInteger(time) && Math.abs(time as number) <= 864e13 ? new Date(time as number) : fail()
  }
  if (kind === kinds.array) {
    const items: unknown[] = []
    while (items.length < n && left >= 0) items.push(read())
    return items
  }
  if (n > text.length - at) return fail()
  const start = at
  at += n
  if (kind === kinds.string) return text.substring(start, at)
  if (kind === kinds.number) {
    const digits = text.substring(start, at)
    left -= digitsWeight
    return /^-?\d[\d.e+-]*$/.test(digits) && Number.isFinite(Number(digits)) ? Number(digits) : fail()
  }
  const fields = { ...((kind === kinds.object && shapeOf(text, start, n)?.template) || fail()) }
  // biome-ignore lint/suspicious/noPrototypeBuiltins: V8 removes this test, and stores a field faster in this loop than by its name.
  for (const name in fields) if (Object.prototype.hasOwnProperty.call(fields, name)) fields[name] = read()
  return fields
}

/** For the names in this part of a string. Undefined unless they are valid and distinct. The next call may change the result. */
function shapeOf(source: string, start: number, length: number): Shape | undefined {
  const hash = length && 31 * length + 7 * source.charCodeAt(start + (length >> 1)) + source.charCodeAt(start)
  const shape = shapes[hash & 255] as Shape
  // `startsWith` and the comparison of a slice are slower.
  if (shape.names.length === length && source.indexOf(shape.names, start) === start) return shape
  const keys = length === 0 ? [] : source.substring(start, start + length).split(',')
  if (keys.length > left || !keys.every(isValidName) || new Set(keys).size < keys.length) return undefined
  shape.template = { ...Object.fromEntries(keys.map(name => [name, null])) }
  // Unlike a slice, these names do not keep the text alive.
  shape.names = Object.keys(shape.template).join()
  shape.count = keys.length
  return shape
}

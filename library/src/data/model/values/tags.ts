/**
 * The stored form of values that JSON lacks. Each becomes a _tag_, such as `{ "$bigint": "7" }`. An application may use
 * such keys itself, and an untagged row stores them unchanged. So a reader never infers tags from keys: the row records
 * that it is tagged, and only then do the application's own keys of this form have an additional `$` (VL2).
 */
import { isDate, isTagKey, type Json, tag, usageError } from '@synod/runtime/protocol'
import { nextOf, restoreCursors, storedCursors } from './pages.ts'

export { tag }

type Fields = Record<string, unknown>

const isoDate =
  /^((?:[+-]\d\d)?\d{4}-\d\d-(\d\d))(?:[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d(?::?\d\d)?))?$/

/** Whether `untag` would change this JSON, or reject it. */
export function hasTagKeys(json: unknown): boolean {
  if (typeof json !== 'object' || json === null) return false
  return Object.entries(json).some(([name, part]) => isTagKey(name) || hasTagKeys(part))
}

/**
 * Whether JSON cannot express a storable value. Without `isForStore`, the question concerns a text from `JSON.stringify`, which
 * preserves any string, and has no place for the cursor of a page.
 */
export function needsTags(value: unknown, isForStore = true): boolean {
  if (typeof value === 'string') return isForStore && !value.isWellFormed()
  if (typeof value !== 'object' || value === null) return typeof value === 'bigint'
  if (Array.isArray(value))
    return (
      (isForStore && nextOf(value) !== undefined) ||
      value.some(part => part === undefined || needsTags(part, isForStore))
    )
  for (const name in value) if (needsTags((value as Fields)[name], isForStore)) return true
  return isDate(value)
}

/**
 * The inverse of `tag`. With a `subject`, a malformed tag throws a `TypeError`. Otherwise it stays an object, because a raw
 * write can store one, and a replica must be able to read any row.
 */
export function untag(json: unknown, subject?: string): unknown {
  if (typeof json !== 'object' || json === null) return json
  if (Array.isArray(json)) return untagItems(json, subject)
  // Spread syntax keeps the layout of the object.
  let copy: Fields | undefined
  for (const name in json) {
    if (name[0] === '$' || name === '__proto__') return dateIn(json as Fields) ?? untagSpecial(json, subject)
    // biome-ignore lint/suspicious/noPrototypeBuiltins: V8 removes this form of the test from a `for in` loop.
    if (!Object.prototype.hasOwnProperty.call(json, name)) continue
    const part = (json as Fields)[name]
    if (typeof part !== 'object' || part === null) continue
    copy ??= { ...json }
    copy[name] = untag(part, subject)
  }
  return copy ?? { ...json }
}

/** A closure in `untag` itself would make each of its calls allocate a context. */
function untagItems(items: readonly unknown[], subject: string | undefined): unknown[] {
  return items.map(item => untag(item, subject))
}

/** The most common tag needs none of the arrays of `untagSpecial`. */
function dateIn(json: Fields): Date | null {
  for (const name in json) if (name !== '$date') return null
  return typeof json.$date === 'string' ? parseDate(json.$date) : null
}

/** For an object that may be a tag, or have escaped keys. */
function untagSpecial(json: object, subject: string | undefined): unknown {
  const fields = Object.entries(json)
  for (const field of fields) {
    const [name, part] = field
    field[1] = untag(part, subject)
    if (!isTagKey(name)) continue
    if (name.startsWith('$$')) {
      field[0] = name.slice(1)
      continue
    }
    const value = fields.length === 1 ? parseTag(name, part) : null
    if (value !== null) return value
    if (subject !== undefined)
      throw usageError(`${subject}: ${JSON.stringify(json).slice(0, 80)} is not a valid tag; ${tagExamples}`)
  }
  return Object.fromEntries(fields)
}

const tagExamples = 'write {"$date":"2027-01-31T12:00:00Z"} or {"$bigint":"7"}'

/** Null if it is malformed. */
function parseTag(name: string, content: unknown): unknown {
  if (name === '$undefined') return content === true ? undefined : null
  if (typeof content !== 'string') return null
  if (name === '$date') return parseDate(content)
  if (name === '$bigint') return parseBigint(content)
  try {
    return content.startsWith('"') ? JSON.parse(content) : null
  } catch {
    // The caller reports the whole tag.
    return null
  }
}

/** Accepts ISO 8601: a day, which is in UTC, or a time with its offset. Returns null for any other text. */
export function parseDate(text: string): Date | null {
  const storedMs = storedTime(text)
  if (storedMs !== undefined) return new Date(storedMs)
  const [, day = '', dayOfMonth] = isoDate.exec(text) ?? []
  // `Date` turns February 30 into a day in March.
  if (new Date(day).getUTCDate() !== Number(dayOfMonth)) return null
  const date = new Date(text.replace(' ', 'T').replace(/T.*[+-]\d\d$/, '$&:00'))
  return Number.isNaN(date.getTime()) ? null : date
}

/** The form of `toISOString`, from the year 1000 on. A row can have thousands of dates, and `Date.parse` is several times slower. */
const storedDate =
  /^[1-9]\d{3}-(?:0[1-9]|1[0-2])-(?:0[1-9]|[1-3]\d)T(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d\.\d{3}Z$/

function storedTime(text: string): number | undefined {
  if (!storedDate.test(text)) return undefined
  const year = 100 * twoDigits(text, 0) + twoDigits(text, 2)
  const month = twoDigits(text, 5) - 1
  const days = daysBefore(year, month) + twoDigits(text, 8) - 1
  if (days >= daysBefore(year, month + 1)) return undefined
  const seconds = 60 * (60 * twoDigits(text, 11) + twoDigits(text, 14)) + twoDigits(text, 17)
  return 1_000 * (86_400 * days + seconds) + 10 * twoDigits(text, 20) + text.charCodeAt(22) - 48
}

/** From 1970 to the start of a month, where January is 0. `Date.UTC` would cost a call into the runtime. */
function daysBefore(year: number, month: number): number {
  // In years that start in March, the leap day comes last, and every five months have 153 days.
  const years = month < 2 ? year - 1 : year
  const months = month < 2 ? month + 10 : month - 2
  const leapDays = (years >> 2) - ((years / 100) | 0) + ((years / 400) | 0)
  return 365 * years + leapDays + (((153 * months + 2) / 5) | 0) - 719_468
}

function twoDigits(text: string, at: number): number {
  return 10 * (text.charCodeAt(at) - 48) + text.charCodeAt(at + 1) - 48
}

export function parseBigint(text: string): bigint | null {
  return /^-?\d+$/.test(text) ? BigInt(text) : null
}

/** For display. JSON stays as it is. */
export function asJson(value: unknown): Json {
  return needsTags(value) ? tag(value) : (value as Json)
}

/** Returns one of the library's own objects as JSON, with the field `isTagged` if it has tags. */
export function encodeRecord(record: object): Json {
  return needsTags(record) ? tag({ ...record, ...storedCursors(record), isTagged: true }) : (record as Json)
}

export function decodeRecord<Decoded>(stored: unknown): Decoded {
  if ((stored as Fields | null | undefined)?.isTagged !== true) return stored as Decoded
  const { isTagged: _, pageCursors, ...record } = stored as Fields
  return restoreCursors(untag(record) as Decoded, pageCursors)
}

/** Lets a large record wait outside the heap. */
export function toBuffer(record: object): Buffer {
  return Buffer.from(JSON.stringify(encodeRecord(record)))
}

export function fromBuffer<Decoded>(buffer: Buffer): Decoded {
  return decodeRecord(JSON.parse(buffer.toString()))
}

/** An estimate for the path and the field names of a `PageCursor`. */
const cursorEntryBytes = 100

/** The store's `sizeOf` for the tagged form of a value, without building that form. */
export function storedSizeOf(value: unknown): number {
  if (typeof value === 'string') return value.isWellFormed() ? value.length + 2 : sizeOfTag(value)
  if (typeof value === 'bigint') return sizeOfTag(value)
  if (typeof value !== 'object' || value === null) return 8
  let size = 2
  if (Array.isArray(value)) {
    for (const part of value) size += 1 + (part === undefined ? sizeOfTag(part) : storedSizeOf(part))
    const next = nextOf(value)
    return next === undefined ? size : size + next.length + cursorEntryBytes
  }
  for (const name of Object.keys(value))
    size += name.length + (name[0] === '$' && isTagKey(name) ? 5 : 4) + storedSizeOf((value as Fields)[name])
  return size === 2 && isDate(value) ? sizeOfTag(value) : size
}

/** The key of a tag is not escaped. */
function sizeOfTag(value: unknown): number {
  return storedSizeOf(tag(value)) - 1
}

/** Converts the values of an application to those of SQLite, and derives the types of columns. */

import { isFields } from '@synod/library/data/model/actors/row.ts'
import { needsTags } from '@synod/library/data/model/values/tags.ts'
import { isDate } from '@synod/runtime/protocol'

export type SqlValue = string | number | bigint | Uint8Array | null
export type Fields = Readonly<Record<string, unknown>>

/** A `bigint` would lose digits as a real. An `oversized` one does not fit in 64 bits, and is stored as text. */
export type Kind = 'integer' | 'bigint' | 'real' | 'text' | 'json' | 'oversized'

/** Adds the kind of the value to `kinds`. */
export function toSql(value: unknown, kinds: Set<Kind>): SqlValue {
  if (value === undefined || value === null) return null
  const kind = kindOf(value)
  kinds.add(kind)
  // better-sqlite3 binds every number as a real.
  if (kind === 'integer') return BigInt(value as number | boolean)
  if (kind === 'oversized') return String(value)
  if (kind === 'json') return toJson(value)
  // As text in UTC, a date sorts by time, and SQLite's date functions accept it.
  return isDate(value) ? dateText(value) : (value as SqlValue)
}

function kindOf(value: unknown): Kind {
  if (typeof value === 'string' || isDate(value)) return 'text'
  if (typeof value === 'boolean' || Number.isSafeInteger(value)) return 'integer'
  if (typeof value === 'bigint') return BigInt.asIntN(64, value) === value ? 'bigint' : 'oversized'
  return typeof value === 'number' ? 'real' : 'json'
}

export function dateText(date: Date): string {
  return date.toISOString().replace('T', ' ')
}

/** Without tags, so that `->>` returns nested dates and bigints in the form that they have in a column. */
function toJson(value: unknown): string {
  if (!needsTags(value, false)) return JSON.stringify(value ?? null)
  if (typeof value === 'bigint') return kindOf(value) === 'bigint' ? String(value) : `"${value}"`
  if (isDate(value)) return `"${dateText(value)}"`
  if (Array.isArray(value)) return `[${value.map(toJson).join()}]`
  const fields = Object.entries(value as Fields).map(
    ([name, part]) => `${JSON.stringify(name)}:${toJson(part)}`,
  )
  return `{${fields.join()}}`
}

/** Anything but an object becomes the field `value`. */
export function fieldsOf(value: unknown): Fields {
  return isFields(value) && !isDate(value) ? value : { value }
}

const kindsByType: Readonly<Record<string, readonly Kind[]>> = {
  INTEGER: ['integer', 'bigint'],
  REAL: ['integer', 'real'],
  TEXT: ['text', 'json'],
}

/** Empty if a type would make SQLite convert some of the values. */
export function columnType(kinds: ReadonlySet<Kind>): string {
  const found = Object.entries(kindsByType).find(([, fitting]) =>
    [...kinds].every(one => fitting.includes(one)),
  )
  return kinds.size === 0 ? '' : (found?.[0] ?? '')
}

/** [FI1 to FI3] Reads the values of a field index from a state or a stored row. It runs no code of the application. */

import { createHash } from 'node:crypto'
import { isDate } from '@synod/runtime/protocol'
import { headIn } from '../../collections/model/format.ts'
import type { Row } from '../actors/row.ts'
import { isTaggedRow, storedFields } from '../actors/row-encoding.ts'
import { untag } from '../values/tags.ts'
import { hashSuffix } from './encoding.ts'

/** The names that lead to a field, such as `['address', 'city']`. */
export type FieldPath = readonly [string, ...string[]]

/** Stands for a default that differs between evaluations of the initial state, such as `new Date()`. */
export const varyingDefault: unique symbol = Symbol('varying default')

/** The length of a SHA-256 hash in hex. Shorter strings are indexed as they are, so they cannot equal a hash. */
const hashLength = 64

export function hashIfLong<Value>(value: Value): Value | string {
  if (typeof value !== 'string' || value.length < hashLength) return value
  return createHash('sha256').update(value, 'utf16le').digest('hex')
}

export function pathOf(field: string): FieldPath {
  return field.split('.') as unknown as FieldPath
}

/** Null if the field or one of its parents is absent. Throws if a parent is no object. */
export function valueAt(value: unknown, path: FieldPath, depth = 0): unknown {
  if (value === undefined || value === null) return null
  const name = path[depth]
  if (name === undefined) return value
  if (name === hashSuffix && depth > 0) return hashIfLong(value)
  if (typeof value !== 'object' || Array.isArray(value) || isDate(value))
    throw new TypeError(`${path.slice(0, depth).join('.')} is not an object, so it has no field ${name}`)
  return valueAt(Object.hasOwn(value, name) ? Reflect.get(value, name) : null, path, depth + 1)
}

export function lacksField(row: Row, path: FieldPath): boolean {
  return !Object.hasOwn(storedFields(row), path[0])
}

/** Only the indexed field is decoded. `fallback` is the value of the path in the initial state. */
export function storedValueAt(row: Row, path: FieldPath, fallback: unknown): unknown {
  const name = path[0]
  const fields = storedFields(row)
  if (Object.hasOwn(fields, name))
    return valueAt(isTaggedRow(row) ? untag(fields[name]) : fields[name], path, 1)
  if (headIn(row.collections, name) !== undefined) throw new TypeError(`${name} is stored as a collection`)
  if (fallback !== varyingDefault) return fallback
  throw new TypeError(
    `it lacks the field ${name}, whose default varies: store a value with a migration step, or with synod app migrate`,
  )
}

/** The compound values of a multi-entry index: one for each element of the field that is an array. */
export function expand(fields: readonly string[], values: readonly unknown[]): unknown[][] {
  const at = values.findIndex(Array.isArray)
  if (at >= 0) return Array.from(values[at] as unknown[], element => values.with(at, element ?? null))
  // An optional array has no entries.
  if (values.includes(null)) return []
  throw new TypeError(`each needs an array in one of the fields ${fields.join(', ')}`)
}

/** Writes a value of an application as JSON with tags. The library has the rules, and the reader (library/src/data/model/values/tags.ts). */
import { types } from 'node:util'
import type { Json } from '../actor.ts'

const tagKey = /^\$+(date|bigint|undefined|utf16)$/
/** [VL2] The `form` of a row with tags. It is the highest possible state version. */
export const guardVersion: number = Number.MAX_SAFE_INTEGER

/** The first test spares other objects a call into C++. `instanceof` would miss the dates of another realm, or of a mocked clock. */
export function isDate(value: unknown): value is Date {
  if (typeof value !== 'object' || value === null) return false
  return (value as Partial<Date>).getTime !== undefined && types.isDate(value)
}

export function isTagKey(name: string): boolean {
  return tagKey.test(name)
}

export function tag(value: unknown): Json {
  if (value === undefined) return { $undefined: true }
  if (typeof value === 'bigint') return { $bigint: String(value) }
  // `JSON.stringify` escapes unpaired surrogates, which UTF-8 would replace.
  if (typeof value === 'string' && !value.isWellFormed()) return { $utf16: JSON.stringify(value) }
  if (typeof value !== 'object' || value === null) return value as Json
  if (Array.isArray(value)) return value.map(tag)
  if (isDate(value)) return { $date: value.toISOString() }
  const fields: Record<string, Json> = {}
  for (const name of Object.keys(value)) {
    const part = (value as Record<string, unknown>)[name]
    if (part !== undefined) fields[name[0] === '$' && tagKey.test(name) ? `$${name}` : name] = tag(part)
  }
  return fields
}

/** The values that each type of Better Auth's fields has in a stored row. */
import type { DBFieldAttribute } from 'better-auth/db'
import type { Issue, Schema } from '../data/model/actors/schema.ts'
import { describeKind, kindOf } from '../data/model/actors/state-types.ts'

const kindsByType: Readonly<Record<string, readonly string[]>> = {
  number: ['number', 'bigint'],
  boolean: ['boolean'],
  date: ['Date'],
  // Better Auth encodes only objects and arrays as text.
  json: ['string', 'number', 'boolean'],
}

/** Undefined if the field can store any value. */
function kindsOf({ type, references, transform }: DBFieldAttribute): readonly string[] | undefined {
  // Better Auth reads an ID as text, whether or not it is serial.
  if (transform?.input !== undefined || references?.field === 'id') return undefined
  return kindsByType[String(type)] ?? ['string']
}

function fits(field: DBFieldAttribute, value: unknown): boolean {
  const kinds = kindsOf(field)
  if (kinds === undefined || value === undefined || value === null) return true
  if (!kinds.includes(kindOf(value))) return false
  const { type } = field
  if (typeof value !== 'string' || !(type === 'json' || type === 'string[]' || type === 'number[]'))
    return true
  const parsed = parseJson(value)
  if (type === 'json') return parsed !== undefined
  return Array.isArray(parsed) && parsed.every(one => one === null || `${typeof one}[]` === type)
}

/** Undefined if the text is not JSON. */
function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

/** [SC5] By column. An issue quotes no value, because that may be a credential. */
export function schemaOf(columns: readonly (readonly [string, DBFieldAttribute])[]): Schema {
  function validate(value: unknown) {
    const row = value as Readonly<Record<string, unknown>>
    const issues = columns
      .filter(([column, field]) => !fits(field, row[column]))
      .map(
        ([column, { type }]): Issue => ({
          path: [column],
          message: `${describeKind(kindOf(row[column]))} does not fit the field's type, ${Array.isArray(type) ? 'string' : type}`,
        }),
      )
    return issues.length === 0 ? { value } : { issues }
  }
  // It shows the indexes their types, and makes a definition with another type a new one.
  const properties = columns.map(([column, field]) => [column, { type: kindsOf(field), title: field.type }])
  const jsonSchema = { input: () => ({ properties: Object.fromEntries(properties) }) }
  const standard = { validate, jsonSchema }
  return { '~standard': standard }
}

const booleans = new Map([
  ['true', true],
  ['1', true],
  ['false', false],
  ['0', false],
])

/**
 * Better Auth leaves these conversions to the database. A provider may send `"true"` or a numeric name, a form sends numbers as
 * text, and the filters of the admin plugin have dates as text. Any other value is returned as it is.
 */
export function converted(field: DBFieldAttribute, value: unknown): unknown {
  const { type } = field
  if (typeof value !== 'string' && typeof value !== 'number') return value
  if (type === 'date') return new Date(value)
  if (fits(field, value)) return value
  if (type === 'boolean') return booleans.get(String(value)) ?? value
  if (type === 'number') return String(Number(value)) === value && Number.isFinite(+value) ? +value : value
  return type === 'string' ? String(value) : value
}

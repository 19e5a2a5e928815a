/** [VD7] Counters and collections become numbers when a copy of the state leaves its method. */
import { isPlainJson } from '@synod/runtime/protocol'
import { checked, Invalid, type Schema } from './schema.ts'

/**
 * A string key, because clones drop symbols and prototypes. Its value is undefined, so that an application's JSON with the
 * same key is not mistaken for a field.
 */
const tag = 'synod.field'
/** Deeper than any value that can be stored. */
const maxDepth = 500

/** Gives a counter or collection of a running method the own properties by which its clones are recognized. */
export function markField(field: object, property: keyof typeof accessors): void {
  ;(field as Record<string, unknown>)[tag] = undefined
  Object.defineProperty(field, property, accessors[property])
}

const accessors = {
  value: inherited('value'),
  estimate: inherited('estimate'),
  length: inherited('length'),
} as const

function inherited(property: string): PropertyDescriptor {
  return {
    enumerable: true,
    get(this: object): unknown {
      return Reflect.get(Object.getPrototypeOf(this), property, this)
    },
  }
}

/** Whether this is a counter or collection of a running method, or a clone of one. */
export function isField(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && tag in value && value[tag] === undefined
}

export function numberOf(field: Readonly<Record<string, unknown>>): unknown {
  return 'value' in field ? field.estimate : field.length
}

/** Replaces the counters and collections in a value that is to be stored. Returns `value` itself if it has none. */
export function withNumbers<Value>(value: Value, schema?: Schema): Value {
  const converted = replaceFields(value, numberOf, [])
  if (converted === value || schema === undefined || accepts(schema, converted)) return converted as Value
  // A strict schema of a copy may omit the counters.
  const omitted = replaceFields(value, field => ('value' in field ? undefined : numberOf(field)), [])
  return (accepts(schema, omitted) ? omitted : converted) as Value
}

function accepts(schema: Schema, value: unknown): boolean {
  try {
    checked(schema, isPlainJson(value) ? structuredClone(value) : value, 'a copy of the state')
    return true
  } catch (error) {
    if (error instanceof Invalid) return false
    throw error
  }
}

/** Leaves cycles and class instances as they are, for the caller's JSON check to report. */
function replaceFields(value: unknown, replace: typeof numberOf, ancestors: object[]): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (isField(value)) return replace(value)
  if (ancestors.length > maxDepth || ancestors.includes(value) || !isContainer(value)) return value
  let copy: object | undefined
  ancestors.push(value)
  for (const name of Array.isArray(value) ? value.keys() : Object.keys(value)) {
    const part: unknown = Reflect.get(value, name)
    const replaced = replaceFields(part, replace, ancestors)
    if (Object.is(replaced, part)) continue
    copy ??= Array.isArray(value) ? [...value] : { ...value }
    if (replaced === undefined) Reflect.deleteProperty(copy, name)
    else Reflect.set(copy, name, replaced)
  }
  ancestors.pop()
  return copy ?? value
}

function isContainer(value: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(value)
  return Array.isArray(value) || prototype === null || Object.getPrototypeOf(prototype) === null
}

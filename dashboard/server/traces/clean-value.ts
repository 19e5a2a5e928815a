/** Takes values out of OTLP messages that strangers sent. What does not fit the limits is cut or left out. */
import { limits } from './limits.ts'
import type { AnyValue, Attributed, KeyValue } from './otlp/otlp.ts'

type Fields = Readonly<Record<string, unknown>>

const int64Min = -(2n ** 63n)
const int64Max = 2n ** 63n - 1n

/** The fields of an object; none of anything else. */
export function fieldsOf(value: unknown): Fields {
  return typeof value === 'object' && value !== null ? (value as Fields) : {}
}

export function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : []
}

export function textOf(value: unknown, maxLength: number): string {
  return typeof value === 'string' ? value.slice(0, maxLength) : ''
}

/** An id of so many bytes, from hexadecimal (JSON) or from bytes (protobuf). Undefined if it is malformed or zero. */
export function idOf(value: unknown, bytes: number): string | undefined {
  const hex = value instanceof Uint8Array ? Buffer.from(value).toString('hex') : value
  if (typeof hex !== 'string' || hex.length !== 2 * bytes || !/^[0-9a-f]+$/i.test(hex)) return undefined
  return /^0+$/.test(hex) ? undefined : hex.toLowerCase()
}

/** A 64-bit number as decimal text. Senders write it as a string or as a number. */
export function int64Of(value: unknown): string | undefined {
  if (typeof value === 'string' && /^[1-9]\d{0,17}$/.test(value)) return value
  if (typeof value === 'number' && Number.isInteger(value)) return inRange(BigInt(value))
  if (typeof value === 'string' && /^-?\d{1,20}$/.test(value)) return inRange(BigInt(value))
  return undefined
}

function inRange(value: bigint): string | undefined {
  return value >= int64Min && value <= int64Max ? String(value) : undefined
}

export function countOf(value: unknown): number {
  return typeof value === 'number' && Number.isInteger(value) && value > 0 && value < 2 ** 32 ? value : 0
}

/** Attributes within the limits, and the number of those that were left out here or by the sender. */
export function attributesOf(owner: Fields): Attributed {
  const given = listOf(owner.attributes)
  const attributes = keyValuesOf(given.slice(0, limits.attributes), 0)
  const dropped = countOf(owner.droppedAttributesCount) + given.length - attributes.length
  return {
    ...(attributes.length > 0 && { attributes }),
    ...(dropped > 0 && { droppedAttributesCount: dropped }),
  }
}

function keyValuesOf(given: readonly unknown[], depth: number): KeyValue[] {
  return given.flatMap(each => {
    const { key, value } = fieldsOf(each)
    const cleaned = anyValueOf(value, depth)
    return typeof key === 'string' && key !== '' && cleaned !== undefined
      ? [{ key: key.slice(0, limits.name), value: cleaned }]
      : []
  })
}

function anyValueOf(given: unknown, depth: number): AnyValue | undefined {
  if (depth > limits.depth) return undefined
  const value = fieldsOf(given)
  if (typeof value.stringValue === 'string') return { stringValue: textOf(value.stringValue, limits.text) }
  if (typeof value.boolValue === 'boolean') return { boolValue: value.boolValue }
  if (value.intValue !== undefined) return numbered(int64Of(value.intValue))
  if (value.doubleValue !== undefined) return doubleOf(value.doubleValue)
  if (value.bytesValue !== undefined) return bytesOf(value.bytesValue)
  if (value.arrayValue !== undefined) {
    const values = listOf(fieldsOf(value.arrayValue).values).slice(0, limits.elements)
    return { arrayValue: { values: values.map(each => anyValueOf(each, depth + 1) ?? {}) } }
  }
  if (value.kvlistValue !== undefined) {
    const values = listOf(fieldsOf(value.kvlistValue).values).slice(0, limits.elements)
    return { kvlistValue: { values: keyValuesOf(values, depth + 1) } }
  }
  return {}
}

function numbered(intValue: string | undefined): AnyValue | undefined {
  return intValue === undefined ? undefined : { intValue }
}

function doubleOf(given: unknown): AnyValue | undefined {
  const number = typeof given === 'string' ? Number(given) : given
  if (typeof number !== 'number') return undefined
  return { doubleValue: Number.isFinite(number) ? number : String(number) }
}

/** The last bytes are cut at a whole group of four characters. */
function bytesOf(given: unknown): AnyValue | undefined {
  if (given instanceof Uint8Array) {
    return { bytesValue: Buffer.from(given.subarray(0, (limits.text / 4) * 3)).toString('base64') }
  }
  return typeof given === 'string' && /^[\w+/-]*=*$/.test(given)
    ? { bytesValue: given.slice(0, limits.text) }
    : undefined
}

/**
 * Treats states as values: copies them before an event may change them, and writes them in one canonical text, so
 * that equal states have equal texts. Frozen objects are messages, rows or parts of them. They never change, so they
 * are shared, and written out once.
 */
import { getOrCreate } from '../../lookup.ts'
import { MemoryStateFiles } from '../../state-files/memory-files.ts'

/** A copy of an actor's state, whose handles refer to `files`. */
export function copyWithFiles<State>(state: State, files: MemoryStateFiles | undefined): State {
  return copyOf(state, new Map([[MemoryStateFiles, files]]))
}

/** A deep copy. An object that occurs in two places is also a single object in the copy. */
export function copyOf<Value>(value: Value, copies: Map<object, unknown> = new Map()): Value {
  return copied(value, copies) as Value
}

function copied(value: unknown, copies: Map<object, unknown>): unknown {
  if (typeof value === 'function' && !Object.isFrozen(value)) throw unsearchable(value)
  if (typeof value !== 'object' || value === null) return value
  if (Object.isFrozen(value) || ArrayBuffer.isView(value)) return value
  const known = copies.get(value)
  if (known !== undefined) return known
  if (Array.isArray(value)) {
    const list: unknown[] = []
    copies.set(value, list)
    for (const item of value) list.push(copied(item, copies))
    return list
  }
  if (value instanceof Map) {
    const map = new Map<unknown, unknown>()
    copies.set(value, map)
    for (const [key, item] of value) map.set(copied(key, copies), copied(item, copies))
    return map
  }
  if (value instanceof Set) {
    const set = new Set<unknown>()
    copies.set(value, set)
    for (const item of value) set.add(copied(item, copies))
    return set
  }
  // Files belong to the disk, which is copied and hashed separately.
  if (value instanceof MemoryStateFiles) return copies.get(MemoryStateFiles) ?? value
  // Views over plain state, such as a reader of a store, keep their methods.
  const object: Record<string, unknown> = Object.create(Object.getPrototypeOf(value))
  copies.set(value, object)
  for (const [key, item] of Object.entries(value)) object[key] = copied(item, copies)
  return object
}

const texts = new WeakMap<object, string>()

/**
 * Equal values have equal texts. The order in maps, sets and objects does not count, and an undefined field counts as
 * absent. A repeated object is written as its number, because sharing an object is part of the state.
 */
export function textOf(value: unknown, met: Map<object, number> = new Map()): string {
  switch (typeof value) {
    case 'string':
      return JSON.stringify(value)
    case 'bigint':
      return `${value}n`
    case 'object':
      return value === null ? 'null' : textOfObject(value, met)
    case 'number':
    case 'boolean':
    case 'undefined':
      return String(value)
    default:
      if (typeof value === 'function' && Object.isFrozen(value)) return `${value.name}()`
      throw unsearchable(value)
  }
}

function textOfObject(value: object, met: Map<object, number>): string {
  const isBytes = value instanceof Uint8Array
  if (isBytes || Object.isFrozen(value)) {
    return getOrCreate(texts, value, () =>
      isBytes ? `<${Buffer.from(value).toString('latin1')}>` : spelled(value, new Map()),
    )
  }
  const number = met.get(value)
  if (number !== undefined) return `#${number}`
  met.set(value, met.size)
  return spelled(value, met)
}

function spelled(value: object, met: Map<object, number>): string {
  if (Array.isArray(value)) return `[${value.map(item => textOf(item, met)).join()}]`
  if (value instanceof MemoryStateFiles) return 'files'
  if (value instanceof Map) return `{${pairs(keyed(value), met)}}`
  if (value instanceof Set)
    return `(${[...value]
      .map(item => textOf(item))
      .sort()
      .join()})`
  return `{${pairs(Object.entries(value), met)}}`
}

function keyed(map: ReadonlyMap<unknown, unknown>): (readonly [string, unknown])[] {
  return [...map].map(([key, item]) => [textOf(key), item] as const)
}

function pairs(entries: readonly (readonly [string, unknown])[], met: Map<object, number>): string {
  return [...entries]
    .filter(([, item]) => item !== undefined)
    .sort(([left], [right]) => (left < right ? -1 : left > right ? 1 : 0))
    .map(([key, item]) => `${key}:${textOf(item, met)}`)
    .join()
}

/** Hashes have 52 bits, so that the sum of two is exact. */
const hashes = 2 ** 52

/**
 * Hashes a text in two lanes of 32 bits that are multiplied and mixed separately. Among n states, the chance that two
 * different ones share a hash is about n² / 2⁵³: 1 in 9,000 for a million. Then one of them is not looked at.
 */
export function hashOf(text: string): number {
  let low = 0x9e3779b9
  let high = 0x85ebca6b
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at)
    low = Math.imul(low ^ unit, 0x01000193)
    high = Math.imul(high ^ unit, 0x5bd1e995)
    high ^= high >>> 15
  }
  low = mixed(low ^ (high >>> 16))
  high = mixed(high ^ low)
  return (high & 0xfffff) * 2 ** 32 + (low >>> 0)
}

/** Combines two hashes, in any order. */
export function joined(left: number, right: number): number {
  const sum = left + right
  return sum < hashes ? sum : sum - hashes
}

const known = new WeakMap<object, number>()

/** The hash of a frozen object, computed once. */
export function hashOfFrozen(value: object): number {
  return getOrCreate(known, value, () => hashOf(textOf(value)))
}

function mixed(word: number): number {
  let bits = Math.imul(word ^ (word >>> 16), 0x21f0aaad)
  bits = Math.imul(bits ^ (bits >>> 15), 0x735a2d97)
  return bits ^ (bits >>> 15)
}

function unsearchable(value: unknown): TypeError {
  const error = new TypeError(`a state that holds a ${typeof value} cannot be searched`)
  return Object.assign(error, { code: 'unsearchableState' })
}

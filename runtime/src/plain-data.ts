/**
 * Decides which values can be kept and sent, and explains each refusal: which field, why, and what to do. The
 * encoding itself reports nothing: a `Map` comes back as an object, a function as undefined, half of a surrogate pair
 * as another character.
 *
 * Depth is bounded because reading and writing nested data recurses once per level, on every node that the value
 * reaches. A value that fits one node's stack and not another's would end a node in the middle of a commit.
 */
import type { Json } from './actor.ts'

/** How deep JSON values may be nested, and the data that actors keep and exchange. */
export const deepest = 64
const deepestData = 500

/**
 * A fast check for plain JSON, by far the most common case: one pass, no allocation. `flawOf` judges everything else.
 */
export function isPlainJson(value: unknown, levels: number = deepest): boolean {
  switch (typeof value) {
    case 'string':
      return value.isWellFormed()
    case 'number':
      return Number.isFinite(value)
    case 'boolean':
      return true
    case 'object':
      return value === null || (levels > 0 && isPlainWithin(value, levels - 1))
    default:
      return false
  }
}

function isPlainWithin(value: object, levels: number): boolean {
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length; at++) if (!isPlainJson(value[at], levels)) return false
    return true
  }
  if (Object.getPrototypeOf(value) !== Object.prototype) return false
  const fields = value as Fields
  for (const key in fields) {
    if (key === '__proto__' || !key.isWellFormed() || !isPlainJson(fields[key], levels)) return false
  }
  return true
}

type Fields = Readonly<Record<string, unknown>>

/**
 * `json`: values that JSON can express. `data`: all values that the encoding returns unchanged, so also dates, sets,
 * bytes, bigints, `undefined`, NaN and infinities.
 */
export type DataKind = 'json' | 'data'

export interface Flaw {
  /** The path from the value to the flawed part. */
  readonly path: (string | number)[]
  /** The flaw and the remedy: `is a Date: use …`. */
  readonly why: string
}

/**
 * Finds the reason why a value cannot be kept, or undefined. For `json`, keep the value that `withoutUndefined`
 * returns. `levels`: the nesting limit.
 */
export function flawOf(
  value: unknown,
  kind: DataKind,
  levels: number = kind === 'json' ? deepest : deepestData,
): Flaw | undefined {
  const flaw = flawIn(value, kind, levels)
  return flaw === tooDeep ? depthOf(value, levels) : flaw
}

/** `value.items[3].when is a Date: use …` */
export function flawText(place: string, { path, why }: Flaw): string {
  return `${placeAt(path, place)} ${why}`
}

export function placeAt(path: readonly (string | number | symbol)[], place = ''): string {
  return path.reduce<string>((at, step) => {
    if (typeof step === 'number') return `${at}[${step}]`
    const name = String(step)
    if (!/^[\w$-]{1,80}$/.test(name)) return `${at}[${JSON.stringify(name.slice(0, 80))}]`
    return at === '' ? name : `${at}.${name}`
  }, place)
}

const tooDeep: Flaw = { path: [], why: '' }
const halfAPair = 'holds half of a surrogate pair: cut texts between whole characters'

function flawIn(value: unknown, kind: DataKind, levels: number): Flaw | undefined {
  if (typeof value === 'object' && value !== null)
    return levels === 0 ? tooDeep : flawWithin(value, kind, levels - 1)
  const why = whyNot(value, kind)
  return why === undefined ? undefined : { path: [], why }
}

function whyNot(value: unknown, kind: DataKind): string | undefined {
  switch (typeof value) {
    case 'string':
      return value.isWellFormed() ? undefined : halfAPair
    case 'function':
      return 'is a function: only data can be kept'
    case 'symbol':
      return 'is a symbol: use a string'
    default:
      return kind === 'json' ? whyNotJson(value) : undefined
  }
}

function whyNotJson(value: unknown): string | undefined {
  if (value === undefined) return 'is undefined: use null, or leave it out'
  if (typeof value === 'bigint') return 'is a bigint: use a string, or a number within 2^53'
  if (Number.isNaN(value)) return 'is NaN, which is not a number: use null'
  return typeof value === 'number' && !Number.isFinite(value)
    ? 'holds a number that is too large: send it as a string'
    : undefined
}

function flawWithin(value: object, kind: DataKind, levels: number): Flaw | undefined {
  if (Array.isArray(value)) return flawInList(value, kind, levels)
  if (!isPlainObject(value)) {
    if (kind === 'data' && value instanceof Set) return flawInList([...value], kind, levels)
    return kind === 'data' && isDateOrBytes(value) ? undefined : { path: [], why: whyNotPlain(value, kind) }
  }
  for (const [name, part] of Object.entries(value)) {
    if (name === '__proto__') return { path: [], why: 'holds the name __proto__: use another one' }
    if (!name.isWellFormed()) return { path: [], why: halfAPair }
    if (part === undefined) continue
    const flaw = flawIn(part, kind, levels)
    if (flaw !== undefined) return within(name, flaw)
  }
  return undefined
}

/** By index, as above: `every` would skip missing elements. */
function flawInList(list: readonly unknown[], kind: DataKind, levels: number): Flaw | undefined {
  for (let at = 0; at < list.length; at++) {
    const flaw = flawIn(list[at], kind, levels)
    if (flaw !== undefined) return within(at, flaw)
  }
  return undefined
}

function within(step: string | number, flaw: Flaw): Flaw {
  if (flaw !== tooDeep) flaw.path.unshift(step)
  return flaw
}

/** Accepts plain objects of any realm, because tests and plugins run in realms of their own. */
function isPlainObject(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === null || Object.getPrototypeOf(prototype) === null
}

function isDateOrBytes(value: object): boolean {
  return value instanceof Date || ArrayBuffer.isView(value) || value instanceof ArrayBuffer
}

function whyNotPlain(value: object, kind: DataKind): string {
  if (value instanceof Date) return 'is a Date: use its text (toISOString) or its milliseconds (getTime)'
  if (value instanceof Map) return 'is a Map: use an object (Object.fromEntries), or a list of pairs'
  if (value instanceof Set) return 'is a Set: use a list ([...set])'
  if ('then' in value && typeof value.then === 'function') return 'is a promise: await it first'
  if (isDateOrBytes(value)) return 'holds bytes: use a string, for example in base64'
  const name: unknown = value.constructor?.name
  const named =
    typeof name === 'string' && name !== '' ? `is a ${name.slice(0, 80)}` : 'is not a plain object'
  return `${named}: use ${kind === 'json' ? 'a plain object' : 'plain data'} with its fields`
}

function depthOf(value: unknown, levels: number): Flaw {
  const circle = circleIn(value, [])
  if (circle !== undefined)
    return { path: circle, why: 'refers to an object that contains it: use a name or an id' }
  return { path: [], why: `is nested deeper than ${levels} levels: make it flatter, or store it as text` }
}

function circleIn(value: unknown, above: readonly unknown[]): (string | number)[] | undefined {
  if (typeof value !== 'object' || value === null || above.length > deepestData) return undefined
  if (above.includes(value)) return []
  const steps = Array.isArray(value) ? value.entries() : Object.entries(value)
  for (const [step, part] of steps) {
    const circle = circleIn(part, [...above, value])
    if (circle !== undefined) return [step, ...circle]
  }
  return undefined
}

/** A copy as JSON would make it: without the fields that are undefined. For values without a flaw. */
export function withoutUndefined(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(withoutUndefined)
  const copy: Record<string, unknown> = {}
  for (const name of Object.keys(value)) {
    const part = (value as Record<string, unknown>)[name]
    if (part !== undefined) copy[name] = withoutUndefined(part)
  }
  return copy
}

/** Whether two values have the same content. The order of fields does not matter. For values without a flaw. */
export function sameJson(a: Json, b: Json): boolean {
  if (a === b) return true
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false
  if (Array.isArray(a) || Array.isArray(b)) return Array.isArray(a) && Array.isArray(b) && sameList(a, b)
  const names = Object.keys(a)
  if (names.length !== Object.keys(b).length) return false
  const [one, other] = [a as Record<string, Json>, b as Record<string, Json>]
  return names.every(name => Object.hasOwn(other, name) && sameJson(one[name] as Json, other[name] as Json))
}

function sameList(a: readonly Json[], b: readonly Json[]): boolean {
  return a.length === b.length && a.every((part, at) => sameJson(part, b[at] as Json))
}

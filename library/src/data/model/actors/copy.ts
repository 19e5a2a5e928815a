/** [AP4] Copies of what applications hand over: nobody may change a value that somebody else holds. */
import { types } from 'node:util'
import { Collection } from '../../collections/model/collection.ts'
import { nextOf, withNext } from '../values/pages.ts'
import { type Captured, tryCapture, Unstorable } from '../values/value.ts'
import { Counter } from './counter.ts'
import { descriptorForCopy } from './counter-fields.ts'
import { isField, numberOf } from './field-values.ts'
import { cloneInRealm } from './realm.ts'

/**
 * A copy of any value, with the classes of its parts. Functions stay as they are, and so do objects with private fields
 * or methods of their own, because a copy of them would not work.
 */
export function copyOf<T>(value: T): T {
  if (typeof value !== 'object' || value === null) return value
  return (captureJson(value)?.value ?? copyWithin(value, new Map())) as T
}

/**
 * Undefined unless the value is plain JSON, or a tree that also has dates. Other values keep their classes, undefined fields and shared
 * parts. `isOnlyStored`: storing it would separate its shared parts anyway.
 */
export function captureJson(value: unknown, isOnlyStored = false): Captured | undefined {
  const copy = tryCapture(value)
  if (copy instanceof Unstorable || copy.isNormalized) return undefined
  return !copy.hasTags || isOnlyStored || isPlainTree(value, new Set()) ? copy : undefined
}

/** False if a capture would separate shared parts, drop a hidden property such as the `unreadable` of a page, or miss the size of a bigint. */
function isPlainTree(value: unknown, seen: Set<object>): boolean {
  if (typeof value !== 'object' || value === null) return typeof value !== 'bigint'
  if (seen.has(value)) return false
  seen.add(value)
  const isArray = Array.isArray(value)
  if (isArray && Object.getPrototypeOf(value) !== Array.prototype) return false
  const parts: readonly unknown[] = isArray ? value : Object.values(value)
  const hasOnlyParts = Reflect.ownKeys(value).length === parts.length + Number(isArray)
  return hasOnlyParts && parts.every(part => isPlainTree(part, seen))
}

/** A faster `copyOf` for the library's own values, which have no cycles, but often have undefined fields. */
export function copyTree<T>(value: T): T {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return withNext(value.map(copyTree), nextOf(value)) as T
  if (Object.getPrototypeOf(value) !== Object.prototype) return copyOf(value)
  // Spread syntax is several times slower for the many shapes of journals.
  const copy = {} as T
  for (const name in value) {
    if (name === '__proto__') return copyOf(value)
    copy[name] = copyTree(value[name])
  }
  return copy
}

/** A copy with numbers for counters and collections. Throws if a part is no data, as `structuredClone` does. */
export function answerOf(answer: unknown, hasHandles: boolean): unknown {
  // Most methods that change something return nothing.
  if (answer === undefined || answer === null) return answer
  const plain = hasHandles ? copyWithin(answer, new Map()) : answer
  return captureJson(plain)?.value ?? copyCursors(plain, cloneInRealm(plain), new Set())
}

/** [VL3] Gives the pages in a structured clone their `next`, and returns that clone. */
function copyCursors(source: unknown, clone: unknown, seen: Set<object>): unknown {
  if (typeof clone !== 'object' || clone === null || ArrayBuffer.isView(clone) || seen.has(clone))
    return clone
  seen.add(clone)
  if (Array.isArray(clone) && Array.isArray(source)) withNext(clone, nextOf(source))
  const partsOf = (value: object): object => (types.isMap(value) || types.isSet(value) ? [...value] : value)
  const sourceParts = partsOf(Object(source))
  for (const [name, part] of Object.entries(partsOf(clone)))
    if (typeof part === 'object') copyCursors(Reflect.get(sourceParts, name), part, seen)
  return clone
}

/** `copies`: of the objects that were met before. Objects may refer to each other. */
function copyWithin(value: unknown, copies: Map<object, object>): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (value instanceof Counter) return value.estimate
  if (value instanceof Collection) return value.length
  if (isField(value)) return numberOf(value)
  const known = copies.get(value)
  if (known !== undefined) return known
  const copy = beginCopy(value)
  copies.set(value, copy)
  if (copy === value || ArrayBuffer.isView(value)) return copy
  if (types.isMap(value)) {
    for (const [key, part] of value)
      (copy as typeof value).set(copyWithin(key, copies), copyWithin(part, copies))
  }
  if (types.isSet(value)) for (const part of value) (copy as typeof value).add(copyWithin(part, copies))
  for (const name of Reflect.ownKeys(value)) {
    const field = descriptorForCopy(value, name)
    if (field === undefined) continue
    if ('value' in field) field.value = copyWithin(field.value, copies)
    Object.defineProperty(copy, name, field)
  }
  return copy
}

/** A copy without its fields and members, or the object itself if a copy would not work. */
function beginCopy(value: object): object {
  const prototype: object | null = Object.getPrototypeOf(value)
  const copy = copyOfBuiltIn(value)
  if (hasClass(prototype, copy === undefined ? /\.#[\w$]|\[native code\]/ : /\.#[\w$]/)) return value
  if (copy !== undefined) return Object.setPrototypeOf(copy, prototype)
  const isBound = hasClass(prototype, /./) && Object.values(value).some(part => typeof part === 'function')
  return isBound ? value : Object.create(prototype)
}

function copyOfBuiltIn(value: object): object | undefined {
  if (Array.isArray(value)) return new Array(value.length)
  if (types.isMap(value)) return new Map()
  if (types.isSet(value)) return new Set()
  // Many buffers share the same memory. This copies only the part of this one.
  if (types.isTypedArray(value)) return Uint8Array.prototype.slice.call(value)
  const isData = [types.isDate, types.isRegExp, types.isNativeError, types.isAnyArrayBuffer, types.isDataView]
  return isData.some(is => is(value)) ? structuredClone(value) : undefined
}

/** Whether the source of one of its classes fits. Only this tells private fields. */
function hasClass(prototype: object | null, source: RegExp): boolean {
  if (prototype === null) return false
  const next: object | null = Object.getPrototypeOf(prototype)
  // The last one is that of all objects.
  return next !== null && (source.test(String(prototype.constructor)) || hasClass(next, source))
}

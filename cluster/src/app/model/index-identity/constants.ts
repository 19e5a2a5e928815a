/** Describes the values that a function captures, in the same way in every process. */
import crypto from 'node:crypto'
import path from 'node:path'
import querystring from 'node:querystring'
import url from 'node:url'
import util, { types } from 'node:util'
import { counter } from '../actors/counter.ts'
import { collection } from '../collections/collection.ts'
import { onlyReads } from './syntax.ts'

/** Their names identify them. */
export const standardGlobals: ReadonlySet<string> = new Set(
  `Array BigInt Boolean Buffer Date Error Intl JSON Map Math Number Object RangeError RegExp Set String TextEncoder
  TypeError URL URLSearchParams atob btoa console crypto decodeURI decodeURIComponent encodeURI encodeURIComponent
  isFinite isNaN parseFloat parseInt performance structuredClone`.split(/\s+/),
)

/** A captured object on which one of these is called is a cache or a log, and differs between processes. */
export const mutatingMethods: ReadonlySet<unknown> = new Set([
  'add',
  'clear',
  'delete',
  'pop',
  'push',
  'set',
  'shift',
  'splice',
  'unshift',
])

let libraryNames: ReadonlyMap<unknown, string> | undefined

/** The name of a function whose implementation may differ between versions of Node.js or Synod. */
export function libraryName(value: unknown): string | undefined {
  libraryNames ??= new Map(
    Object.entries({ crypto, path, querystring, url, util, Math, synod: { counter, collection } }).flatMap(
      ([library, exports]) =>
        Object.entries(Object.getOwnPropertyDescriptors(exports))
          .filter(([, { value }]) => typeof value === 'function')
          .map(([name, { value }]) => [value, `${library}.${name}`] as const),
    ),
  )
  return libraryNames.get(value)
}

export function digest(text: string): string {
  return crypto.createHash('sha256').update(text).digest('base64url').slice(0, 22)
}

export function isPrimitive(value: unknown): boolean {
  return Object(value) !== value
}

const maxValues = 100_000
const maxDepth = 32

/** `describeOther` receives functions, symbols and instances of classes. Throws if the value is too large or cyclic. */
export function describeConstant(root: unknown, describeOther: (value: unknown) => string): string {
  let values = 0
  const describe = (value: unknown, depth: number): string => {
    if (++values > maxValues || depth > maxDepth) throw new Error('it uses a very large or cyclic object')
    if (typeof value === 'string') return JSON.stringify(value)
    if (typeof value === 'bigint') return `${value}n`
    if (typeof value === 'symbol' || typeof value === 'function')
      return libraryName(value) ?? describeOther(value)
    if (isPrimitive(value)) return Object.is(value, -0) ? '-0' : String(value)
    const kind = kindOf(value)
    const parts = partsOf(value as object, kind)
    return parts === undefined
      ? describeOther(value)
      : `${kind}(${Array.from(parts, part => describe(part, depth + 1))})`
  }
  return describe(root, 0)
}

export function kindOf(value: unknown): string {
  return value === globalThis ? 'global' : (Object.getPrototypeOf(value)?.constructor?.name ?? 'Object')
}

/** A getter that may have effects is described instead of called: the application may never use it. */
function propertiesOf(object: object): unknown[] {
  const own = Object.getOwnPropertyNames(object).flatMap(name => {
    const getter = Object.getOwnPropertyDescriptor(object, name)?.get
    return getter === undefined || onlyReads(getter) ? [name, Reflect.get(object, name)] : [[name], getter]
  })
  const prototype: object | null = Object.getPrototypeOf(object)
  return prototype === null || Object.hasOwn(prototype, 'isPrototypeOf') ? own : [...own, prototype]
}

function partsOf(value: object, kind: string): Iterable<unknown> | undefined {
  if (kind === 'Object') return propertiesOf(value)
  if (['Array', 'Set', 'Map'].includes(kind) || types.isTypedArray(value)) return value as Iterable<unknown>
  if (types.isRegExp(value)) return [value.source, value.flags]
  if (types.isDate(value)) return [value.getTime()]
  if (value instanceof Intl.DateTimeFormat) return [value.resolvedOptions()]
  return undefined
}

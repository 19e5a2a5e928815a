/** Validates the arguments of `list` and `find`, and translates them into an interval of positions. */

import { usageError } from '@synod/runtime/protocol'
import type { Actor, IndexElement } from '../model/actors/definition.ts'
import { actorIn, checkKey } from '../model/actors/keys.ts'
import type { Registry } from '../model/actors/registry.ts'
import type { Change } from '../model/actors/row.ts'
import {
  afterElements,
  encode,
  encodeElements,
  type IndexKey,
  type IndexResult,
  invalidValue,
  isCompound,
  keyAt,
} from '../model/indexes/encoding.ts'
import { checkIndex, checkIndexName, positionIn } from '../model/indexes/index-values.ts'
import { beyond, type Interval, intersect, keysWithPrefix } from '../replica/seek.ts'

type Leading<Value> = Value extends readonly [...infer Rest, unknown]
  ? Readonly<Value> | Leading<Rest>
  : Value extends readonly unknown[]
    ? Readonly<Value>
    : never
type Bound<Value> = Value extends readonly (infer Element)[] ? Element | Leading<Value> : Value

/**
 * The index values that satisfy all given conditions; `{}` matches the whole index. A bound applies to the element after
 * `prefix`, and matches only values of its own type. An array as a bound is compared with the leading elements.
 */
export interface IndexRange<Value = IndexKey> {
  /** The leading elements of a compound value. */
  readonly prefix?: Leading<Value>
  /** Greater than. */
  readonly gt?: Bound<Value> | undefined
  /** Greater than or equal to. */
  readonly gte?: Bound<Value> | undefined
  /** Less than. */
  readonly lt?: Bound<Value> | undefined
  /** Less than or equal to. */
  readonly lte?: Bound<Value> | undefined
}

export interface Query {
  readonly actor: Actor
  /** Of the keys. */
  readonly prefix: string
  /** Undefined for a list. */
  readonly index?: string
  /** Undefined for a list or a range. */
  readonly value?: IndexResult
  readonly interval: Interval
  /** The `after` option that continues behind a position. */
  cursorAt(position: string): string
}

interface Paging {
  readonly after?: string | undefined
  readonly reverse?: boolean | undefined
}

export function listQuery(actor: Actor, prefix: string, { after, reverse = false }: Paging): Query {
  const { type } = actor
  if (prefix !== '') checkKey(type, prefix)
  if (prefix !== '' && !prefix.endsWith('/')) {
    throw usageError(`the prefix of a list must end with a slash, like ${prefix}/, or be '' for all ${type}`)
  }
  if (after !== undefined) checkKey(type, after)
  const all = keysWithPrefix(prefix, reverse)
  return { actor, prefix, interval: after === undefined ? all : beyond(all, after), cursorAt: key => key }
}

export function findQuery(actor: Actor, index: string, match: unknown, paging: Paging): Query {
  if (Object.prototype.toString.call(match) === '[object Object]') {
    return rangeQuery(actor, index, match as IndexRange<IndexResult>, paging)
  }
  const { after, reverse = false } = paging
  checkIndex(actor, index, match)
  if (after !== undefined) checkKey(actor.type, after)
  const value = match as IndexResult
  const exact = encode(value)
  const all = { from: exact, to: `${encodeElements(value)}\x01`, reverse, exact }
  const interval = after === undefined ? all : beyond(all, exact + after)
  return { actor, prefix: '', index, value, interval, cursorAt: keyAt }
}

function rangeQuery(
  actor: Actor,
  index: string,
  range: IndexRange<IndexResult>,
  { after, reverse = false }: Paging,
): Query {
  checkIndexName(actor, index)
  const subject = `${actor.type}, index ${index}`
  checkRange(subject, range)
  const header = `${actor.type}/${index}\0`
  const cursorAt = (position: string): string => Buffer.from(header + position).toString('base64url')
  const query = { actor, prefix: '', index, interval: intervalOf(range, reverse), cursorAt }
  if (after === undefined) return query
  const position = Buffer.from(String(after), 'base64url').toString().slice(header.length)
  if (cursorAt(position) !== after || !position.includes('\0')) {
    throw usageError(`${subject}: after is not a cursor of this index: pass \`next\` of the previous page`)
  }
  return { ...query, interval: beyond(query.interval, position) }
}

const bounds = ['gt', 'gte', 'lt', 'lte'] as const

function checkRange(subject: string, range: IndexRange<IndexResult>): void {
  for (const [name, value] of Object.entries(range)) {
    if (name !== 'prefix' && !bounds.some(bound => bound === name)) {
      throw usageError(`${subject}: a range has no condition ${name}: use prefix, gt, gte, lt or lte`)
    }
    if (name === 'prefix' && !Array.isArray(value)) {
      throw usageError(`${subject}: prefix must be an array of leading elements, like ['acme']`)
    }
    const invalid = value === undefined ? undefined : invalidValue(value)
    if (invalid !== undefined) {
      throw usageError(
        `${subject}: ${name} must consist of strings, finite numbers, dates, bigints or booleans, but is ${invalid}`,
      )
    }
  }
}

/** [OQ3] */
function intervalOf(range: IndexRange<IndexResult>, reverse: boolean): Interval {
  const prefix = encodeElements(range.prefix ?? [])
  let interval = { from: prefix, to: prefix + afterElements, reverse }
  for (const name of bounds) {
    const bound = range[name]
    if (bound === undefined) continue
    const isScalar = !isCompound(bound)
    if (isScalar) interval = intersect(interval, ...sameType(prefix, bound))
    const start = (isScalar ? prefix : '') + encodeElements(bound)
    const edge = name === 'gt' || name === 'lte' ? start + afterElements : start
    interval = name === 'gt' || name === 'gte' ? intersect(interval, edge) : intersect(interval, '', edge)
  }
  return interval
}

function sameType(prefix: string, bound: IndexElement): [from: string, to: string] {
  const tag = encodeElements(bound).charCodeAt(0)
  return [prefix + String.fromCharCode(tag), prefix + String.fromCharCode(tag + 1)]
}

/** The position of a row by the code of this process. Undefined if the index omits it, and null if it is unknown. */
export function positionOf({ actor, index, interval }: Query, change: Change): string | null | undefined {
  const key = actorIn(change.row)?.key ?? ''
  const position = index === undefined ? key : positionIn(actor, index, change)
  return position === null && interval.exact !== undefined ? interval.exact + key : position
}

/** The query of `count`, whose arguments are a prefix, or an index and a match. */
export function countQuery(
  registry: Registry,
  actor: Actor,
  scope: string,
  match: readonly unknown[],
): Query {
  return match.length === 0
    ? listQuery(registry.prefer(actor), scope, {})
    : findQuery(registry.require(actor), scope, match[0], {})
}

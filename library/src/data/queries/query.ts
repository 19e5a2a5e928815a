/** Validates the arguments of `list` and `find`, and translates them into an interval of positions. */

import type { RangeRead } from '@synod/actors'
import { invalidOption, rejectOptions } from '@synod/cluster/config/unknown-options.ts'
import { usageError } from '@synod/runtime/protocol'
import type { Actor, IndexElement } from '../model/actors/definition.ts'
import { actorIn, checkKey, isKey } from '../model/actors/keys.ts'
import type { Registry } from '../model/actors/registry.ts'
import { type Change, holdsActor } from '../model/actors/row.ts'
import {
  afterElements,
  encode,
  encodeElements,
  endOfValue,
  type IndexedValue,
  invalidValue,
  isCompound,
  keyAt,
} from '../model/indexes/encoding.ts'
import { missingIn } from '../model/indexes/entry-changes.ts'
import {
  checkIndexName,
  keyOf,
  matchedValue,
  positionIn,
  positionsIn,
  trustedPositions,
} from '../model/indexes/index-values.ts'
import { resolveNulls } from '../model/indexes/is-null.ts'
import { keyIndex, labelBounds, labelId } from '../model/indexes/labels.ts'
import { declaredIndex } from '../model/indexes/markers.ts'
import { type IndexRange, isExplicitRange, isObject } from '../model/indexes/range.ts'
import type { RowChange } from '../replica/change-stream.ts'
import { beyond, type Interval, intersect, keysWithPrefix } from '../replica/seek.ts'
import { keyInCursor, positionInCursor, rangeCursor } from './cursors.ts'

export interface Query {
  readonly actor: Actor
  /** Of the keys. */
  readonly prefix: string
  /** Undefined for a list. */
  readonly index?: string
  /** Undefined for a list or a range. */
  readonly value?: IndexedValue
  readonly interval: Interval
  /** The `after` option that continues behind a position. */
  cursorAt(position: string): string
}

export interface Paging {
  readonly after?: string | null | undefined
  readonly reverse?: boolean | undefined
  /** The option that has supplied the cursor, for errors. Default: `after`. */
  readonly option?: string
}

export function listQuery(actor: Actor, prefix: string, { after, reverse = false, option }: Paging): Query {
  const { type } = actor
  if (prefix !== '') {
    if (typeof prefix !== 'string' || !prefix.endsWith('/')) {
      const remedy = `it must end with a slash, like ${isKey(prefix) ? prefix : 'acme'}/, or be '' for all ${type}`
      throw invalidOption(`${type}: the prefix`, prefix, remedy)
    }
    checkKey(type, prefix, `${type}: the prefix`)
  }
  const all = keysWithPrefix(prefix, reverse)
  const interval = after ? beyond(all, keyInCursor(type, after, option)) : all
  return { actor, prefix, interval, cursorAt: key => key }
}

export function findQuery(actor: Actor, index: string, match: unknown, paging: Paging): Query {
  if (isObject(match)) {
    return rangeQuery(actor, index, match as IndexRange<IndexedValue>, paging)
  }
  const { after, reverse = false, option } = paging
  const value = matchedValue(actor, index, match)
  const exact = encode(value)
  const all = { from: exact, to: `${encodeElements(value)}\x01`, reverse, exact }
  const interval = after ? beyond(all, exact + keyInCursor(actor.type, after, option)) : all
  return { actor, prefix: '', index, value, interval, cursorAt: keyAt }
}

function rangeQuery(
  actor: Actor,
  index: string,
  range: IndexRange<IndexedValue>,
  { after, reverse = false, option }: Paging,
): Query {
  checkIndexName(actor, index)
  const subject = `${actor.type}, index ${index}`
  requireExplicitRange(subject, range)
  const conditions = conditionsOf(subject, range, declaredIndex(actor, index).fields !== undefined)
  const cursorAt = (position: string): string => rangeCursor(actor, index, position)
  const query = { actor, prefix: '', index, interval: intervalOf(conditions, reverse), cursorAt }
  if (!after) return query
  return { ...query, interval: beyond(query.interval, positionInCursor(actor, index, after, option)) }
}

const bounds = ['gt', 'gte', 'lt', 'lte'] as const

/** [OQ32] An object in a request, or a missing parameter, must not match the whole index. */
function requireExplicitRange(subject: string, range: IndexRange<IndexedValue>): void {
  if (!isExplicitRange(range)) {
    throw usageError(
      `${subject}: the value is an object: pass a string, a finite number, a Date, a bigint, true or false, or use range({ … }) for a range`,
    )
  }
  const missing = bounds.find(name => name in range && range[name] === undefined)
  if (missing !== undefined)
    throw usageError(`${subject}: ${missing} is undefined: omit it for a range without that bound`)
}

/** The validated conditions, with null in place of `isNull`. */
function conditionsOf(subject: string, range: object, allowsNull: boolean): IndexRange<IndexedValue> {
  const conditions: Record<string, unknown> = {}
  for (const [name, given] of Object.entries(range)) {
    if (name !== 'prefix' && !bounds.some(bound => bound === name)) {
      throw usageError(`${subject}: a range has no condition ${name}: use prefix, gt, gte, lt or lte`)
    }
    if (name === 'prefix' && !Array.isArray(given)) {
      throw invalidOption(`${subject}: prefix`, given, "use an array of leading elements, like ['acme']")
    }
    conditions[name] = allowsNull ? resolveNulls(given, `${subject}: ${name}`) : given
    const invalid = invalidValue(conditions[name], allowsNull)
    if (invalid !== undefined) {
      throw usageError(
        `${subject}: ${name} must consist of strings, finite numbers, dates, bigints or booleans, but is ${invalid}`,
      )
    }
  }
  return conditions
}

/** [OQ3] A scalar bound matches only its own type, so that a date in the wrong format does not match everything. */
function intervalOf(range: IndexRange<IndexedValue>, reverse: boolean): Interval {
  const prefix = encodeElements(range.prefix ?? [])
  let interval = { from: prefix, to: prefix + afterElements, reverse }
  for (const name of bounds) {
    const bound = range[name]
    if (bound === undefined) continue
    const isScalar = !isCompound(bound)
    // Null has no type, so `gt: isNull` matches every other value.
    if (isScalar && bound !== null) interval = intersect(interval, ...sameType(prefix, bound))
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

/**
 * The position of a row by the code of this process. Undefined if the index omits it, and null if it is unknown. For a
 * multi-entry index, use `positionsOf`.
 */
export function positionOf({ actor, index, interval }: Query, change: Change): string | null | undefined {
  const key = actorIn(change.row)?.key ?? ''
  const position = index === undefined ? key : positionIn(actor, index, change)
  return position === null && interval.exact !== undefined ? interval.exact + key : position
}

/** Whether a row can have several positions in the query's index. */
export function isMultiEntry({ actor, index }: Query): boolean {
  return index !== undefined && declaredIndex(actor, index).isMultiEntry
}

/** Like `positionOf`, for any query. The positions are distinct, and may lie outside the interval. */
export function positionsOf({ actor, index, interval }: Query, change: Change): readonly string[] | null {
  const key = actorIn(change.row)?.key ?? ''
  const positions = index === undefined ? [key] : positionsIn(actor, index, change)
  return positions === null && interval.exact !== undefined ? [interval.exact + key] : positions
}

/** [SN8] The entries that a change adds or removes. Null if they are unknown. */
export function changedPositions(
  { actor, index }: { readonly actor: Actor; readonly index?: string | undefined },
  change: RowChange,
): readonly string[] | null {
  const { row, kept, previous } = change
  if (previous === undefined) return null
  if (index === undefined) return holdsActor(previous ?? undefined) === holdsActor(kept) ? [] : [keyOf(row)]
  const before = trustedPositions(actor, index, { row, kept: previous ?? undefined })
  const after = trustedPositions(actor, index, change)
  return before && after && [...missingIn(before, after), ...missingIn(after, before)]
}

/** [TX55] The range by which a group checks that no entry of the query has changed since this position. */
export function labelRange({ actor, index, interval }: Query, position: number): RangeRead {
  const id = index === undefined ? keyIndex : labelId(actor, index)
  return { type: actor.type, index: id, ...labelBounds(interval.from, interval.to), position }
}

/** The query of `count`, whose arguments are a prefix, or an index and a match. */
export function countQuery(
  registry: Registry,
  actor: Actor,
  scope: string,
  match: readonly unknown[],
): Query {
  rejectOptions('count', match[1])
  return match.length === 0
    ? listQuery(registry.prefer(actor), scope, {})
    : findQuery(registry.require(actor), scope, match[0], {})
}

/** `value` is encoded. */
export function valueQuery(actor: Actor, index: string, value: string): Query {
  const interval = { from: value, to: endOfValue(value), reverse: false, exact: value }
  return { actor, prefix: '', index, interval, cursorAt: keyAt }
}

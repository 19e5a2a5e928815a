/** Reads the searched fields and the filters of actors, and the option `where`. */

import { isDeepStrictEqual, types } from 'node:util'
import { suggestion } from '@synod/cluster/config/suggestions.ts'
import { invalidOption, requireKnownOptions } from '@synod/cluster/config/unknown-options.ts'
import { rangeError, usageError } from '@synod/runtime/protocol'
import type { Actor } from '../../model/actors/definition.ts'
import { type Change, holdsActor, isFields, type Row, stateOf } from '../../model/actors/row.ts'
import { encodeElements } from '../../model/indexes/encoding.ts'
import { type DeclaredSearch, declaredSearch, type FilterValue } from './definition.ts'

export interface Content {
  /** One for each field of the index. */
  readonly texts: readonly string[]
  readonly filterWords: readonly string[]
}

/** An actor passes if it has a filter word of each list. */
export type Conditions = readonly (readonly string[])[]

const maxValues = 1_000

/** Undefined if the actor is not stored, and null if it is unreadable. */
export type Texts = Content | undefined | null

/** Throws a `TypeError` if the type lacks the index. */
export function searchIndexOf({ type, definition }: Actor, index: string): DeclaredSearch {
  const { search = {} } = definition
  if (typeof index === 'string' && Object.hasOwn(search, index)) return declaredSearch(search[index])
  const names = Object.keys(search)
  const name = String(index).slice(0, 100)
  const remedy = names.length > 0 ? suggestion(name, names) : 'add the option search to its definition'
  throw usageError(`actor type ${type} has no search index ${name}: ${remedy}`)
}

/** A value that is no string has no words. */
export function textsIn(actor: Actor, index: string, state: object): Content {
  const { fields, filters = [] } = searchIndexOf(actor, index)
  const texts = Object.keys(fields).map(field =>
    elementsOf(valueAt(state, field))
      .filter(value => typeof value === 'string')
      .join(' '),
  )
  return { texts, filterWords: filters.flatMap((field, at) => filterWordsOf(at, valueAt(state, field))) }
}

/** Applications control access with `where`, so anything that is no condition is rejected. Ignoring it would widen the result. */
export function conditionsOf(filters: readonly string[], where: unknown): Conditions {
  // A promise or a map has no fields, and would let every actor pass. A test runner may have its own `Object`.
  if (!isFields(where) || Object.getPrototypeOf(Object.getPrototypeOf(where) ?? where) !== null)
    throw invalidOption('search: where', where, 'use a plain object, or {} for all actors')
  if (filters.length === 0 && Object.keys(where).length > 0)
    throw invalidOption('search: where', where, 'add its fields to the filters of the index')
  requireKnownOptions('search: where', where, filters)
  const given = filters.flatMap(name => (name in where ? [[name, where[name]] as const] : []))
  if (given.reduce((sum, [, one]) => sum + elementsOf(one).length, 0) > maxValues)
    throw rangeError(`search: where has more than ${maxValues} values: use fewer`)
  return given.map(([name, wanted]) => {
    if (elementsOf(wanted).every(isFilterValue)) return filterWordsOf(filters.indexOf(name), wanted)
    const expected = 'use a string, number, boolean, bigint, date or null, or an array of them'
    throw invalidOption(`search: where.${name}`, wanted, expected)
  })
}

/** No word of a text starts with `=`. A missing field has no filter word, and so passes no condition. */
function filterWordsOf(filter: number, field: unknown): string[] {
  return elementsOf(field).flatMap(value =>
    isFilterValue(value) ? `=${filter}${encodeElements(value)}` : [],
  )
}

function isFilterValue(value: unknown): value is FilterValue {
  if (typeof value === 'number' || types.isDate(value)) return Number.isFinite(Number(value))
  return value === null || ['string', 'boolean', 'bigint'].includes(typeof value)
}

function elementsOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [value]
}

function valueAt(state: object, field: string): unknown {
  return field
    .split('.')
    .reduce<unknown>(
      (parent, name) => (isFields(parent) && Object.hasOwn(parent, name) ? parent[name] : undefined),
      state,
    )
}

function textsOf(actor: Actor, index: string, { row, kept }: Change): Texts {
  try {
    return holdsActor(kept) ? textsIn(actor, index, stateOf(actor, row, kept)) : undefined
  } catch {
    // A search reads such a row again, and reports its error.
    return null
  }
}

/** The new texts and filter values of an actor, or false if the write is known to have left them unchanged. */
export function changedTexts(
  actor: Actor,
  index: string,
  change: Change & { readonly previous?: Row | null },
): Texts | false {
  const after = textsOf(actor, index, change)
  if (change.previous === undefined) return after
  const before = textsOf(actor, index, { row: change.row, kept: change.previous ?? undefined })
  return isDeepStrictEqual(before, after) ? false : after
}

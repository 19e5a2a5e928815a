/**
 * Turns the filter fields of a state, and the option `where`, into words. Applications control access with `where`, so
 * anything in it that is not clearly a condition is rejected. Ignoring it would widen the result.
 */

import { types } from 'node:util'
import { suggestion } from '@synod/cluster/config/suggestions.ts'
import { invalidOption } from '@synod/cluster/config/unknown-options.ts'
import { rangeError, usageError } from '@synod/runtime/protocol'
import { isFields } from '../../model/actors/row.ts'
import { encodeElements } from '../../model/indexes/encoding.ts'
import type { FilterValue } from './definition.ts'
import { reserved } from './words.ts'

/** An actor passes if it has a word of each list. */
export type Conditions = readonly (readonly string[])[]

const maxValues = 1_000

/** An array has the words of its elements. A missing field has none, and so passes no condition. */
export function filterWordsOf(filter: number, field: unknown): string[] {
  return elementsOf(field)
    .filter(isFilterValue)
    .map(value => `${reserved.filter}${filter}${encodeElements(value)}`)
}

export function conditionsOf(filters: readonly string[], where: unknown): Conditions {
  // A promise or a map has no fields, and would let every actor pass. A test runner may have its own `Object`.
  if (!isFields(where) || Object.getPrototypeOf(Object.getPrototypeOf(where) ?? where) !== null)
    throw invalidOption('search: where', where, 'use a plain object, or {} for all actors')
  let count = 0
  return Object.entries(where).map(([name, wanted]) => {
    if (!filters.includes(name)) {
      const shown = name.slice(0, 100)
      const remedy = filters.length > 0 ? suggestion(shown, filters) : 'add it to the filters of the index'
      throw usageError(`search: where names ${shown}, which is not a filter; ${remedy}`)
    }
    const values = elementsOf(wanted)
    count += values.length
    if (count > maxValues) throw rangeError(`search: where has more than ${maxValues} values: use fewer`)
    const expected = 'use a string, number, boolean, bigint, date or null, or an array of them'
    if (!values.every(isFilterValue)) throw invalidOption(`search: where.${name}`, wanted, expected)
    return filterWordsOf(filters.indexOf(name), values)
  })
}

export function elementsOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [value]
}

function isFilterValue(value: unknown): value is FilterValue {
  if (typeof value === 'number' || types.isDate(value)) return Number.isFinite(Number(value))
  return value === null || ['string', 'boolean', 'bigint'].includes(typeof value)
}

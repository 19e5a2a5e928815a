/** Reads the searched fields and the filters of actors. */

import { isDeepStrictEqual } from 'node:util'
import { suggestion } from '@synod/cluster/config/suggestions.ts'
import { usageError } from '@synod/runtime/protocol'
import type { Actor } from '../../model/actors/definition.ts'
import { type Change, holdsActor, isFields, type Row, stateOf } from '../../model/actors/row.ts'
import { type DeclaredSearch, declaredSearch } from './definition.ts'
import { elementsOf, filterWordsOf } from './filters.ts'

export interface Content {
  /** One for each field of the index. */
  readonly texts: readonly string[]
  readonly filterWords: readonly string[]
}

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

/** The option `search` of a definition, and the public types of a search. */
import * as is from '@synod/cluster/config/option-rules.ts'
import { checkDefinition } from '@synod/cluster/config/unknown-options.ts'
import { usageError } from '@synod/runtime/protocol'
import type { Actor, FilterOf, IndexElement, SearchOf, StateOf } from '../../model/actors/definition.ts'
import type { Unreadable } from '../../model/reads.ts'

type Text = string | null | undefined

/** The paths of up to four names that lead to a text. The limit ends the recursion of a state that contains its own type. */
type TextPaths<State, Depth extends readonly 0[] = []> = Depth['length'] extends 4
  ? never
  : { [Name in keyof State & string]-?: TextPathsAt<Name, State[Name], Depth> }[keyof State & string]

type TextPathsAt<Name extends string, Value, Depth extends readonly 0[]> = unknown extends Value
  ? Name | `${Name}.${string}`
  : [Value] extends [Text | readonly Text[]]
    ? Name
    : Value extends readonly unknown[] | Date
      ? never
      : Value extends object
        ? `${Name}.${TextPaths<Value, [...Depth, 0]>}`
        : never

/** The fields of a search index, each with a weight from 1 to 100. A field holds a string or an array of strings. */
export type SearchFields<State> = { readonly [Path in TextPaths<State>]?: number }

export type FilterValue = IndexElement | null
type ElementOf<Field> = Exclude<Field extends readonly (infer Element)[] ? Element : Field, undefined>
type FilterFields<State> = {
  [Name in keyof State & string]: ElementOf<State[Name]> extends FilterValue ? Name : never
}[keyof State & string]

/** A search index with options. Without any, its `fields` alone declare it. */
export interface SearchIndex<State> {
  /** The searched fields, with their weights. */
  readonly fields: SearchFields<State>
  /** The top-level fields for `where`. Each holds a string, number, boolean, bigint, date or null, or an array of them. */
  readonly filters?: readonly FilterFields<State>[]
  /** Returns the stem of a word, which is in lower case and has its accents. It must depend only on the word. */
  readonly stem?: (word: string) => string
}

/** The option `where` of an index: by filter, a value or an array of alternatives. */
export type SearchWhere<Type extends Actor, Index> = [FilterOf<Type, Index>] extends [never]
  ? Readonly<Record<string, never>>
  : { readonly [Name in FilterOf<Type, Index>]?: OneOrMany<ElementOf<StateOf<Type>[Name]>> }
type OneOrMany<Value> = Value | readonly Value[]

/** The options of `search`. */
export interface SearchOptions<Where = never> {
  /**
   * Searches only the actors in which each of these filters has one of the given values. An empty array matches no actor.
   * Undefined throws a `TypeError`, both as a value and as the option, so that a missing permission cannot widen a search.
   */
  readonly where?: Where
  /** The maximum number of hits, from 1 to 1,000. Default: 20. */
  readonly limit?: number | undefined
  /** The number of best hits to skip. Its sum with `limit` is at most 1,000. Default: 0. */
  readonly offset?: number | undefined
  /** Accepts a result although some actors of the prefix are unreadable. Check its `unreadable`. */
  readonly allowIncomplete?: boolean | undefined
}

/** An actor that a search has found. */
export interface SearchHit<State> {
  /** The key of the actor. */
  readonly key: string
  /** Its state, without counters. */
  readonly state: State
  /** Higher is better. Only the scores of one result can be compared. */
  readonly score: number
}

/** The result of `search`: an array of `SearchHit` entries, with the best first. */
export interface SearchResult<State> extends ReadonlyArray<SearchHit<State>> {
  /** The number of all matches, regardless of `offset` and `limit`. A live query must return it as a field of its own. */
  readonly total: number
  /** Some of the actors that were not searched because this process cannot read their states. */
  readonly unreadable: readonly Unreadable[]
}

/** A function that takes this type accepts the application and the `db` of a query, but not a transaction. */
export interface Searchable {
  /** Finds the actors of a prefix that contain every word of `text`, the last as the start of a word. */
  search<Type extends Actor, Index extends SearchOf<Type> = SearchOf<Type>>(
    actor: Type,
    index: Index,
    prefix: string,
    text: string,
    options?: SearchOptions<SearchWhere<Type, Index>>,
  ): Promise<SearchResult<StateOf<Type>>>
}

const maxFields = 16
const maxWeight = 100
const filters = is.arrayOf(is.text('a top-level field', /^[^.]+$/), "an array of fields, like ['room']")

export type DeclaredSearch = SearchIndex<Record<string, string>>

/** A searched field may be named `fields`, but its weight is no object. */
export function declaredSearch(index: unknown): DeclaredSearch {
  const hasOptions = is.isObject(index) && typeof index.fields === 'object'
  return (hasOptions ? (index as object) : { fields: index }) as DeclaredSearch
}

export function validateSearch(type: string, search: unknown = {}): void {
  const example = 'like search: { text: { subject: 3, body: 1 } }'
  if (!is.isObject(search)) throw usageError(`actor type ${type}: search must be an object, ${example}`)
  for (const [name, index] of Object.entries(search)) {
    const subject = `actor type ${type}: the search index ${name}`
    const declared = declaredSearch(index)
    checkDefinition(subject, declared, { fields: true, filters, stem: is.callback })
    const weights = is.isObject(declared.fields) ? Object.entries(declared.fields) : []
    if (weights.length === 0 || weights.length > maxFields)
      throw usageError(`${subject} needs 1 to ${maxFields} fields with their weights, ${example}`)
    for (const [field, weight] of weights) {
      if (field.split('.').includes(''))
        throw usageError(`${subject} needs fields like 'subject' or 'address.city', not '${field}'`)
      if (typeof weight !== 'number' || !Number.isInteger(weight) || weight < 1 || weight > maxWeight)
        throw usageError(`${subject} needs an integer from 1 to ${maxWeight} as the weight of ${field}`)
    }
  }
}

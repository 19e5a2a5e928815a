/** The option `search` of a definition, and the public types of a search. */
import { usageError } from '@synod/runtime/protocol'
import type { Actor, SearchOf, StateOf } from '../../model/actors/definition.ts'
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

/** The options of `search`. */
export interface SearchOptions {
  /** The maximum number of hits, from 1 to 1,000. Default: 20. */
  readonly limit?: number | undefined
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
  /** Some of the actors that were not searched because this process cannot read their states. */
  readonly unreadable: readonly Unreadable[]
}

/** A function that takes this type accepts the application and the `db` of a query, but not a transaction. */
export interface Searchable {
  /** Finds the actors of a prefix that contain every word of `text`, the last as the start of a word. */
  search<Type extends Actor>(
    actor: Type,
    index: SearchOf<Type>,
    prefix: string,
    text: string,
    options?: SearchOptions,
  ): Promise<SearchResult<StateOf<Type>>>
}

const maxFields = 16
const maxWeight = 100

export function validateSearch(type: string, search: unknown = {}): void {
  const example = 'like search: { text: { subject: 3, body: 1 } }'
  if (!isRecord(search)) throw usageError(`actor type ${type}: search must be an object, ${example}`)
  for (const [name, fields] of Object.entries(search)) {
    const subject = `actor type ${type}: the search index ${name}`
    const weights = isRecord(fields) ? Object.entries(fields) : []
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

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

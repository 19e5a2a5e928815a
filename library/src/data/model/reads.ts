/** The public types of reads: their options, their results, and the interface that `app`, `db` and `tx` share. */

import type { ReadOptions } from '@synod/cluster/client/read-options.ts'
import type { RunResult } from '../../runs/jobs/model/definition.ts'
import type { Saga, Steps } from '../../runs/journal/definition.ts'
import type { RunSnapshot } from '../../runs/journal/run-outcome.ts'
import type { Emitting, ProgressOf } from '../../runs/workflows/model/definition.ts'
import type { Collection } from '../collections/model/collection.ts'
import type { Searchable } from '../search/model/definition.ts'
import type { Counter } from './actors/counter.ts'
import type {
  Actor,
  CollectionOf,
  DefinedState,
  EntryOf,
  IndexOf,
  Methods,
  StateOf,
  ValueOf,
  WithoutCounters,
} from './actors/definition.ts'
import type { Aggregate } from './aggregates.ts'
import type { IndexRange } from './indexes/range.ts'

/** An actor in a list or an update. */
export interface Listed<State> {
  /** The key of the actor. */
  readonly key: string
  /** Its state, without counters. */
  readonly state: WithoutCounters<State>
}

/** An actor whose state this process cannot read, for example because newer code has written it. */
export interface Unreadable {
  /** The key of the actor. */
  readonly key: string
  /** A message with the cause and the remedy. */
  readonly reason: string
}

/** The result of `read`. */
export interface ReadResult<State> {
  /** A copy of the state, in which each counter and collection is a number. An actor that is not stored has its initial state. */
  readonly state: { [Name in keyof State]: State[Name] extends Counter | Collection ? number : State[Name] }
  /** The state includes every change that was acknowledged more than this many milliseconds before the call. */
  readonly ageMs: number
}

/** Order, pagination and staleness for `list` and `find`. */
export interface ListOptions extends ReadOptions {
  /** Returns the actors in descending order. */
  readonly reverse?: boolean | undefined
  /** `next` of the previous page. Except for a range, it may also be any key. Null selects the first page. */
  readonly after?: string | null | undefined
  /** Ends the page at this cursor. Pass the `after` of the following page, so that no row falls between the two. */
  readonly until?: string | null | undefined
  /** Omits this many actors at the start, after `reverse` and `after` are applied. Default: 0. */
  readonly offset?: number | undefined
  /** The page size: 1 to 10,000. */
  readonly limit?: number | undefined
  /** Accepts a result that omits unreadable actors. Check its `unreadable`. */
  readonly allowIncomplete?: boolean | undefined
}

/** `ListOptions` with the option that changes the type of the states. */
export interface ListOptionsWith<Counters extends boolean> extends ListOptions {
  /** Adds the counters to each state, as numbers. They are read after the states, so they may be newer. Default: false. */
  readonly counters?: Counters | undefined
}

/** The options of `list` and `find` that select actors by their state. */
export interface FilterOptions<State> {
  /**
   * Returns only the actors for which it is true. `limit`, `offset` and `next` then apply to those. It must be synchronous, and
   * may run several times for an actor. The state has no counters.
   */
  readonly filter?: ((state: WithoutCounters<State>, key: string) => boolean | null | undefined) | undefined
  /**
   * Ends the page once the filter has examined this many actors, from 1 to 10,000. The page may then be short or empty, and still
   * have a `next`. Without this option, a call that needs to examine more than 10,000 throws a `RangeError`.
   */
  readonly maxExamined?: number | undefined
}

/** The state in a result of `find`, which depends on the option `counters`. */
export type FoundState<Type extends Actor, Counters> = [Counters] extends [true]
  ? ReadResult<DefinedState<Type>>['state']
  : StateOf<Type>

/** The state in a result of `list`, which depends on the option `counters`. */
export type ListedState<State, Counters> = [Counters] extends [true] ? ReadResult<State>['state'] : State

/** The result of `list` and `find`: an array of `Listed` entries. */
export interface Listing<State> extends ReadonlyArray<Listed<State>> {
  /** The stored actors that were omitted because this process cannot read their states. */
  readonly unreadable: readonly Unreadable[]
  /** Present if the page is full, or has reached `maxExamined`. Pass it as `after` to read the next page, which may be empty. */
  readonly next?: string
  /** With `maxAgeMs`: the list includes every change acknowledged more than this many milliseconds before the call. */
  readonly ageMs?: number
}

/** The options of `entries`. */
export interface EntriesOptions {
  /** The maximum number of entries, from 1 to 1,000. A page has fewer if they are large. Default: 100. */
  readonly limit?: number | undefined
  /** Reads from the newest entry to the oldest. Default: false. */
  readonly reverse?: boolean | undefined
  /** Continues after a page, given its `next`, or after an entry, given its `index`. */
  readonly after?: string | number | null | undefined
}

/** The result of `entries`. */
export interface EntryPage<Entry> {
  /** Consecutive entries, except for any that a salvaged backup has lost. The oldest entry of a collection has the index 0. */
  readonly entries: readonly { readonly index: number; readonly value: Entry }[]
  /** The length of the whole collection. */
  readonly length: number
  /** The cursor to pass as `after`. Undefined on the last page. */
  readonly next: string | undefined
}

/** An item in the result of `emitted`. */
export interface StepOutput<Value = unknown> {
  /** The ID of the step, like `model#3`. */
  readonly step: string
  /** In the order in which its latest attempt has emitted them. There is at least one. */
  readonly values: Value[]
}

/** The options of `list` and `find` in a query. */
export interface LiveListOptions<Counters extends boolean>
  extends Omit<ListOptionsWith<Counters>, 'maxAgeMs'> {
  /** Ends the page at this cursor. Unlike in the application, an invalid one is an error. */
  readonly until?: string | null | undefined
}

/** The reads of a query. They work as on the application, but share one snapshot. */
export interface QueryDatabase extends Searchable {
  /** The start of this run, in Unix milliseconds. Use it instead of `Date.now()`, so that a repeated call reads the same ranges. */
  readonly now: number
  /** Reads the state of one actor, with its counters. */
  read<On extends Methods, State extends object>(
    actor: Actor<On, State>,
    key: string,
  ): Promise<Pick<ReadResult<State>, 'state'>>
  /** Lists the stored actors whose keys start with `prefix`. */
  list<On extends Methods, State extends object, Counters extends boolean = false>(
    actor: Actor<On, State>,
    prefix: string,
    options?: LiveListOptions<Counters> & FilterOptions<NoInfer<State>>,
  ): Promise<Listing<ListedState<State, Counters>>>
  /** Lists the actors that match a value or a range of an index. */
  find<Type extends Actor, Name extends IndexOf<Type>, Counters extends boolean = false>(
    actor: Type,
    index: Name,
    value: ValueOf<Type, Name> | IndexRange<ValueOf<Type, Name>>,
    options?: LiveListOptions<Counters> & FilterOptions<StateOf<Type>>,
  ): Promise<Listing<FoundState<Type, Counters>>>
  /** Reads a page of a collection. */
  entries<Type extends Actor, Name extends CollectionOf<Type>>(
    actor: Type,
    key: string,
    field: Name,
    options?: EntriesOptions,
  ): Promise<EntryPage<EntryOf<Type, Name>>>
  /** Runs the query again at this time, even without a change. The earliest call counts, and a past time is ignored. */
  expiresAt(time: Date | number): void
  /** Counts the stored actors whose keys start with `prefix`, by default all. */
  count(actor: Actor, prefix?: string): Promise<number>
  /** Counts the actors that match a value or a range of an index. */
  count<Type extends Actor, Name extends IndexOf<Type>>(
    actor: Type,
    index: Name,
    value: ValueOf<Type, Name> | IndexRange<ValueOf<Type, Name>>,
  ): Promise<number>
  /**
   * Counts and adds up the entries of a field index that match a value or a range, in groups. It reads no state. The groups are in the
   * order of `by`, and none is empty. Throws a `RangeError` above 250,000 entries or 10,000 groups.
   */
  readonly aggregate: Aggregate
  /** Whether the actor is stored. */
  exists(actor: Actor, key: string): Promise<boolean>
  /** Reads the phase, the progress and the outcome of a run. Resolves to undefined if the key is unknown or has expired. */
  runStatus<Of extends Steps>(
    type: Saga<Of>,
    key: string,
  ): Promise<RunSnapshot<RunResult<Of>, ProgressOf<Of>> | undefined>
  /**
   * Reads the values that a workflow has emitted since its start or its latest `continueAs`, by step. Each step has only the
   * values of its latest attempt. The result is empty if the key is unknown or has expired. Throws a `RangeError` above 1 MiB.
   */
  emitted<Value>(type: Emitting<Value>, key: string): Promise<StepOutput<Value>[]>
}

/** The reads of `app.query`, except `search`. A function that takes this type also accepts the `db` of a live query, a transaction and the application. */
export interface Database
  extends Omit<QueryDatabase, 'now' | 'expiresAt' | 'runStatus' | 'emitted' | 'search'> {}

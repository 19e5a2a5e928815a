/** The public types of the reads in a query function. */
import type { Actor, CollectionOf, EntryOf, IndexOf, Methods, ValueOf } from '../model/actors/definition.ts'
import type { EntriesOptions, EntryPage } from '../queries/entries.ts'
import type { FoundState, ListedState, Listing, ListOptionsWith } from '../queries/list.ts'
import type { IndexRange } from '../queries/query.ts'
import type { ReadResult } from '../queries/read.ts'

/** The options of `list` and `find` in a query. */
export interface LiveListOptions<Counters extends boolean>
  extends Omit<ListOptionsWith<Counters>, 'maxAgeMs'> {}

/** The reads of a query. They work as on the application, but share one snapshot. */
export interface QueryDatabase {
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
    options?: LiveListOptions<Counters>,
  ): Promise<Listing<ListedState<State, Counters>>>
  /** Lists the actors that match a value or a range of an index. */
  find<Type extends Actor, Name extends IndexOf<Type>, Counters extends boolean = false>(
    actor: Type,
    index: Name,
    value: ValueOf<Type, Name> | IndexRange<ValueOf<Type, Name>>,
    options?: LiveListOptions<Counters>,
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
}

/** `QueryDatabase` of `synod/strict`. Later releases may add members, so do not implement it. */
export interface ExtendedQueryDatabase extends QueryDatabase {
  /** Counts the stored actors whose keys start with `prefix`, by default all. */
  count(actor: Actor, prefix?: string): Promise<number>
  /** Counts the actors that match a value or a range of an index. */
  count<Type extends Actor, Name extends IndexOf<Type>>(
    actor: Type,
    index: Name,
    value: ValueOf<Type, Name> | IndexRange<ValueOf<Type, Name>>,
  ): Promise<number>
  /** Whether the actor is stored. */
  exists(actor: Actor, key: string): Promise<boolean>
}

/**
 * The argument of `app.query`. A function that takes this type also accepts the `db` of a live query, and the application of
 * `synod/strict`. Later releases may add members, so do not implement it.
 */
export interface Database extends Omit<ExtendedQueryDatabase, 'now' | 'expiresAt'> {}

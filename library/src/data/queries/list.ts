/** Lists actors page by page. Without `maxAgeMs`, a list includes every acknowledged change. */

import { ageBoundOf, readRules } from '@synod/cluster/client/read-options.ts'
import * as is from '@synod/cluster/config/option-rules.ts'
import { type OptionRules, optionCheck } from '@synod/cluster/config/unknown-options.ts'
import { rangeError } from '@synod/runtime/protocol'
import type { Actor, Methods, StateOf } from '../model/actors/definition.ts'
import { addRowsRead, type Caller } from '../model/environment.ts'
import type {
  FilterOptions,
  Listed,
  Listing,
  ListOptions,
  ListOptionsWith,
  LiveListOptions,
  Unreadable,
} from '../model/reads.ts'
import { withNext } from '../model/values/pages.ts'
import { intersect, maxPageBytes } from '../replica/seek.ts'
import { selectAtOffset } from './offset.ts'
import { findQuery, listQuery, type Paging, type Query } from './query.ts'
import { addCounters } from './read.ts'
import { causedBy } from './readable.ts'
import { type Item, longestList, type Merged } from './selection.ts'
import { readSnapshot } from './single-reads.ts'
import type { ListPorts } from './sources.ts'

/** Of `list` and `find` in a query or a transaction. */
export const listRules: OptionRules<LiveListOptions<boolean> & FilterOptions<object>> = {
  reverse: is.boolean,
  after: is.cursor,
  until: is.cursor,
  offset: is.integer(0),
  limit: is.limit(longestList),
  counters: is.boolean,
  allowIncomplete: is.boolean,
  filter: { ...is.callback, expected: "a function, like note => note.owner === 'ann'" },
  maxExamined: is.limit(longestList),
}
export const listSynonyms = {
  cursor: 'after',
  next: 'after',
  skip: 'offset',
  descending: 'reverse',
  pageSize: 'limit',
  where: 'filter',
} as const
const checkList = optionCheck<ListOptionsWith<boolean> & FilterOptions<object>>(
  'list',
  { ...readRules, ...listRules },
  listSynonyms,
)

/** Throws a `RangeError` if there are too many actors for a list without a `limit`, or if their states are too large. */
export async function list<On extends Methods, State extends object>(
  ports: ListPorts,
  actor: Actor<On, State>,
  prefix: string,
  options: ListOptions,
  caller: Caller,
): Promise<Listing<State>> {
  checkList(options)
  return run(
    ports,
    bounded(paging => listQuery(actor, prefix, paging), options),
    options,
    caller,
  )
}

/** The same for the actors that match a value or a range of an index. */
export async function find<Type extends Actor>(
  ports: ListPorts,
  actor: Type,
  name: string,
  match: unknown,
  options: ListOptions,
  caller: Caller,
): Promise<Listing<StateOf<Type>>> {
  checkList(options, 'find')
  return run(
    ports,
    bounded(paging => findQuery(actor, name, match, paging), options),
    options,
    caller,
  )
}

/**
 * [QF6] The options with which `app.list` or `app.find` runs as a query, or undefined if it has no filter.
 */
export function filteredOptions<State>(
  method: 'list' | 'find',
  options: ListOptionsWith<boolean> & FilterOptions<State>,
): (LiveListOptions<boolean> & FilterOptions<State>) | undefined {
  if (options?.filter === undefined) return undefined
  checkList(options, method)
  const { limit, after, until, offset, reverse, counters, allowIncomplete, filter, maxExamined } = options
  return { limit, after, until, offset, reverse, counters, allowIncomplete, filter, maxExamined }
}

/** Turns the page of a query into a result of the application. It is linearizable, so it meets any `maxAgeMs`. */
export function resultOf(page: Listing<object>, options: ListOptions): Listing<object> {
  return listing([...page], page.unreadable, ageBoundOf(options) && 0, page.next)
}

async function run<State extends object>(
  ports: ListPorts,
  query: Query,
  options: ListOptionsWith<boolean>,
  caller: Caller,
): Promise<Listing<State>> {
  const { limit = longestList + 1 } = options
  const bound = ageBoundOf(options)
  const canSkip = query.prefix !== '' || ports.groups.all.length === 1
  const paging = {
    query,
    limit,
    offset: options.offset ?? 0,
    canSkip,
    dueAt: caller.dueAt,
    usage: caller.usage,
  }
  const reads = options.counters === true ? 'counters' : 'states'
  const page = await readSnapshot(ports, { query, reads, bound, caller }, async reader => {
    const merged = await selectAtOffset(reader, paging)
    const states = pageOf<State>(query, merged, limit, bound && reader.ageMs)
    if (reads === 'counters') await addCounters(reader, query.actor, states, bound, caller)
    return states
  })
  addRowsRead(caller.usage, page.length)
  ports.omissions.check(query.actor, page.unreadable, options.allowIncomplete)
  return page
}

/** [OQ40] With `until`, the page ends where the following one starts. */
export function bounded(queryFor: (paging: Paging) => Query, options: ListOptions): Query {
  const query = queryFor(options)
  if (!options.until) return query
  const { from, to = '', reverse } = queryFor({ ...options, after: options.until, option: 'until' }).interval
  return { ...query, interval: reverse ? intersect(query.interval, to) : intersect(query.interval, '', from) }
}

/**
 * The first page of the merged rows. `onItem` sees each row that the page, or its error, depends on. With `mayBeShort`, the page
 * ends at the limit on its size instead of throwing.
 */
export function pageOf<State extends object>(
  query: Query,
  { items, unknown }: Merged,
  limit: number,
  ageMs: number | undefined,
  onItem?: (item: Item) => void,
  mayBeShort = false,
): Listing<State> {
  const { type } = query.actor
  const states: Listed<State>[] = []
  const unreadable = [...unknown]
  let bytes = 0
  // A selection that omits rows reaches one of these limits on its own.
  for (const item of items) {
    const { position, result, size } = item
    onItem?.(item)
    if ('state' in result) states.push(result as Listed<State>)
    else unreadable.push(result)
    bytes += size
    if (unreadable.length > longestList) throw causedBy(tooManyUnreadable(type, unreadable), unreadable)
    if (states.length > longestList) throw tooMany(type, query.prefix)
    if (bytes > maxPageBytes && !mayBeShort) throw tooLarge(states.length - 1)
    if (bytes > maxPageBytes || states.length >= limit)
      return listing(states, unreadable, ageMs, query.cursorAt(position))
  }
  return listing(states, unreadable, ageMs)
}

/** Programs compare and print lists, so the additional properties are not enumerable. */
export function listing<State extends object>(
  states: readonly Listed<State>[],
  unreadable: readonly Unreadable[],
  ageMs: number | undefined,
  next?: string,
): Listing<State> {
  if (ageMs !== undefined) Object.defineProperty(states, 'ageMs', { value: ageMs, writable: true })
  return Object.defineProperty(withNext(states, next), 'unreadable', { value: unreadable }) as never
}

function tooMany(type: string, prefix: string): RangeError {
  return rangeError(
    `there are more than ${longestList} ${type}${prefix && ` with the prefix ${prefix}`}: paginate with the options limit and after`,
  )
}

export function tooLarge(count: number): RangeError {
  return rangeError(
    `the list exceeds ${maxPageBytes >> 20} MB, or a quarter of the heap limit, after ${count} states: use a smaller limit, and paginate with the option after`,
  )
}

function tooManyUnreadable(type: string, [first]: readonly Unreadable[]): RangeError {
  return rangeError(
    `more than ${longestList} ${type} cannot be read, such as ${first?.key}: ${first?.reason}`,
  )
}

/** Lists actors page by page. Without `maxAgeMs`, a list includes every acknowledged change. */
import { sizeOf } from '@synod/actors'
import { type Json, rangeError, usageError } from '@synod/runtime/protocol'
import { ageBoundOf, type ReadOptions } from '../../client/read-options.ts'
import type { Actor, Methods, StateOf } from '../actors/definition.ts'
import { actorIn } from '../actors/keys.ts'
import type { Caller } from '../environment.ts'
import { encode } from './encoding.ts'
import { valueIn } from './index-values.ts'
import { findQuery, listQuery, type Query } from './query.ts'
import { type Listed, Readable, type Unreadable } from './readable.ts'
import { beyond, contains, maxPageBytes } from './seek.ts'
import { type ListPorts, sourceFor } from './sources.ts'

/** Order, pagination and staleness for `list` and `find`. */
export interface ListOptions extends ReadOptions {
  /** Returns the actors in descending order. */
  readonly reverse?: boolean | undefined
  /** `next` of the previous page. Except for a range, it may also be any key. */
  readonly after?: string | undefined
  /** The page size: 1 to 10,000. */
  readonly limit?: number | undefined
}

/** The result of `list` and `find`: an array of `Listed` entries. */
export interface Listing<State> extends ReadonlyArray<Listed<State>> {
  /** The stored actors that were omitted because this process cannot read their states. */
  readonly unreadable: readonly Unreadable[]
  /** Present if the page is full. Pass it as `after` to read the next page, which may be empty. */
  readonly next?: string
  /** With `maxAgeMs`: the list includes every change acknowledged more than this many milliseconds before the call. */
  readonly ageMs?: number
}

const longestList = 10_000

/** Throws a `RangeError` if there are too many actors for a list without a `limit`, or if their states are too large. */
export async function list<On extends Methods, State extends object>(
  ports: ListPorts,
  actor: Actor<On, State>,
  prefix: string,
  options: ListOptions,
  caller: Caller,
): Promise<Listing<State>> {
  return run(ports, new Readable(actor), listQuery(actor, prefix, options), options, caller)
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
  const query = findQuery(actor, name, match, options)
  const found = new Readable(actor as Actor<Methods, StateOf<Type>>, false, change => {
    const value = valueIn(actor, name, change)
    // A function that reads a clock or a variable may no longer give the indexed value.
    return value !== undefined && contains(query.interval, encode(value) + actorIn(change.row)?.key)
  })
  return run(ports, found, query, options, caller)
}

async function run<State extends object>(
  ports: ListPorts,
  found: Readable<State>,
  query: Query,
  options: ListOptions,
  caller: Caller,
): Promise<Listing<State>> {
  checkOptions(options)
  const { type } = query.actor
  const { states, unreadable } = found
  const { limit = longestList + 1 } = options
  const bound = ageBoundOf(options)
  const source = await sourceFor(ports, query, { bound, hasLimit: options.limit !== undefined }, caller)
  let { interval } = query
  let bytes = 0
  let skipped = 0
  for (;;) {
    // Pages grow with the skipped rows, so that a short list does not request them one by one.
    const pending = source.seek({
      ...interval,
      limit: limit - states.length + Math.min(skipped, longestList),
    })
    const { entries, unknown, more } = pending instanceof Promise ? await pending : pending
    if (interval === query.interval) for (const change of unknown) found.add(change)
    for (const entry of entries) {
      if (found.add(entry)) bytes += sizeOf(entry.kept as unknown as Json)
      else skipped += 1
      if (unreadable.length > longestList) throw tooManyUnreadable(type, unreadable)
      if (states.length > longestList) throw tooMany(type, query.prefix)
      if (bytes > maxPageBytes) throw tooLarge(states.length - 1)
      if (states.length >= limit) return listing(found, bound && source.ageMs, query.cursorAt(entry.position))
    }
    const last = entries.at(-1)
    if (!more || last === undefined) return listing(found, bound && source.ageMs)
    interval = beyond(interval, last.position)
  }
}

/** Programs compare and print lists, so the additional properties are not enumerable. */
function listing<State extends object>(
  { states, unreadable }: Readable<State>,
  ageMs: number | undefined,
  next?: string,
): Listing<State> {
  if (ageMs !== undefined) Object.defineProperty(states, 'ageMs', { value: ageMs })
  if (next !== undefined) Object.defineProperty(states, 'next', { value: next })
  return Object.defineProperty(states, 'unreadable', { value: unreadable }) as never
}

function checkOptions({ limit = longestList, reverse = false }: ListOptions): void {
  if (typeof reverse !== 'boolean') throw usageError('the option reverse must be true or false')
  if (!(Number.isInteger(limit) && limit >= 1 && limit <= longestList)) {
    throw rangeError(`the limit of a list is ${limit}: use 1 to ${longestList}`)
  }
}

function tooMany(type: string, prefix: string): RangeError {
  return rangeError(
    `there are more than ${longestList} ${type}${prefix && ` with the prefix ${prefix}`}: paginate with the options limit and after`,
  )
}

function tooLarge(count: number): RangeError {
  return rangeError(
    `the list exceeds ${maxPageBytes >> 20} MB after ${count} states: use a smaller limit, and paginate with the option after`,
  )
}

function tooManyUnreadable(type: string, [first]: readonly Unreadable[]): RangeError {
  return rangeError(
    `more than ${longestList} ${type} cannot be read, such as ${first?.key}: ${first?.reason}`,
  )
}

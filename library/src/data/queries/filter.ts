import { rangeError, usageError } from '@synod/runtime/protocol'
import type { FilterOptions, Listed, Listing, Unreadable } from '../model/reads.ts'
import { copyValue } from '../model/values/value.ts'
import { beyond } from '../replica/seek.ts'
import { listing } from './list.ts'
import type { Query } from './query.ts'
import { longestList } from './selection.ts'

export const filterLimits = { examined: longestList, pageRows: 1_000 } as const

/** A page with the position of each of its actors, so that a filtered page can end at any of them. */
export interface PositionedPage extends Listing<object> {
  readonly positions: readonly string[]
  /** The position of `next`. */
  readonly end: string
}

export interface FilterPorts {
  page(query: Query, limit: number): Promise<PositionedPage>
  /** The number of rows that the reader can still return, if it has a limit. */
  remainingRows(): number | undefined
  /** [QF5] The size of the first page, for each filter that has needed several in an earlier pass of the same query. */
  readonly firstPageRows: Map<string, number> | undefined
}

export interface FilterRequest {
  readonly query: Query
  readonly filter: NonNullable<FilterOptions<object>['filter']>
  /** Undefined for all matches. */
  readonly limit: number | undefined
  readonly offset: number
  readonly maxExamined: number | undefined
}

/** The states in the result are copies. */
export async function filteredPage(ports: FilterPorts, request: FilterRequest): Promise<Listing<object>> {
  const { query, filter, limit, offset, maxExamined } = request
  // A short page could end among the skipped matches, and its cursor does not say how many remain to be skipped.
  if (maxExamined !== undefined && offset > 0)
    throw usageError('maxExamined cannot be combined with offset: paginate with the option after')
  const id = JSON.stringify([query.actor.type, query.index, query.interval, limit, offset])
  const matches: Listed<object>[] = []
  const unreadable = new Map<string, Unreadable>()
  // One row beyond the default bound tells a range of exactly that size from a larger one.
  const bound = maxExamined ?? filterLimits.examined + 1
  let [examined, skipped] = [0, 0]
  const firstRows =
    ports.firstPageRows?.get(id) ?? Math.min(filterLimits.pageRows, offset + (limit ?? Infinity))
  const result = (position?: string): Listing<object> => {
    // The spare rows replace the matches that concurrent writes remove.
    if (examined > firstRows) ports.firstPageRows?.set(id, Math.min(longestList, Math.ceil(1.25 * examined)))
    return listing(matches, [...unreadable.values()], undefined, position && query.cursorAt(position))
  }

  for (let rest = query, size = firstRows; ; size = Math.min(2 * size, filterLimits.pageRows)) {
    const rows = Math.max(1, Math.min(size, bound - examined, ports.remainingRows() ?? size))
    const page = await ports.page(rest, rows)
    for (const actor of page.unreadable) unreadable.set(actor.key, actor)
    for (const [at, stored] of page.entries()) {
      if (++examined > filterLimits.examined) throw tooManyExamined(query, skipped + matches.length)
      // The filter may change its argument, and a later pass reads the same page.
      const actor = copyValue(stored) as Listed<object>
      if (!passes(filter, actor)) continue
      if (skipped < offset) skipped++
      else if (matches.push(actor) === limit) return result(page.positions[at])
    }
    if (page.next === undefined) return result()
    if (examined >= bound) return result(page.end)
    rest = { ...query, interval: beyond(query.interval, page.end) }
  }
}

function passes(filter: FilterRequest['filter'], { key, state }: Listed<object>): boolean {
  const result: unknown = filter(state, key)
  // A promise is truthy, so an async filter would match every actor.
  if (typeof (result as PromiseLike<unknown> | undefined)?.then !== 'function') return Boolean(result)
  // The error below replaces a rejection, which would otherwise be unhandled and end the process.
  Promise.resolve(result).catch(() => undefined)
  throw usageError('the filter has returned a promise: read what it needs first, and return true or false')
}

function tooManyExamined({ actor }: Query, matches: number): RangeError {
  return rangeError(
    `the filter has examined ${filterLimits.examined} ${actor.type}, of which ${matches} matched: use a more selective index, or pass maxExamined and paginate with the option after`,
  )
}

/** Counts the actors that `list` or `find` would return. It reads page by page, so that its memory use is bounded (OQ21). */
import { DefiniteError } from '../../client/errors.ts'
import type { Caller } from '../model/environment.ts'
import { beyond, type Interval, maxPageBytes } from '../replica/seek.ts'
import type { Query } from './query.ts'
import { inOrder } from './selection.ts'
import { type ListPorts, select } from './sources.ts'

export const countLimits = { pageRows: 1_000 } as const

interface CountedPage {
  readonly count: number
  /** Undefined after the last page. */
  readonly rest?: Interval
}

/** `call` gives each page its own deadline. */
export async function count(
  query: Query,
  portsFor: (caller: Caller) => ListPorts,
  call: (read: (caller: Caller) => Promise<CountedPage>) => Promise<CountedPage>,
): Promise<number> {
  let total = 0
  for (let interval: Interval | undefined = query.interval; interval !== undefined; ) {
    const next: Query = { ...query, interval }
    const page = await call(caller => countPage(portsFor(caller), next, caller))
    total += page.count
    interval = page.rest
  }
  return total
}

async function countPage(ports: ListPorts, query: Query, caller: Caller): Promise<CountedPage> {
  const limit = countLimits.pageRows
  const { selections } = await select(ports, { query, limit, bound: undefined, caller })
  const items = inOrder(
    selections.flatMap(selection => selection.items),
    query.interval,
  )
  // Only the index function can tell whether a row matches, but a `list` needs no more than its key.
  const unreadable =
    query.index === undefined ? [] : items.flatMap(({ result }) => ('reason' in result ? [result] : []))
  const [unknown] = [...selections.flatMap(selection => selection.unknown), ...unreadable]
  if (unknown !== undefined)
    throw new DefiniteError(
      `the count is unknown, because ${query.actor.type} ${unknown.key} cannot be read: ${unknown.reason}`,
    )
  let bytes = 0
  // A selection that omits rows reaches one of these limits on its own.
  for (const [at, { position, size }] of items.entries()) {
    bytes += size
    if (at + 1 === limit || bytes > maxPageBytes)
      return { count: at + 1, rest: beyond(query.interval, position) }
  }
  return { count: items.length }
}

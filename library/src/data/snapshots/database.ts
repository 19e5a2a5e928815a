/** The `db` of a query. It reduces its reads to three: rows by key, pages of a range, and counts. */

import type { Found, OnKey } from '@synod/cluster/client/optimistic-retry.ts'
import * as is from '@synod/cluster/config/option-rules.ts'
import { checkOptions, invalidOption } from '@synod/cluster/config/unknown-options.ts'
import type { Pacing } from '../budget/time-slices.ts'
import { loadDefaults } from '../calls/version-record.ts'
import type { Actor } from '../model/actors/definition.ts'
import { checkKey } from '../model/actors/keys.ts'
import type { Registry } from '../model/actors/registry.ts'
import { rowsOf, stateWithCounters, storedActorOf } from '../model/actors/stored-actor.ts'
import type { AggregateOptions } from '../model/aggregates.ts'
import { addRowsRead, type CallUsage } from '../model/environment.ts'
import type { EntriesOptions, FilterOptions, Listed, LiveListOptions, QueryDatabase } from '../model/reads.ts'
import { copyValue } from '../model/values/value.ts'
import { Aggregation } from '../queries/aggregate.ts'
import { readEmitted } from '../queries/emitted.ts'
import { readEntries } from '../queries/entries.ts'
import { filteredPage, type PositionedPage } from '../queries/filter.ts'
import { bounded, listing, listRules, listSynonyms } from '../queries/list.ts'
import { countQuery, findQuery, listQuery, type Paging, type Query } from '../queries/query.ts'
import { addCounters, exists } from '../queries/read.ts'
import { readRunStatus } from '../queries/run-status.ts'
import { longestList } from '../queries/selection.ts'
import type { ListPorts } from '../queries/sources.ts'
import { type Rank, rejectSearch, search, searchScope } from './search.ts'

export interface Reader {
  rows(keys: readonly OnKey[]): Promise<readonly Found[]>
  /** [QF4] With `mayBeShort`, a page that is too large may end early, with `next`. */
  page(
    query: Query,
    limit: number,
    offset: number,
    usage?: CallUsage,
    mayBeShort?: boolean,
  ): Promise<PositionedPage>
  count(query: Query, usage?: CallUsage, aggregation?: Aggregation): Promise<number>
  /** Only a pass has it, and records what the search depends on. */
  rank?: Rank
  /** The number of further rows that it can return, if it has such a limit. */
  readonly remainingRows?: number
  /** [QF5] Shared by the passes of a query. */
  readonly firstPageRows?: Map<string, number>
  expiresAtMs: number
  /** In Unix milliseconds. */
  readonly startedAtMs: number
}

type Options = LiveListOptions<boolean> & FilterOptions<never>

/** The reader has its own timeout. */
const caller = { dueAt: Number.POSITIVE_INFINITY }

export interface DatabasePorts {
  readonly registry: Registry
  readonly lists: Pick<ListPorts, 'store' | 'omissions'>
}

const loadTimeoutMs = 5_000

export function databaseOf(
  reader: Reader,
  { registry, lists }: DatabasePorts,
  pacing: Pacing,
  usage?: CallUsage,
): QueryDatabase {
  /** Calls `read` synchronously if it can, so that a read sees exactly the writes that its transaction has made before it. */
  function withDefaults<Result>(actor: Actor, read: (actor: Actor) => Promise<Result>): Promise<Result> {
    const dueAt = lists.store.environment.nowMs() + loadTimeoutMs
    return loadDefaults(lists.store, actor, { dueAt })?.then(() => read(actor)) ?? read(actor)
  }

  const rows = (keys: readonly OnKey[]): Promise<readonly Found[]> => reader.rows(keys)
  const store = {
    read: rows,
    readRows: rows,
    readRowsWithin: async (keys: readonly OnKey[]) => ({ values: await rows(keys), ageMs: 0 }),
  }

  async function readPage(
    query: Query,
    limit: number,
    offset: number,
    mayBeShort = false,
  ): Promise<PositionedPage> {
    const page = await reader.page(query, limit, offset, usage, mayBeShort)
    addRowsRead(usage, page.length)
    return page
  }

  async function select(
    method: string,
    queryFor: (paging: Paging) => Query,
    options: Options = {},
  ): Promise<never> {
    checkOptions(method, options, listRules, listSynonyms)
    const { offset = 0 } = options
    const query = bounded(queryFor, options)
    const { filter, maxExamined } = options as FilterOptions<object>
    const { limit } = options
    const page = await withDefaults(query.actor, () =>
      filter === undefined
        ? readPage(query, limit ?? longestList + 1, offset)
        : filteredPage(
            {
              page: (rest, rows) => readPage(rest, rows, 0, true),
              remainingRows: () => reader.remainingRows,
              firstPageRows: reader.firstPageRows,
            },
            { query, filter, limit, offset, maxExamined },
          ),
    )
    lists.omissions.check(query.actor, page.unreadable, options.allowIncomplete)
    // The function may change its states, and a later pass reads the same page.
    const copy = (filter === undefined ? copyValue(page) : [...page]) as Listed<object>[]
    if (options.counters === true) await addCounters(store, query.actor, copy, undefined, caller)
    return listing(copy, page.unreadable, undefined, page.next) as never
  }

  async function read(actor: Actor, key: string): Promise<never> {
    checkKey(actor.type, key)
    addRowsRead(usage, 1)
    const stored = storedActorOf(actor, await withDefaults(actor, () => rows(rowsOf(actor, key))))
    return { state: stateWithCounters(actor, key, stored) } as never
  }

  async function count(actor: Actor, scope: string, match: readonly unknown[]): Promise<number> {
    const query = countQuery(registry, actor, scope, match)
    return withDefaults(query.actor, () => reader.count(query, usage))
  }

  async function aggregate(
    actor: Actor,
    index: string,
    match: unknown,
    options?: AggregateOptions,
  ): Promise<object[]> {
    const query = findQuery(registry.require(actor), index, match, {})
    const aggregation = new Aggregation(query, options)
    await withDefaults(query.actor, () => reader.count(query, usage, aggregation))
    return aggregation.result
  }

  async function entries(actor: Actor, key: string, field: string, options: EntriesOptions): Promise<object> {
    const page = await readEntries(store, { actor, key, field }, options, caller)
    addRowsRead(usage, page.entries.length)
    return page
  }

  async function searchIn(
    ...[given, index, prefix, text, options]: [Actor, string, string, string, (object | undefined)?]
  ): Promise<unknown> {
    const scope = searchScope(registry.require(given), index, prefix)
    const ports = {
      rank: reader.rank?.bind(reader) ?? rejectSearch,
      rows,
      omissions: lists.omissions,
      pacing,
      usage,
    }
    return withDefaults(scope.actor, () => search(ports, scope, text, options))
  }

  function paced(read: Promise<unknown>): Promise<never> {
    const result = pauseAfter(read, pacing)
    // A read can fail while the function awaits another one. The function gets the error when it awaits this one.
    result.catch(() => undefined)
    return result as Promise<never>
  }

  return {
    now: reader.startedAtMs,
    read: (actor, key) => paced(read(registry.prefer(actor), key)),
    list: (actor, prefix, options) =>
      paced(select('list', paging => listQuery(registry.prefer(actor), prefix, paging), options)),
    find(actor, index, value, options) {
      const queryFor = (paging: Paging): Query => findQuery(registry.require(actor), index, value, paging)
      return paced(select('find', queryFor, options))
    },
    entries: (actor, key, field, options = {}) =>
      paced(withDefaults(registry.prefer(actor), own => entries(own, key, field, options))),
    count: (actor: Actor, scope: string = '', ...match: unknown[]) => paced(count(actor, scope, match)),
    aggregate: (actor, index, match, options) => paced(aggregate(actor, index, match, options)),
    exists(actor, key) {
      addRowsRead(usage, 1)
      return paced(exists(store, registry.prefer(actor), key, caller))
    },
    runStatus: (type, key) => paced(readRunStatus(rows, type, key)),
    emitted: (type, key) => paced(readEmitted(lists.store, rows, type, key)),
    search: (...args) => paced(searchIn(...args)),
    expiresAt(time) {
      if (Number.isNaN(Number(time)))
        throw invalidOption('expiresAt: the time', time, `use ${is.date.expected}`)
      if (Number(time) >= reader.startedAtMs) reader.expiresAtMs = Math.min(reader.expiresAtMs, Number(time))
    },
  }
}

async function pauseAfter(read: Promise<unknown>, pacing: Pacing): Promise<unknown> {
  try {
    return await read
  } finally {
    const pause = pacing.pause()
    if (pause !== undefined) await pause
  }
}

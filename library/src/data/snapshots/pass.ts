/**
 * The reads of one call of a query function (SPEC.md, SN1 to SN4). Replicas keep no old versions, so each read sees the rows of its
 * own moment. The pass records the changes since its start, which tell afterwards whether the reads form a snapshot.
 */

import { AccessDenied, Unavailable } from '@synod/cluster/client/errors.ts'
import type { Found, OnKey } from '@synod/cluster/client/optimistic-retry.ts'
import { getOrCreate, type Json, StorageError } from '@synod/runtime/protocol'
import { loadNewerVersions } from '../calls/version-record.ts'
import type { Group } from '../groups/groups.ts'
import { actorIn, rowKey } from '../model/actors/keys.ts'
import type { Change } from '../model/actors/row.ts'
import type { Caller, CallUsage } from '../model/environment.ts'
import type { Aggregation } from '../queries/aggregate.ts'
import { count, countLimits } from '../queries/count.ts'
import type { PositionedPage } from '../queries/filter.ts'
import { pageOf } from '../queries/list.ts'
import { type OffsetPorts, offsetLimits, selectAtOffset } from '../queries/offset.ts'
import type { Query } from '../queries/query.ts'
import { selectRemotely } from '../queries/remote-selection.ts'
import type { Item, Selection } from '../queries/selection.ts'
import { selectLocally } from '../queries/sources.ts'
import type { Commit, RowChange } from '../replica/change-stream.ts'
import { keysWithPrefix, readBytesOf, type Skip, through } from '../replica/seek.ts'
import type { Ticket } from '../watch/freshness.ts'
import type { Tail } from '../watch/tail.ts'
import type { Reader } from './database.ts'
import { isAffected, type ReadRange, type ReadSet } from './dependencies.ts'
import type { Ranker, Ranking, RankRequest, SearchScope } from './search.ts'
import type { Source, SourcePorts } from './source.ts'

export interface PassPorts {
  readonly reads: SourcePorts & { readonly searches: Ranker }
  readonly sources: ReadonlyMap<Group, Source>
  /** For the rows that a pass holds, and separately for the changes that it records. */
  readonly maxReadBytes: number
  /** For a function that reads more than that. */
  sizeError(): Error
  /** `heldBytes` of the pass has increased. Returns an error if the other runs leave no memory for that. */
  memoryError(pass: Pass): Unavailable | undefined
}

/** Rows as of the start of a pass, and those that it loads. */
interface Cache {
  /** Of the first pass. */
  readonly startedAtMs: number
  bytes: number
  readonly rows: Map<string, Found>
  readonly pages: Map<string, { readonly type: string; readonly group: Group; readonly selection: Selection }>
  /** [SN3] When each source last supplied something that is in the cache. */
  readonly suppliedAt: Map<Source, Ticket>
  /** [SN4] The counts whose matches fit into one page. */
  readonly smallCounts: Set<string>
  /** [QF5] For the filters that have needed several pages. */
  readonly firstPageRows: Map<string, number>
}

type ReadKind = 'rows' | 'page'

const rowOverheadBytes = 100
/** Also for a page without rows, so that a loop over empty ranges reaches the limit. */
const pageOverheadBytes = 400
const readTimeoutMs = 5_000
const untrustedVersionRetryMs = 2_000

export class Pass implements Reader {
  /** The requests in progress. They can outlive the function. */
  readonly loads = new Set<Promise<unknown>>()
  expiresAtMs = Number.POSITIVE_INFINITY
  readonly sources = new Set<Source>()
  readBytes = 0
  /** Why the pass has no result, even if the function has caught the error. */
  failure: Error | undefined
  readonly #ports: PassPorts
  readonly #number: number
  readonly #cache: Cache
  readonly #startedAt: Ticket
  readonly #startTickets: ReadonlyMap<Source, Ticket>
  readonly #rows = new Set<string>()
  readonly #ranges: ReadRange[] = []
  /** The range of each count of unread entries in one group. */
  readonly #counted: ReadRange[] = []
  /** A change in these makes the result outdated, but leaves it valid. */
  readonly #searched: ReadRange[] = []
  #lastSearch: SearchScope | undefined
  /** By range, limit and offset, so that a repeated read takes no further memory. */
  readonly #listings = new Map<string, Promise<PositionedPage>>()
  /** Those in progress, by their keys, so that concurrent reads of one row load it once. */
  readonly #requests = new Map<string, Promise<readonly Found[]>>()
  /** Every change since the start, in order. A row that has entered a range and left it again shows only in the earlier one. */
  readonly #changes: RowChange[] = []
  readonly #changedRows = new Set<string>()
  readonly #changedTypes = new Set<string>()
  #changedBytes = 0
  /** Loads that may be ahead of their source. Each can tell, once that has caught up, whether it differs from the start. */
  readonly #unverified = new Map<() => boolean, Source>()
  /** The sources in which a load may have seen a change since the start. */
  readonly #moved = new Set<Source>()
  /** The sources of which it has read only one page, which is a snapshot in itself. */
  readonly #singlePages = new Set<Source>()
  /** Whether it has loaded a page of rows, as opposed to taking it from the cache. */
  #hasLoadedPage = false
  #isOver = false

  constructor(
    ports: PassPorts,
    number = 0,
    cache: Cache = {
      startedAtMs: Date.now(),
      bytes: 0,
      rows: new Map(),
      pages: new Map(),
      suppliedAt: new Map(),
      smallCounts: new Set(),
      firstPageRows: new Map(),
    },
  ) {
    this.#ports = ports
    this.#number = number
    this.#cache = cache
    this.#startedAt = ports.reads.freshness.now()
    this.#startTickets = new Map(Array.from(ports.sources.values(), source => [source, source.currentAt]))
  }

  get startedAtMs(): number {
    return this.#cache.startedAtMs
  }

  get firstPageRows(): Map<string, number> {
    return this.#cache.firstPageRows
  }

  /** Includes the rows of the earlier passes. */
  get heldBytes(): number {
    return this.#cache.bytes
  }

  /** After `verify`: whether no read can have seen a change since the start. */
  get isAsOfStart(): boolean {
    return this.#moved.size === 0
  }

  get reads(): ReadSet {
    return { rows: [...this.#rows], ranges: [...this.#ranges, ...this.#counted, ...this.#searched] }
  }

  /** Describes the build that its latest search is waiting for. */
  get searchProgress(): string | undefined {
    return this.#lastSearch && this.#ports.reads.searches.progressOf(this.#lastSearch)
  }

  record({ changes, size }: Commit): void {
    this.#changedBytes += size + rowOverheadBytes * changes.length
    if (this.#changedBytes > this.#ports.maxReadBytes)
      this.failure ??= new Unavailable('too much data has changed during the run')
    if (this.failure !== undefined) return
    for (const change of changes) {
      this.#changes.push(change)
      this.#changedRows.add(change.row)
      this.#changedTypes.add(typeOf(change.row))
    }
  }

  async rows(keys: readonly OnKey[]): Promise<readonly Found[]> {
    const { groups } = this.#ports.reads
    const { rows } = this.#cache
    this.#requireMemory()
    for (const { key } of keys) this.#rows.add(key)
    const load = async ([group, own]: [Group, OnKey[]]): Promise<void> => {
      const source = this.#ports.sources.get(group) as Source
      const missing = own.filter(({ key }) => !rows.has(key))
      if (missing.length === 0) return this.#use(source, 'rows')
      const add = (key: string, found: Found | undefined): void => {
        if (rows.has(key)) return
        const row = found ?? group.changeStream.found(key)
        this.#addBytes(Math.max(key.length, rowOverheadBytes) + readBytesOf(row.value))
        rows.set(key, row)
      }
      const found = await this.#load(
        source,
        'rows',
        missing.map(({ key }) => typeOf(key)),
        (tail, caller) => {
          if (!tail.isLocal()) return this.#request(missing, caller)
          // [OQ70] Each row is counted before the next one is loaded, also by a concurrent read.
          for (const { key } of missing) add(key, undefined)
          return []
        },
        () => missing.some(({ key }) => this.#changedRows.has(key)),
      )
      for (const [at, { key }] of missing.entries()) add(key, found[at])
    }
    await Promise.all(
      Array.from(
        Map.groupBy(keys, ({ key }) => groups.of(key)),
        load,
      ),
    )
    return keys.map(({ key }) => rows.get(key) as Found)
  }

  /** [OQ70] A member refuses a batch of large rows early, and then paces their reads. Single reads it would load all at once. */
  #request(keys: readonly OnKey[], caller: Caller): Promise<readonly Found[]> {
    const id = JSON.stringify(keys)
    return getOrCreate(this.#requests, id, () =>
      this.#ports.reads.store.readRows(keys, caller).finally(() => this.#requests.delete(id)),
    )
  }

  page(
    query: Query,
    limit: number,
    offset: number,
    usage?: CallUsage,
    mayBeShort = false,
  ): Promise<PositionedPage> {
    this.#requireMemory()
    const key = JSON.stringify([
      query.actor.type,
      query.index,
      query.prefix,
      query.interval,
      limit,
      offset,
      mayBeShort,
    ])
    return getOrCreate(this.#listings, key, () => this.#readPage(query, limit, offset, usage, mayBeShort))
  }

  async #readPage(
    query: Query,
    limit: number,
    offset: number,
    usage: CallUsage | undefined,
    mayBeShort: boolean,
  ): Promise<PositionedPage> {
    const { store, groups } = this.#ports.reads
    const { actor, index, interval } = query
    const needed = groups.ofKeys(actor.type, query.prefix)
    const range = { actor, index, interval, isCounted: false }
    this.#ranges.push(range)
    const read: OffsetPorts['read'] = async (rest, size, skip) => {
      const selections = await Promise.all(needed.map(group => this.#select(group, rest, size, skip)))
      if (typeof selections[0]?.skipped === 'number') range.isCounted = true
      return selections
    }
    let end = ''
    const onItem = ({ row, position }: Item): void => {
      if (index !== undefined) this.#rows.add(row)
      end = position
    }
    // [SN1] Changes can only be applied to rows that were read, so later passes read the rows before the page.
    const canSkip = needed.length === 1 && (this.#number === 0 || offset > offsetLimits.pageRows)
    const merged = await selectAtOffset(
      { environment: store.environment, read, onSkipped: onItem },
      { query, limit, offset, canSkip, dueAt: Number.POSITIVE_INFINITY, usage },
    )
    const positions: string[] = []
    const onPageItem = (item: Item): void => {
      onItem(item)
      if ('state' in item.result) positions.push(item.position)
    }
    const page = pageOf<object>(query, merged, limit, undefined, onPageItem, mayBeShort)
    for (const { key } of page.unreadable) this.#rows.add(rowKey(actor.type, key))
    if (page.next !== undefined) range.interval = through(interval, end)
    return Object.defineProperties(page, {
      positions: { value: positions },
      end: { value: end },
    }) as PositionedPage
  }

  /** [SN4] A count depends on the entries of its range, or on the actors of its prefix, and is repeated after a change. */
  async count(query: Query, usage?: CallUsage, aggregation?: Aggregation): Promise<number> {
    const { actor, index, interval } = query
    const { smallCounts } = this.#cache
    const needed = this.#ports.reads.groups.ofKeys(actor.type, query.prefix)
    const key = JSON.stringify([actor.type, index, interval])
    const readsRows = smallCounts.has(key) && (needed.length > 1 || !needed[0]?.isHere)
    this.#addBytes(pageOverheadBytes)
    const select = async (
      group: Group,
      rest: Query,
      limit: number,
      skip: Skip | undefined,
    ): Promise<Selection> => {
      const selection = await this.#select(group, rest, limit, readsRows ? undefined : skip)
      for (const { row } of index === undefined ? [] : selection.items) this.#rows.add(row)
      for (const unknown of selection.unknown) this.#rows.add(rowKey(actor.type, unknown.key))
      if (selection.skipped === undefined) this.#ranges.push({ actor, index, interval: rest.interval })
      else if (selection.skipped !== 'pending')
        this.#counted.push({ actor, index, interval, isCounted: true })
      return selection
    }
    const total = await count(
      query,
      (...step) => Promise.all(needed.map(group => select(group, ...step))),
      usage,
      aggregation,
    ).catch((error: unknown) => {
      // The cache of this pass has the failed scan.
      if (error instanceof Unavailable) this.failure ??= error
      throw error
    })
    // The cache keeps the groups until the run ends.
    if (aggregation !== undefined) this.#addBytes(aggregation.bytes)
    if (total < countLimits.pageRows) smallCounts.add(key)
    return total
  }

  /** It follows the type first, so that it records every write that the ranking can lack. */
  async rank(request: RankRequest): Promise<Ranking> {
    const { reads, sources } = this.#ports
    const { actor, index, prefix } = request.scope
    this.#addBytes(pageOverheadBytes)
    this.#searched.push({ actor, index: undefined, search: index, interval: keysWithPrefix(prefix, false) })
    this.#lastSearch = request.scope
    const follow = (group: Group): Promise<void> =>
      this.#load(
        sources.get(group) as Source,
        'rows',
        [actor.type],
        () => undefined,
        () => false,
        true,
      )
    await Promise.all(reads.groups.ofKeys(actor.type, prefix).map(follow))
    try {
      const ranking = await reads.searches.rank(request, reads.store.environment.nowMs() + readTimeoutMs)
      return this.#isOver ? await never() : ranking
    } catch (error) {
      return this.#fail(error)
    }
  }

  async #select(group: Group, query: Query, limit: number, skip: Skip | undefined): Promise<Selection> {
    const selection = await this.#selectCached(group, query, limit, skip)
    const { store } = this.#ports.reads
    const dueAt = store.environment.nowMs() + readTimeoutMs
    const loading = loadNewerVersions(store, query.actor, selection.versions, { dueAt })
    if (loading !== undefined) await loading
    // [FI7] The cause ends with a change of the record, or of a row that the pass has not read.
    if (selection.versionErrors.length > 0)
      this.expiresAtMs = Math.min(this.expiresAtMs, Date.now() + untrustedVersionRetryMs)
    return selection
  }

  async #selectCached(group: Group, query: Query, limit: number, skip: Skip | undefined): Promise<Selection> {
    const { type } = query.actor
    const source = this.#ports.sources.get(group) as Source
    const key = JSON.stringify([group.name, type, query.index, query.interval, limit, skip])
    const cached = this.#cache.pages.get(key)?.selection
    if (cached !== undefined && (cached.skipped !== undefined || cached.covers(limit))) {
      this.#use(source, 'page')
      return cached
    }
    let countedBytes = 0
    const account = ({ bytes, size }: Selection): void => {
      const addedBytes = pageOverheadBytes + key.length + bytes + rowOverheadBytes * size - countedBytes
      countedBytes += addedBytes
      this.#addBytes(addedBytes)
    }
    const onBatch = (selection: Selection): void => {
      if (this.#isOver) throw new Unavailable('the run has ended')
      account(selection)
    }
    const read = (tail: Tail, caller: Caller): Selection | Promise<Selection> => {
      // Later passes read spare rows, which replace those that concurrent writes remove from the page.
      const request = { query, limit: limit + 4 ** this.#number - 1, skip, caller, onBatch }
      // Writes get in during a pause, so a later pass could fail as often as it pauses.
      if (tail.isLocal()) return selectLocally(group, request, this.#number === 0)
      return selectRemotely(
        this.#ports.reads.remote,
        { group, point: tail.point, member: source.probe.member },
        request,
      )
    }
    // Any changed row of the type may have left the range.
    const hasChanged = (): boolean => this.#changedTypes.has(type)
    const isCounted = skip !== undefined && query.index !== undefined
    const selection = await this.#load(source, 'page', [type], read, hasChanged, isCounted)
    account(selection)
    this.#hasLoadedPage ||= selection.skipped === undefined
    if (selection.skipped !== 'pending') this.#cache.pages.set(key, { type, group, selection })
    return selection
  }

  /** Only for a source that is followed. The result would wait forever for a read point of any other. */
  #use(source: Source, kind: ReadKind): void {
    if (kind === 'page' && !this.sources.has(source)) this.#singlePages.add(source)
    else this.#singlePages.delete(source)
    this.sources.add(source)
  }

  async #load<Result>(
    source: Source,
    kind: ReadKind,
    types: readonly string[],
    read: (tail: Tail, caller: Caller) => Result | Promise<Result>,
    hasChanged: () => boolean,
    isCounted = false,
  ): Promise<Result> {
    try {
      await source.probe.starting
      if (this.#isOver) return await never()
      this.#requireMemory()
      this.#use(source, kind)
      const dueAt = this.#ports.reads.store.environment.nowMs() + readTimeoutMs
      const pending = read(source.follow(types, isCounted), { dueAt })
      if (hasChanged() || types.some(type => source.followedSince(type) > this.#startedAt))
        this.#moved.add(source)
      this.#onSupplied(source)
      if (!(pending instanceof Promise)) return pending
      this.#unverified.set(hasChanged, source)
      this.loads.add(pending)
      const result = await pending.finally(() => this.loads.delete(pending))
      if (this.#isOver) return await never()
      this.#onSupplied(source)
      return result
    } catch (error) {
      return this.#fail(error)
    }
  }

  #fail(error: unknown): Promise<never> {
    if (this.#isOver) return never()
    if (error instanceof Unavailable || error instanceof AccessDenied || error instanceof StorageError)
      this.failure ??= error
    throw error
  }

  #onSupplied(source: Source): void {
    this.#cache.suppliedAt.set(source, this.#ports.reads.freshness.now())
  }

  #addBytes(bytes: number): void {
    this.readBytes += bytes
    this.#cache.bytes += bytes
    this.#requireMemory()
    if (bytes > 0) this.failure ??= this.#ports.memoryError(this)
    if (this.failure !== undefined) throw this.failure
  }

  /** A function may catch these errors and continue to read, which must not take further memory. */
  #requireMemory(): void {
    if (this.failure !== undefined) throw this.failure
    if (this.readBytes > this.#ports.maxReadBytes) throw this.#ports.sizeError()
  }

  /** Reads that the function has not awaited never complete. */
  close(): void {
    this.#isOver = true
  }

  /** Frees its rows. The stack of an error refers to the pass, and would keep them for as long as the error lives. */
  discard(): void {
    this.#cache.rows.clear()
    this.#cache.pages.clear()
    this.#cache.bytes = 0
    this.#listings.clear()
    this.#changes.length = 0
  }

  /**
   * Resolves when the pass has recorded every change that its reads can have seen, and every change that was acknowledged
   * before `since`. Across groups, that includes the causes of what it has read (SN2).
   */
  async verify(since: Ticket = 0): Promise<void> {
    const behind = [...this.sources].filter(({ currentAt }) => this.sources.size > 1 || currentAt < since)
    await Promise.all(Array.from(new Set([...this.#unverified.values(), ...behind]), source => source.sync()))
    for (const [hasChanged, source] of this.#unverified) if (hasChanged()) this.#moved.add(source)
  }

  /**
   * After `verify`: `now` if the reads are a snapshot of the present, a ticket if they are an earlier one, and otherwise
   * undefined.
   */
  snapshotAt(): 'now' | Ticket | undefined {
    if (this.#changes.length === 0 || !isAffected(this.reads, this.#changes)) return 'now'
    // A ranking includes every write that was acknowledged before the start.
    if (this.#searched.length > 0 && !isAffected(this.#snapshotReads, this.#changes))
      return Math.min(this.#startedAt, ...Array.from(this.sources, ({ currentAt }) => currentAt))
    const isPerGroup = [...this.#moved].every(source => this.#singlePages.has(source)) || this.#isAsOfCount()
    if (!isPerGroup) return undefined
    if (this.sources.size > 1 && !this.#isConsistentAcrossGroups()) return undefined
    return Math.min(...Array.from(this.sources, source => this.#startTickets.get(source) ?? 0))
  }

  get #snapshotReads(): ReadSet {
    const { rows, ranges } = this.reads
    return { rows, ranges: ranges.filter(({ search }) => search === undefined) }
  }

  /** [SN4] If nothing else has changed, all reads are a snapshot of the moment of their only count. */
  #isAsOfCount(): boolean {
    // A row may have left the range of a page before it was loaded, and no change shows that.
    if (this.#hasLoadedPage) return false
    const others = { rows: [...this.#rows], ranges: this.#ranges }
    return this.sources.size === 1 && this.#counted.length === 1 && !isAffected(others, this.#changes)
  }

  /** [SN3] One group may have changed if the others were read before its read point. So a busy group cannot starve a query. */
  #isConsistentAcrossGroups(): boolean {
    const reads = this.#snapshotReads
    const [changed, ...alsoChanged] = [...this.#changesBySource()].flatMap(([source, changes]) =>
      isAffected(reads, changes) ? [source] : [],
    )
    if (alsoChanged.length > 0) return false
    const readPointAt = this.#startTickets.get(changed as Source) ?? 0
    return [...this.sources].every(
      source => source === changed || (this.#cache.suppliedAt.get(source) ?? 0) < readPointAt,
    )
  }

  #changesBySource(): Map<Source, Change[]> {
    const { reads, sources } = this.#ports
    return Map.groupBy(this.#changes, ({ row }) => sources.get(reads.groups.of(row)) as Source)
  }

  /** After `verify`: a pass that starts now, with the rows of this one brought up to date. */
  next(): Pass {
    for (const [source, changes] of this.#changesBySource())
      if (this.#updateCache(source.group, changes)) this.#onSupplied(source)
    return new Pass(this.#ports, this.#number + 1, this.#cache)
  }

  /** Returns whether the changes concern anything in the cache. */
  #updateCache(group: Group, changes: readonly Change[]): boolean {
    const { rows, pages } = this.#cache
    const cached = changes.filter(({ row }) => rows.has(row))
    // Readers use the version only to tell whether the row exists.
    for (const { row, kept } of cached)
      rows.set(row, { value: (kept ?? null) as Json, version: Number(kept !== undefined) })
    let isConcerned = cached.length > 0
    for (const [key, page] of pages) {
      const own = page.group === group ? changes.filter(({ row }) => typeOf(row) === page.type) : []
      if (own.length === 0) continue
      isConcerned = true
      if (page.selection.skipped === undefined) page.selection.apply(own)
      else pages.delete(key)
    }
    return isConcerned
  }
}

function typeOf(row: string): string {
  return actorIn(row)?.type ?? ''
}

/** An abandoned function must not continue. */
function never(): Promise<never> {
  return new Promise(() => undefined)
}

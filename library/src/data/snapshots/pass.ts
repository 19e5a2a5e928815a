/**
 * The reads of one call of a query function (SPEC.md, SN1 to SN4, and SN9). The pass records the changes since its start, which tell
 * afterwards whether the reads form a snapshot. A first pass reads the present. A later one reads as of its start, as far as the
 * replicas still have the rows that were replaced since.
 */

import { AccessDenied, Unavailable } from '@synod/cluster/client/errors.ts'
import type { Found, OnKey } from '@synod/cluster/client/optimistic-retry.ts'
import { getOrCreate, type Json, StorageError } from '@synod/runtime/protocol'
import { loadNewerVersions } from '../calls/version-record.ts'
import type { Group } from '../groups/groups.ts'
import { actorIn, rowKey } from '../model/actors/keys.ts'
import type { Change, Row } from '../model/actors/row.ts'
import type { Caller, CallUsage } from '../model/environment.ts'
import type { Aggregation } from '../queries/aggregate.ts'
import { count } from '../queries/count.ts'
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
  /** [QF5] For the filters that have needed several pages. */
  readonly firstPageRows: Map<string, number>
  /** [SN3] What the previous pass has recorded. */
  previous?:
    | { readonly startedAt: Ticket; readonly changes: ReadonlyMap<Source, readonly RowChange[]> }
    | undefined
}

type ReadKind = 'rows' | 'page'

/** [SN9] With `asOf`, it has seen no change since the start of the pass. */
interface Loaded {
  readonly asOf?: number | undefined
}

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
  /** [SN9] Empty in a first pass, so that a query whose rows are not contended costs no previous rows. */
  readonly #startPoints = new Map<Source, number | undefined>()
  readonly #rows = new Set<string>()
  readonly #ranges: ReadRange[] = []
  /** A change in these makes the result outdated, but leaves it valid. */
  readonly #searched: ReadRange[] = []
  #lastSearch: SearchScope | undefined
  /** By range, limit and offset, so that a repeated read takes no further memory. */
  readonly #listings = new Map<string, Promise<PositionedPage>>()
  /** Those in progress, by their keys, so that concurrent reads of one row load it once. */
  readonly #requests = new Map<string, Promise<readonly Found[]>>()
  /** Every change since the start, in order. A row that has entered a range and left it again shows only in the earlier one. */
  readonly #changes: RowChange[] = []
  /** With the first change of each. */
  readonly #changedRows = new Map<string, RowChange>()
  readonly #changedTypes = new Set<string>()
  #changedBytes = 0
  /** Loads that may be ahead of their source. Each can tell, once that has caught up, whether it differs from the start. */
  readonly #unverified = new Map<() => boolean, Source>()
  /** The sources in which a load may have seen a change since the start. */
  readonly #moved = new Set<Source>()
  /** The sources of which it has read only one page, which is a snapshot in itself. */
  readonly #singlePages = new Set<Source>()
  #isOver = false

  constructor(
    ports: PassPorts,
    number = 0,
    cache: Cache = {
      startedAtMs: Date.now(),
      bytes: 0,
      rows: new Map(),
      pages: new Map(),
      firstPageRows: new Map(),
    },
  ) {
    this.#ports = ports
    this.#number = number
    this.#cache = cache
    this.#startedAt = ports.reads.freshness.now()
    this.#startTickets = new Map(Array.from(ports.sources.values(), source => [source, source.currentAt]))
    if (number > 0) for (const source of ports.sources.values()) this.#startPoints.set(source, source.point)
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
    return { rows: [...this.#rows], ranges: [...this.#ranges, ...this.#searched] }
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
      getOrCreate(this.#changedRows, change.row, () => change)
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
        const previous = this.#changedRows.get(key)?.previous
        const row = previous === undefined ? (found ?? group.changeStream.found(key)) : foundOf(previous)
        this.#addBytes(Math.max(key.length, rowOverheadBytes) + readBytesOf(row.value))
        rows.set(key, row)
      }
      const canUndo = ({ key }: OnKey): boolean =>
        !this.#changedRows.has(key) || this.#changedRows.get(key)?.previous !== undefined
      const loaded = (found: readonly Found[], asOf: number | undefined) => ({
        found,
        asOf: missing.every(canUndo) ? asOf : undefined,
      })
      const { found } = await this.#load(
        source,
        'rows',
        missing.map(({ key }) => typeOf(key)),
        (tail, caller, asOf) => {
          if (!tail.isLocal())
            return this.#request(missing, caller).then(async found => {
              // The leader responds with its present rows, so the changes that they include must arrive first.
              if (asOf !== undefined) await source.sync()
              return loaded(found, asOf)
            })
          // [OQ70] Each row is counted before the next one is loaded, also by a concurrent read.
          for (const { key } of missing) add(key, undefined)
          return loaded([], asOf)
        },
        () => missing.some(({ key }) => this.#changedRows.has(key)),
        this.#number > 0,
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
    const needed = this.#ports.reads.groups.ofKeys(actor.type, query.prefix)
    this.#addBytes(pageOverheadBytes)
    const select = async (
      group: Group,
      rest: Query,
      limit: number,
      skip: Skip | undefined,
    ): Promise<Selection> => {
      const selection = await this.#select(group, rest, limit, skip)
      for (const { row } of index === undefined ? [] : selection.items) this.#rows.add(row)
      for (const unknown of selection.unknown) this.#rows.add(rowKey(actor.type, unknown.key))
      if (selection.skipped === undefined) this.#ranges.push({ actor, index, interval: rest.interval })
      else if (selection.skipped !== 'pending') this.#ranges.push({ actor, index, interval, isCounted: true })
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
    return total
  }

  /** It follows the type first, so that it records every write that the ranking can lack. */
  async rank(request: RankRequest): Promise<Ranking> {
    const { reads, sources } = this.#ports
    const { actor, index, prefix } = request.scope
    this.#addBytes(pageOverheadBytes)
    this.#searched.push({ actor, index: undefined, search: index, interval: keysWithPrefix(prefix, false) })
    this.#lastSearch = request.scope
    const follow = (group: Group): Promise<Loaded> =>
      this.#load(
        sources.get(group) as Source,
        'rows',
        [actor.type],
        () => ({}),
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
    // [SN3, SN8] Only its previous row shows that a write has removed an entry which the pass has not read.
    const needsPrevious =
      query.index !== undefined && (skip !== undefined || (this.#cache.previous?.changes.size ?? 0) > 1)
    if (cached !== undefined && (cached.skipped !== undefined || cached.covers(limit))) {
      await this.#load(
        source,
        'page',
        [type],
        () => ({}),
        () => false,
        needsPrevious,
      )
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
    const read = (tail: Tail, caller: Caller, asOf?: number): Selection | Promise<Selection> => {
      // Later passes read spare rows, which replace those that concurrent writes remove from the page.
      const request = { query, limit: limit + 4 ** this.#number - 1, skip, caller, onBatch }
      // The writes during a pause could displace the previous rows that a later pass needs.
      if (tail.isLocal()) return selectLocally(group, request, this.#number === 0, asOf)
      return selectRemotely(
        this.#ports.reads.remote,
        { group, point: asOf ?? tail.point, isExact: asOf !== undefined, member: source.probe.member },
        request,
      )
    }
    // Any changed row of the type may have left the range.
    const hasChanged = (): boolean => this.#changedTypes.has(type)
    const selection = await this.#load(source, 'page', [type], read, hasChanged, needsPrevious)
    account(selection)
    if (selection.skipped !== 'pending') this.#cache.pages.set(key, { type, group, selection })
    return selection
  }

  /** Only for a source that is followed. The result would wait forever for a read point of any other. */
  #use(source: Source, kind: ReadKind): void {
    if (kind === 'page' && !this.sources.has(source)) this.#singlePages.add(source)
    else this.#singlePages.delete(source)
    this.sources.add(source)
  }

  async #load<Result extends Loaded>(
    source: Source,
    kind: ReadKind,
    types: readonly string[],
    read: (tail: Tail, caller: Caller, asOf: number | undefined) => Result | Promise<Result>,
    hasChanged: () => boolean,
    needsPrevious = false,
  ): Promise<Result> {
    try {
      await source.probe.starting
      if (this.#isOver) return await never()
      this.#requireMemory()
      this.#use(source, kind)
      const dueAt = this.#ports.reads.store.environment.nowMs() + readTimeoutMs
      const tail = source.follow(types, needsPrevious)
      // The pass has not recorded the earlier changes of a new type, which would outdate a read as of its start.
      const isNew = types.some(type => source.followedSince(type) > this.#startedAt)
      const pending = read(tail, { dueAt }, isNew ? undefined : this.#startPoints.get(source))
      let result = pending instanceof Promise ? undefined : pending
      const hasMoved = (): boolean => isNew || (result?.asOf === undefined && hasChanged())
      if (!(pending instanceof Promise)) {
        if (hasMoved()) this.#moved.add(source)
        return pending
      }
      this.#unverified.set(hasMoved, source)
      this.loads.add(pending)
      result = await pending.finally(() => this.loads.delete(pending))
      if (this.#isOver) return await never()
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
    this.#cache.previous = undefined
    this.#listings.clear()
    this.#changes.length = 0
    this.#changedRows.clear()
  }

  /**
   * Resolves when the pass has recorded every change that its reads can have seen, and every change that was acknowledged
   * before `since`. Across groups, that includes the causes of what it has read (SN2).
   */
  async verify(since: Ticket = 0): Promise<void> {
    const behind = [...this.sources].filter(({ currentAt }) => this.sources.size > 1 || currentAt < since)
    await Promise.all(Array.from(new Set([...this.#unverified.values(), ...behind]), source => source.sync()))
    for (const [hasMoved, source] of this.#unverified) if (hasMoved()) this.#moved.add(source)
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
    if ([...this.#moved].some(source => !this.#singlePages.has(source))) return undefined
    if (this.sources.size > 1 && !this.#isConsistentAcrossGroups()) return undefined
    return Math.min(...Array.from(this.sources, source => this.#startTickets.get(source) ?? 0))
  }

  get #snapshotReads(): ReadSet {
    const { rows, ranges } = this.reads
    return { rows, ranges: ranges.filter(({ search }) => search === undefined) }
  }

  /** [SN3] One group may have changed if the others have not since before its read point. So a busy group cannot starve a query. */
  #isConsistentAcrossGroups(): boolean {
    const { previous } = this.#cache
    const reads = this.#snapshotReads
    const changes = this.#changesBySource()
    const [changed] = [...changes].find(([, own]) => isAffected(reads, own)) ?? []
    if (previous === undefined || changed === undefined) return false
    // A row may have left a range before the pass has read it.
    const ranges = reads.ranges.map(range => ({ ...range, isCounted: true }))
    const isUnchanged = (source: Source): boolean =>
      Math.max(previous.startedAt, source.completeSince) < (this.#startTickets.get(changed) ?? 0) &&
      [previous.changes, changes].every(all => !isAffected({ ...reads, ranges }, all.get(source) ?? []))
    return [...this.sources].every(source => source === changed || isUnchanged(source))
  }

  #changesBySource(): Map<Source, RowChange[]> {
    const { reads, sources } = this.#ports
    return Map.groupBy(this.#changes, ({ row }) => sources.get(reads.groups.of(row)) as Source)
  }

  /** After `verify`: a pass that starts now, with the rows of this one brought up to date. */
  next(): Pass {
    const changes = this.#changesBySource()
    for (const [{ group }, own] of changes) this.#updateCache(group, own)
    this.#cache.previous = { startedAt: this.#startedAt, changes }
    return new Pass(this.#ports, this.#number + 1, this.#cache)
  }

  #updateCache(group: Group, changes: readonly Change[]): void {
    const { rows, pages } = this.#cache
    for (const { row, kept } of changes) if (rows.has(row)) rows.set(row, foundOf(kept ?? null))
    for (const [key, page] of pages) {
      const own = page.group === group ? changes.filter(({ row }) => typeOf(row) === page.type) : []
      if (own.length === 0) continue
      if (page.selection.skipped === undefined) page.selection.apply(own)
      else pages.delete(key)
    }
  }
}

/** Readers use the version only to tell whether the row exists. */
function foundOf(row: Row | null): Found {
  return { value: row as Json, version: Number(row !== null) }
}

function typeOf(row: string): string {
  return actorIn(row)?.type ?? ''
}

/** An abandoned function must not continue. */
function never(): Promise<never> {
  return new Promise(() => undefined)
}

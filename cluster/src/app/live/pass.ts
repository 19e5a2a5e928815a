/**
 * The reads of one call of a query function (SPEC.md, LQ1). Replicas keep no old versions, so each read sees the rows of its
 * own moment. The pass records the changes since its start, which tell afterwards whether the reads form a snapshot.
 */
import { sizeOf } from '@synod/actors'
import { type Json, StorageError } from '@synod/runtime/protocol'
import { AccessDenied, Unavailable } from '../../client/errors.ts'
import type { Found, OnKey } from '../../client/optimistic-retry.ts'
import type { Wiring } from '../application/wiring.ts'
import type { Group } from '../groups/groups.ts'
import { actorIn, rowKey } from '../model/actors/keys.ts'
import type { Change } from '../model/actors/row.ts'
import type { Caller } from '../model/environment.ts'
import { type Listing, pageOf } from '../queries/list.ts'
import { type OffsetPorts, offsetLimits, selectAtOffset } from '../queries/offset.ts'
import type { Query } from '../queries/query.ts'
import { selectRemotely } from '../queries/remote-selection.ts'
import type { Item, Selection } from '../queries/selection.ts'
import { selectLocally } from '../queries/sources.ts'
import type { Commit } from '../replica/change-feed.ts'
import { keysWithPrefix, type Skip, through } from '../replica/seek.ts'
import type { Ticket } from '../watch/freshness.ts'
import type { Tail } from '../watch/tail.ts'
import type { Reader } from './database.ts'
import { isAffected, type ReadRange, type ReadSet } from './dependencies.ts'
import { RequestError } from './outcomes.ts'
import type { Source } from './source.ts'

export interface PassPorts {
  readonly wiring: Wiring
  readonly sources: ReadonlyMap<Group, Source>
  /** For the rows that a pass holds, and separately for the changes that it records. */
  readonly maxReadBytes: number
  /** `heldBytes` of the pass has increased. Returns false if the other runs leave no memory for that. */
  canHold(pass: Pass): boolean
}

/** Rows as of the start of a pass, and those that it loads. */
interface Cache {
  /** Of the first pass. */
  readonly startedAtMs: number
  bytes: number
  readonly rows: Map<string, Found>
  readonly pages: Map<string, { readonly type: string; readonly group: Group; readonly selection: Selection }>
}

type ReadKind = 'rows' | 'page'

const rowOverheadBytes = 100
/** Also for a page without rows, so that a loop over empty ranges reaches the limit. */
const pageOverheadBytes = 400
const readTimeoutMs = 5_000

export class Pass implements Reader {
  readonly incomplete = new Set<Listing<object>>()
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
  /** By range, limit and offset, so that a repeated read takes no further memory. */
  readonly #listings = new Map<string, Promise<Listing<object>>>()
  /** The last change to each row since the start. */
  readonly #changes = new Map<string, Change>()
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
    cache: Cache = { startedAtMs: Date.now(), bytes: 0, rows: new Map(), pages: new Map() },
  ) {
    this.#ports = ports
    this.#number = number
    this.#cache = cache
    this.#startedAt = ports.wiring.freshness.now()
    this.#startTickets = new Map(Array.from(ports.sources.values(), source => [source, source.currentAt]))
  }

  get startedAtMs(): number {
    return this.#cache.startedAtMs
  }

  /** Includes the rows of the earlier passes. */
  get heldBytes(): number {
    return this.#cache.bytes
  }

  get reads(): ReadSet {
    return { rows: [...this.#rows], ranges: [...this.#ranges] }
  }

  record({ changes, size }: Commit): void {
    this.#changedBytes += size + rowOverheadBytes * changes.length
    if (this.#changedBytes > this.#ports.maxReadBytes)
      this.failure ??= new Unavailable('too much data has changed during the run')
    if (this.failure !== undefined) return
    for (const change of changes) {
      this.#changes.set(change.row, change)
      this.#changedTypes.add(typeOf(change.row))
    }
  }

  async rows(keys: readonly OnKey[]): Promise<readonly Found[]> {
    const { groups, store } = this.#ports.wiring
    const { rows } = this.#cache
    this.#requireMemory()
    for (const { key } of keys) this.#rows.add(key)
    const load = async ([group, own]: [Group, OnKey[]]): Promise<void> => {
      const source = this.#ports.sources.get(group) as Source
      const missing = own.filter(({ key }) => !rows.has(key))
      if (missing.length === 0) return this.#use(source, 'rows')
      const found = await this.#load(
        source,
        'rows',
        missing.map(({ key }) => typeOf(key)),
        (tail, caller) =>
          tail.isLocal() ? missing.map(({ key }) => group.feed.found(key)) : store.read(missing, caller),
        () => missing.some(({ key }) => this.#changes.has(key)),
      )
      const keyBytes = missing.reduce((sum, { key }) => sum + Math.max(key.length, rowOverheadBytes), 0)
      this.#count(found.reduce((sum, { value }) => sum + sizeOf(value), keyBytes))
      for (const [at, { key }] of missing.entries()) rows.set(key, found[at] as Found)
    }
    await Promise.all(
      Array.from(
        Map.groupBy(keys, ({ key }) => groups.of(key)),
        load,
      ),
    )
    return keys.map(({ key }) => rows.get(key) as Found)
  }

  page(query: Query, limit: number, offset: number): Promise<Listing<object>> {
    this.#requireMemory()
    const key = JSON.stringify([query.actor.type, query.index, query.prefix, query.interval, limit, offset])
    const known = this.#listings.get(key)
    if (known !== undefined) return known
    const listing = this.#readPage(query, limit, offset)
    this.#listings.set(key, listing)
    return listing
  }

  async #readPage(query: Query, limit: number, offset: number): Promise<Listing<object>> {
    const { groups, store } = this.#ports.wiring
    const { actor, index, interval, prefix } = query
    const needed = prefix === '' ? groups.all : [groups.of(rowKey(actor.type, prefix))]
    const at = this.#ranges.push({ actor, index, interval }) - 1
    const read: OffsetPorts['read'] = async (rest, size, skip) => {
      const selections = await Promise.all(needed.map(group => this.#select(group, rest, size, skip)))
      // The skipped rows are unknown, so any change of the type may take one of them out of the range.
      if (index !== undefined && typeof selections[0]?.skipped === 'number')
        this.#ranges.push({ actor, index: undefined, interval: keysWithPrefix('') })
      return selections
    }
    let end = ''
    const onItem = ({ row, position }: Item): void => {
      if (index !== undefined) this.#rows.add(row)
      end = position
    }
    // [LQ1] Changes can only be applied to rows that were read, so later passes read the rows before the page.
    const canSkip = needed.length === 1 && (this.#number === 0 || offset > offsetLimits.pageRows)
    const merged = await selectAtOffset(
      { environment: store.environment, read, onSkipped: onItem },
      { query, limit, offset, canSkip, dueAt: Number.POSITIVE_INFINITY },
    )
    const page = pageOf<object>(query, merged, limit, undefined, onItem)
    for (const { key } of page.unreadable) this.#rows.add(rowKey(actor.type, key))
    if (page.next !== undefined) this.#ranges[at] = { actor, index, interval: through(interval, end) }
    return page
  }

  async #select(group: Group, query: Query, limit: number, skip: Skip | undefined): Promise<Selection> {
    const { type } = query.actor
    const source = this.#ports.sources.get(group) as Source
    const key = JSON.stringify([group.name, type, query.index, query.interval, limit, skip])
    const cached = this.#cache.pages.get(key)?.selection
    if (cached !== undefined && (cached.skipped !== undefined || cached.covers(limit))) {
      this.#use(source, 'page')
      return cached
    }
    let countedBytes = 0
    const count = ({ bytes, size }: Selection): void => {
      const addedBytes = pageOverheadBytes + key.length + bytes + rowOverheadBytes * size - countedBytes
      countedBytes += addedBytes
      this.#count(addedBytes)
    }
    const onBatch = (selection: Selection): void => {
      if (this.#isOver) throw new Unavailable('the run has ended')
      count(selection)
    }
    const read = (tail: Tail, caller: Caller): Selection | Promise<Selection> => {
      // Later passes read spare rows, which replace those that concurrent writes remove from the page.
      const request = { query, limit: limit + 4 ** this.#number - 1, skip, caller, onBatch }
      if (tail.isLocal()) return selectLocally(group, request)
      return selectRemotely(
        this.#ports.wiring.remote,
        { group, point: tail.point, member: source.probe.member },
        request,
      )
    }
    // Any changed row of the type may have left the range.
    const selection = await this.#load(source, 'page', [type], read, () => this.#changedTypes.has(type))
    count(selection)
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
  ): Promise<Result> {
    try {
      await source.probe.starting
      if (this.#isOver) return await never()
      this.#use(source, kind)
      const dueAt = this.#ports.wiring.store.environment.nowMs() + readTimeoutMs
      const pending = read(source.follow(types), { dueAt })
      if (hasChanged() || types.some(type => source.followedSince(type) > this.#startedAt))
        this.#moved.add(source)
      if (!(pending instanceof Promise)) return pending
      this.#unverified.set(hasChanged, source)
      this.loads.add(pending)
      const result = await pending.finally(() => this.loads.delete(pending))
      return this.#isOver ? await never() : result
    } catch (error) {
      if (this.#isOver) return never()
      if (error instanceof Unavailable || error instanceof AccessDenied || error instanceof StorageError)
        this.failure ??= error
      throw error
    }
  }

  #count(bytes: number): void {
    this.readBytes += bytes
    this.#cache.bytes += bytes
    this.#requireMemory()
    if (bytes <= 0 || this.#ports.canHold(this)) return
    this.failure ??= new Unavailable('concurrent queries hold more than a quarter of maxBytes')
    throw this.failure
  }

  /** A function may catch these errors and continue to read, which must not take further memory. */
  #requireMemory(): void {
    const { maxReadBytes } = this.#ports
    if (this.failure !== undefined) throw this.failure
    if (this.readBytes > maxReadBytes)
      throw new RequestError(
        'LIMIT_EXCEEDED',
        `the query reads more than ${maxReadBytes} bytes, a quarter of maxBytes`,
      )
  }

  /** Reads that the function has not awaited never complete. */
  close(): void {
    this.#isOver = true
  }

  /** Resolves when the pass has recorded every change that its reads can have seen. */
  async verify(): Promise<void> {
    await Promise.all(Array.from(new Set(this.#unverified.values()), source => source.sync()))
    for (const [hasChanged, source] of this.#unverified) if (hasChanged()) this.#moved.add(source)
  }

  /**
   * After `verify`: `now` if the reads are a snapshot of the present, a ticket if they are an earlier one, and otherwise
   * undefined.
   */
  snapshotAt(): 'now' | Ticket | undefined {
    if (this.#changes.size === 0 || !isAffected(this.reads, this.#changes.values())) return 'now'
    return [...this.#moved].every(source => this.#singlePages.has(source))
      ? Math.min(...Array.from(this.sources, source => this.#startTickets.get(source) ?? 0))
      : undefined
  }

  /** After `verify`: a pass that starts now, with the rows of this one brought up to date. */
  next(): Pass {
    const { groups } = this.#ports.wiring
    const { rows, pages } = this.#cache
    const changes = [...this.#changes.values()]
    // Readers use the version only to tell whether the row exists.
    for (const { row, kept } of changes)
      if (rows.has(row)) rows.set(row, { value: (kept ?? null) as Json, version: Number(kept !== undefined) })
    for (const [key, { type, group, selection }] of pages) {
      const own = changes.filter(({ row }) => typeOf(row) === type && groups.of(row) === group)
      if (selection.skipped === undefined) selection.apply(own)
      else if (own.length > 0) pages.delete(key)
    }
    return new Pass(this.#ports, this.#number + 1, this.#cache)
  }
}

function typeOf(row: string): string {
  return actorIn(row)?.type ?? ''
}

/** An abandoned function must not continue. */
function never(): Promise<never> {
  return new Promise(() => undefined)
}

/**
 * [TQ1, TQ4] Reads ranges of indexes for one attempt, and remembers at which position of each group it has read them. The
 * reads need not form a snapshot, because the commit fails if an entry in a range has changed since that position.
 */

import { hash32, type Operation, type RangeRead, transactionLimits } from '@synod/actors'
import { Unavailable } from '@synod/cluster/client/errors.ts'
import { assert, rangeError } from '@synod/runtime/protocol'
import { loadDefaults } from '../calls/version-record.ts'
import { type Group, nowhereIn } from '../groups/groups.ts'
import type { BarrierTarget } from '../groups/pages.ts'
import { keyspace } from '../model/actors/keys.ts'
import type { Caller } from '../model/environment.ts'
import { otherDefaults } from '../model/indexes/labels.ts'
import type { UniqueEntry } from '../model/indexes/uniqueness.ts'
import type { Listing } from '../model/reads.ts'
import type { Aggregation } from '../queries/aggregate.ts'
import { count } from '../queries/count.ts'
import { pageOf, tooLarge } from '../queries/list.ts'
import { type OffsetPorts, selectAtOffset } from '../queries/offset.ts'
import { IncompleteResult } from '../queries/omissions.ts'
import { labelRange, type Query, valueQuery } from '../queries/query.ts'
import { type PageRequest, selectRemotely } from '../queries/remote-selection.ts'
import { fillPage, type Item, type Selection } from '../queries/selection.ts'
import { type ListPorts, loadVersions, scopeOf, selectLocally } from '../queries/sources.ts'
import { type Interval, through } from '../replica/seek.ts'
import type { OwnChange } from './own-writes.ts'

export interface RangeReaderPorts {
  readonly lists: ListPorts
  readonly caller: Caller
  /** [TB2] Whether the local replica is read as it is, without a read point. */
  readonly mayBeStale: boolean
  /** [TQ10] Whether the attempt holds locks, for which a prepared transaction may be waiting in another group. */
  readonly isHeld?: boolean
}

export interface Page {
  readonly listing: Listing<object>
  /** One for each result. */
  readonly items: readonly Item[]
}

interface Read {
  readonly query: Query
  /** The part of the query's interval on which its result depends. */
  interval: Interval
  positions: Map<Group, number>
  /** Repeats the read, and resolves to whether its result is the same. Undefined unless the read has succeeded. */
  isRepeatable?(reader: RangeReader): Promise<boolean>
  usesDefaults?: boolean
}

export class RangeReader {
  /** Of all rows of the types that were read, if their indexes count them. */
  readonly versions = new Set<number>()
  readonly #ports: RangeReaderPorts
  readonly #reads: Read[] = []

  constructor(ports: RangeReaderPorts) {
    this.#ports = ports
  }

  get caller(): Caller {
    return this.#ports.caller
  }

  /** Whether an index that was read has entries that come from defaults. */
  get usesDefaults(): boolean {
    return this.#reads.some(read => read.usesDefaults)
  }

  /** Throws if the page would omit an actor that cannot be read, unless the caller handles those. */
  async page(
    query: Query,
    limit: number,
    offset: number,
    own: readonly OwnChange[],
    acceptsUnreadable = false,
  ): Promise<Page> {
    const { store, groups } = this.#ports.lists
    const read = await this.#begin(query)
    const needed = groups.ofKeys(query.actor.type, query.prefix)
    // Further rows replace those that the transaction has removed from the range.
    const spare = own.reduce((sum, { removed }) => sum + removed, 0)
    const select: OffsetPorts['read'] = async (rest, size, skip) => {
      const selections = await this.#select(read, needed, { query: rest, limit: size + spare, skip })
      if (own.length === 0) return selections
      for (const [at, selection] of selections.entries())
        selection.apply(own.filter(({ row }) => groups.of(row) === needed[at]))
      if (!fillPage(selections, size)) throw tooLarge(selections.reduce((sum, one) => sum + one.size, 0))
      return selections
    }
    const merged = await selectAtOffset(
      { environment: store.environment, read: select },
      {
        query,
        limit,
        offset,
        usage: this.caller.usage,
        canSkip: needed.length === 1 && own.length === 0,
        dueAt: this.#ports.caller.dueAt,
      },
    )
    const items: Item[] = []
    const listing = pageOf<object>(query, merged, limit, undefined, item => items.push(item))
    if (listing.next !== undefined) read.interval = through(query.interval, (items.at(-1) as Item).position)
    if (listing.unreadable.length > 0 && !acceptsUnreadable) {
      const { type } = query.actor
      this.#ports.lists.omissions.record(type, listing.unreadable)
      throw new IncompleteResult(
        type,
        listing.unreadable,
        'A transaction cannot omit an actor: use code that can read it, which synod app check confirms',
      )
    }
    const entries = entriesOf({ listing, items })
    read.isRepeatable = async reader =>
      entriesOf(await reader.page(query, limit, offset, own, true)) === entries
    return { listing, items }
  }

  /**
   * [UQ17] Returns true, and records a read of each value, if the local replicas show at once that no actor has any of them. The
   * entries must be all that the attempt adds to unique indexes.
   */
  probe(entries: readonly UniqueEntry[]): boolean {
    const { lists, mayBeStale } = this.#ports
    const { all } = lists.groups
    if (!mayBeStale || !all.every(group => this.#isReadable(group)) || haveSameValue(entries)) return false
    for (const { actor, index, value } of entries)
      for (const { indexes } of all) if (!indexes.lacksValue(actor, index, value)) return false
    this.#requireCapacity(entries.length)
    const positions = new Map<Group, number>()
    for (const group of all) positions.set(group, group.changeStream.point)
    for (const { actor, index, value } of entries) {
      const query = valueQuery(actor, index, value)
      this.#reads.push({ query, interval: query.interval, positions, isRepeatable: isStillEmpty })
    }
    return true
  }

  /** [TB2, TB3] Whether the local replica of a group can be read as it is. */
  #isReadable(group: Group): boolean {
    const { store, groups } = this.#ports.lists
    const { isHere, changeStream } = group
    return (
      isHere &&
      changeStream.hasState &&
      !changeStream.isRebuilding &&
      store.isResponsive(nowhereIn(group, groups).key)
    )
  }

  async count(query: Query, own: readonly OwnChange[], aggregation?: Aggregation): Promise<number> {
    const read = await this.#begin(query)
    const needed = this.#ports.lists.groups.ofKeys(query.actor.type, query.prefix)
    aggregation?.useOwnWrites(own)
    const stored = await count(
      query,
      (rest, limit, skip) => this.#select(read, needed, { query: rest, limit, skip }),
      this.caller.usage,
      aggregation,
    )
    const total = own.reduce((sum, { added, removed }) => sum + added - removed, stored)
    read.isRepeatable = async reader => {
      const again = aggregation?.copy()
      return (
        (await reader.count(query, own, again)) === total &&
        (again?.equals(aggregation as Aggregation) ?? true)
      )
    }
    return total
  }

  /** [TQ7] Repeats each read. If its result is the same, the commit needs only the labels after the new positions. */
  async refresh(): Promise<void> {
    const refreshOne = async (read: Read): Promise<void> => {
      const reader = new RangeReader({ ...this.#ports, mayBeStale: false })
      try {
        if (!(await read.isRepeatable?.(reader))) return
        const { positions, usesDefaults = false } = reader.#reads[0] as Read
        Object.assign(read, { positions, usesDefaults })
      } catch (error) {
        // Any other error is a different result. The commit then reports the conflict, and the next attempt gets the error.
        if (error instanceof Unavailable) throw error
      }
    }
    await Promise.all(this.#reads.map(refreshOne))
  }

  /** Takes over the reads of another reader, whose results the attempt has used after all. */
  adopt(other: RangeReader): void {
    this.#requireCapacity(other.#reads.length)
    this.#reads.push(...other.#reads)
  }

  /** One for each group that was read. Its key never exists: it selects the group, and retries on a range claim it. */
  get checks(): Operation[] {
    const { groups } = this.#ports.lists
    if (this.#reads.length === 0) return []
    const checks: Operation[] = []
    for (const group of groups.all) {
      const ranges: RangeRead[] = []
      for (const read of this.#reads) if (read.positions.has(group)) ranges.push(rangeIn(group, read))
      const [first] = ranges
      if (first === undefined) continue
      const key = `${nowhereIn(group, groups).key}/${hash32(`${first.type} ${first.index} ${first.from}`)}`
      checks.push({ op: 'check', keyspace, key, version: 0, ranges })
      // They are a check of their own, because the first one may have reached the limit of ranges.
      const defaults = this.usesDefaults ? defaultsRanges(group, this.#reads) : []
      if (defaults.length > 0)
        checks.push({ op: 'check', keyspace, key: `${key}d`, version: 0, ranges: defaults })
    }
    return checks
  }

  async #begin(query: Query): Promise<Read> {
    const { lists, caller } = this.#ports
    const loading = loadDefaults(lists.store, query.actor, caller)
    if (loading !== undefined) await loading
    this.#requireCapacity(1)
    const read: Read = { query, interval: query.interval, positions: new Map() }
    this.#reads.push(read)
    return read
  }

  #requireCapacity(added: number): void {
    if (this.#reads.length + added <= transactionLimits.ranges) return
    throw rangeError(
      `a transaction can make ${transactionLimits.ranges} queries, including one for each new value in a unique index: use several transactions`,
    )
  }

  async #select(
    read: Read,
    groups: readonly Group[],
    page: Omit<PageRequest, 'caller'>,
  ): Promise<Selection[]> {
    const { lists, caller } = this.#ports
    const request = { ...page, caller }
    const selections = await lists.pages.select(
      request,
      groups.map(group => own => this.#selectIn(read, group, own)),
    )
    for (const { usesDefaults, versions } of selections) {
      read.usesDefaults ||= usesDefaults
      for (const version of versions) this.versions.add(version)
    }
    const loading = loadVersions(lists, request, selections)
    if (loading !== undefined) await loading
    return selections
  }

  async #selectIn(read: Read, group: Group, request: PageRequest): Promise<Selection> {
    const { lists, mayBeStale, isHeld } = this.#ports
    const { actor, index } = request.query
    const onRead = (position: number): void =>
      void read.positions.set(group, Math.min(position, read.positions.get(group) ?? position))
    const isBuilding =
      lists.groups.remoteClient !== undefined && index !== undefined && group.indexes.isBuilding(actor, index)
    if (mayBeStale && !isBuilding && this.#isReadable(group)) {
      onRead(group.changeStream.point)
      return selectLocally(group, request)
    }
    const targets = lists.readPoints.barriers(scopeOf({ query: request.query, isHeld }))
    const target = targets.find(one => one.group === group) as BarrierTarget
    const selection = await selectRemotely(lists.members, target, request)
    assert(target.passedAt !== undefined, 'a selection has passed its barrier')
    onRead(target.passedAt)
    return selection
  }
}

function haveSameValue(entries: readonly UniqueEntry[]): boolean {
  if (entries.length === 1) return false
  return (
    new Set(entries.map(({ actor, index, value }) => `${actor.type} ${index} ${value}`)).size < entries.length
  )
}

async function isStillEmpty(this: Read, reader: RangeReader): Promise<boolean> {
  const { items, listing } = await reader.page(this.query, 1, 0, [], true)
  return items.length + listing.unreadable.length === 0
}

/** All that an attempt takes from a page. It reads the states separately, with their versions. */
function entriesOf({ items, listing: { next, unreadable } }: Page): string {
  return JSON.stringify([items.map(({ position }) => position), next, unreadable])
}

/** [FI6] A writer with other defaults labels other entries than those that were read, so any such write is a conflict. */
function defaultsRanges(group: Group, reads: readonly Read[]): RangeRead[] {
  const earliest = new Map<number, RangeRead[]>()
  for (const read of reads) {
    if (!read.usesDefaults || !read.positions.has(group)) continue
    const { type, index, position } = rangeIn(group, read)
    if (position >= (earliest.get(index)?.[0]?.position ?? Number.POSITIVE_INFINITY)) continue
    const others = otherDefaults(read.query.actor, read.query.index as string)
    earliest.set(
      index,
      others.map(bounds => ({ type, index, position, ...bounds })),
    )
  }
  return [...earliest.values()].flat()
}

function rangeIn(group: Group, { query, interval, positions }: Read): RangeRead {
  return labelRange({ ...query, interval }, positions.get(group) as number)
}

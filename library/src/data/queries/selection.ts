/** The first results of a query in one group. Rows may arrive in any order and repeatedly; the last version counts. */
import { assert } from '@synod/runtime/protocol'
import { type Change, holdsActor, isRow } from '../model/actors/row.ts'
import { stateVersionOf } from '../model/actors/row-encoding.ts'
import {
  countsVersions,
  fieldIndexOf,
  type ResolvedFieldIndex,
  usesDefaults,
  versionError,
} from '../model/indexes/field-index.ts'
import { requirePositions } from '../model/indexes/index-values.ts'
import type { Listed, Unreadable } from '../model/reads.ts'
import {
  batchBytes,
  beyond,
  contains,
  type Entry,
  type Interval,
  maxPageBytes,
  maxUnknown,
  type PendingFold,
  readBytesOf,
  type Seek,
  type SeekPage,
  type Skip,
  type SkipResult,
  through,
} from '../replica/seek.ts'
import { isMultiEntry, positionsOf, type Query } from './query.ts'
import { listed, unreadable } from './readable.ts'

export const longestList = 10_000

/** [OQ33] One entry of the result. With a multi-entry index, several items can have the same row. */
export interface Item {
  readonly row: string
  readonly position: string
  readonly result: Listed<object> | Unreadable
  /** Of the state, in bytes. */
  readonly size: number
}

/** The selections of all groups of a query. */
export interface Merged {
  /** In order. */
  readonly items: readonly Item[]
  /** [OQ7] The actors whose index value cannot be computed. They might belong anywhere in the range. */
  readonly unknown: readonly Unreadable[]
}

export function merge(selections: readonly Selection[], interval: Interval): Merged {
  const [only] = selections
  if (only !== undefined && selections.length === 1) return only
  const items = selections.flatMap(selection => selection.items)
  return { items: inOrder(items, interval), unknown: selections.flatMap(({ unknown }) => unknown) }
}

function inOrder(items: Item[], { reverse }: Interval): Item[] {
  return items.sort((a, b) => (a.position < b.position === reverse ? 1 : -1))
}

/**
 * How many of the merged items of selections with this limit are certain to be the first of their range, and what ends
 * them. A selection that omits rows reaches one of these limits on its own.
 */
export function leadingItems(
  items: readonly Item[],
  limit: number,
): { readonly count: number; readonly end: 'limit' | 'size' | 'range' } {
  let [states, bytes] = [0, 0]
  for (const [at, { result, size }] of items.entries()) {
    states += Number('state' in result)
    bytes += size
    if (bytes > maxPageBytes || at + 1 - states > longestList) return { count: at + 1, end: 'size' }
    if (states >= limit) return { count: at + 1, end: 'limit' }
  }
  return { count: items.length, end: 'range' }
}

/** Kept beyond the page, to replace the rows that concurrent writes remove from it. Each attempt keeps more rows. */
const reserve = { rows: 100, growth: 10, maxRows: longestList, bytes: maxPageBytes / 4 } as const

/** [OQ71] Drops the rows beyond the size of a page and its reserve from the selections of its groups. Returns the remaining bytes. */
export function cutTogether(selections: readonly Selection[]): number {
  const total = selections.reduce((sum, { bytes }) => sum + bytes, 0)
  const maxBytes = maxPageBytes + reserve.bytes
  if (total <= maxBytes || selections.length === 1) return total
  let bytes = 0
  for (const { position, size } of merge(selections, (selections[0] as Selection).covered).items) {
    bytes += size
    if (bytes <= maxBytes) continue
    for (const selection of selections) selection.cut(position)
    break
  }
  return bytes
}

/** Whether the rows that the selections of all groups lack cannot affect their page. */
export function fillPage(selections: readonly Selection[], limit: number): boolean {
  return selections.every(selection => {
    if (!selection.isCut) return selection.skipped !== undefined || selection.covers(limit)
    const { covered } = selection
    const items = merge(selections, covered).items.filter(({ position }) => contains(covered, position))
    return leadingItems(items, limit).end !== 'range'
  })
}

export class Selection {
  /** Whether it ends early because the rows of other groups fill the page. */
  isCut = false
  /** Undefined unless the replica has served `skip`. The selection then has only the rows behind the skipped entries. */
  skipped: SkipResult | undefined
  /** Of the skipped entries, if `skip` has asked for it. */
  folded: PendingFold | undefined
  /** [SN9] The position that it was read at, if the caller has requested one and the replica has served it. */
  asOf: number | undefined
  /** [FI7] For a field index, the versions of all rows of the type, also of those outside the interval. */
  readonly versions = new Set<number>()
  /** [FI6] Whether entries of a field index, also outside the interval, come from defaults. */
  usesDefaults = false
  readonly #query: Query
  readonly #fieldIndex: ResolvedFieldIndex | undefined
  readonly #isMultiEntry: boolean
  #limit: number
  /** Until the first page has arrived. */
  #skip: Skip | undefined
  readonly #reserveRows: number
  /** The pages of a seek are in order and distinct, so they need no map by row until changes are applied. */
  #items: Item[] | Map<string, Item[]> = []
  #size = 0
  readonly #unknown = new Map<string, Unreadable>()
  /** The last position that it covers. Undefined if it covers the whole interval. */
  #end: string | undefined
  #states = 0
  #bytes = 0
  /** The number of entries in all pages. */
  #entries = 0

  constructor(query: Query, limit: number, attempt = 0, skip?: Skip) {
    this.#reserveRows = Math.min(reserve.rows * reserve.growth ** attempt, reserve.maxRows)
    this.#query = query
    this.#fieldIndex = query.index === undefined ? undefined : fieldIndexOf(query.actor, query.index)
    this.#isMultiEntry = isMultiEntry(query)
    this.#limit = limit
    this.#skip = skip
  }

  /** In order. */
  get items(): readonly Item[] {
    return Array.isArray(this.#items)
      ? this.#items
      : inOrder([...this.#items.values()].flat(), this.#query.interval)
  }

  /** The number of items. */
  get size(): number {
    return this.#size
  }

  /** Whether it reaches the end of the interval. */
  get isComplete(): boolean {
    return this.#end === undefined
  }

  /** Of the states. */
  get bytes(): number {
    return this.#bytes
  }

  /** [OQ7] The rows of a version whose entries cannot be trusted are reported together, without a key. */
  get unknown(): Unreadable[] {
    const ofVersions = this.versionErrors.map(error => unreadable({ row: '', kept: undefined }, error))
    return [...this.#unknown.values(), ...ofVersions]
  }

  /** [FI7] One for each newer version of the rows whose entries this code cannot compute. */
  get versionErrors(): Error[] {
    const { actor, index } = this.#query
    return [...this.versions].flatMap(version => versionError(actor, index as string, version) ?? [])
  }

  /** Whether rows beyond the covered positions cannot affect the result. */
  get isSufficient(): boolean {
    return this.isCut || this.covers(this.#limit)
  }

  /** The same for a page of another size. */
  covers(limit: number): boolean {
    return this.#end === undefined || this.#states >= limit || this.#exceeds(0, 0)
  }

  /** The limit grows with the skipped rows, so that a short list does not request them one by one. */
  nextSeek(maxBytes: number = batchBytes): Seek {
    const { interval } = this.#query
    const skipped = Math.min(Math.max(0, this.#entries - this.#states), longestList)
    const rest = this.#end === undefined ? interval : beyond(interval, this.#end)
    const seek = { ...rest, limit: this.#limit - this.#states + skipped, maxBytes }
    return this.#skip === undefined ? seek : { ...seek, skip: this.#skip }
  }

  /** The response to `nextSeek`. */
  addPage({ entries, unknown, more, sizes, isVerified = false, skipped, folded, shape }: SeekPage): void {
    // It was cut while the request was in flight.
    if (this.isCut) return
    for (const version of shape?.versions ?? []) this.versions.add(version)
    this.usesDefaults ||= shape?.usesDefaults === true
    if (this.#skip !== undefined && skipped !== undefined) {
      this.skipped = skipped
      this.folded = folded
      this.#limit = this.#skip.limit
    }
    this.#skip = undefined
    this.#end = more ? entries.at(-1)?.position : undefined
    this.#entries += entries.length
    for (const change of unknown) this.#addUnknown(change)
    // A row whose value was unknown may have an entry by now.
    const mayRepeat = !Array.isArray(this.#items) || this.#unknown.size > 0
    // A page is of one snapshot, so each row is evaluated once for all of its entries.
    const evaluated = this.#isMultiEntry ? new Map<string, readonly string[]>() : undefined
    for (let at = 0; at < entries.length; at++) {
      const entry = entries[at] as Entry
      // The other entries of a row stay. If it has changed since an earlier page, that change is applied next.
      if (mayRepeat) this.#remove(entry.row, this.#isMultiEntry ? entry.position : undefined)
      const result = this.#read(entry, entry.position, isVerified, evaluated)
      if (result !== undefined) this.#add(entry, entry.position, result, sizes?.[at])
    }
  }

  /** Rows from a scan, or changes. Each replaces all entries of its row. Returns whether any concerns the selection. */
  apply(changes: readonly Change[]): boolean {
    assert(this.skipped === undefined, 'changes cannot be applied to entries that were skipped')
    const isVerified = this.#query.interval.exact === undefined
    let covered = this.covered
    let isConcerned = false
    for (const change of changes) {
      isConcerned ||= this.#has(change.row)
      this.#remove(change.row)
      this.#addShape(change)
      const positions = holdsActor(change.kept) ? positionsOf(this.#query, change) : []
      if (positions === null) this.#addUnknown(change)
      for (const position of positions ?? []) {
        if (!contains(covered, position)) continue
        const result = this.#read(change, position, isVerified)
        if (result !== undefined) this.#add(change, position, result)
        // Every entry has its own copy of the state, so the size of the changes does not bound that of the items.
        if (this.#isMultiEntry && this.#exceeds(2 * this.#reserveRows + this.#limit, maxPageBytes)) {
          this.#trim()
          covered = this.covered
        }
      }
      isConcerned ||= this.#has(change.row)
    }
    this.#trim()
    return isConcerned
  }

  #has(row: string): boolean {
    return this.#byRow().has(row) || this.#unknown.has(row)
  }

  #addShape({ kept }: Change): void {
    const { actor, index } = this.#query
    if (index === undefined || !countsVersions(actor, index) || !holdsActor(kept) || !isRow(kept)) return
    this.versions.add(stateVersionOf(kept))
    this.usesDefaults ||= this.#fieldIndex !== undefined && usesDefaults(this.#fieldIndex, kept)
  }

  /** The part of the interval of which it has all rows. */
  get covered(): Interval {
    const { interval } = this.#query
    return this.#end === undefined ? interval : through(interval, this.#end)
  }

  /** Drops the items that follow a position. */
  cut(end: string): void {
    const kept = through(this.#query.interval, end)
    for (const { row, position } of this.items) {
      if (contains(kept, position)) continue
      this.#remove(row, position)
      this.#end = end
      this.isCut = true
    }
  }

  /** Drops the items beyond the page and its reserve. */
  #trim(): void {
    if (!this.#exceeds(this.#reserveRows, reserve.bytes)) return
    const items = [...this.items]
    while (this.#exceeds(this.#reserveRows, reserve.bytes)) {
      const { row, position } = items.pop() as Item
      this.#remove(row, position)
    }
    this.#end = items.at(-1)?.position
  }

  #exceeds(rows: number, bytes: number): boolean {
    const unreadables = this.#size - this.#states
    return (
      this.#states >= this.#limit + rows ||
      this.#bytes > maxPageBytes + bytes ||
      unreadables > longestList + rows
    )
  }

  #add(change: Change, position: string, result: Item['result'], knownSize?: number): void {
    const { row, kept } = change
    const size = 'state' in result ? (knownSize ?? readBytesOf(kept)) : 0
    const item = { row, position, result, size }
    if (Array.isArray(this.#items)) this.#items.push(item)
    else if (this.#items.has(row)) this.#items.get(row)?.push(item)
    else this.#items.set(row, [item])
    this.#size += 1
    this.#states += Number('state' in result)
    this.#bytes += size
  }

  /** [OQ7] Only the query of an index has such rows. */
  #addUnknown(change: Change): void {
    const { actor, index } = this.#query
    try {
      // A function that failed when the row was indexed may succeed now.
      const positions = requirePositions(actor, index as string, change)
      const known = new Set(
        this.#byRow()
          .get(change.row)
          ?.map(({ position }) => position),
      )
      if (known.size > 0 && !this.#isMultiEntry) return
      for (const position of positions)
        if (contains(this.covered, position) && !known.has(position))
          this.#add(change, position, listed(actor, change))
    } catch (error) {
      if (this.#unknown.size < maxUnknown) this.#unknown.set(change.row, unreadable(change, error))
    }
  }

  #byRow(): Map<string, Item[]> {
    if (Array.isArray(this.#items)) this.#items = Map.groupBy(this.#items, ({ row }) => row)
    return this.#items
  }

  /** Removes the entry of a row at `position`, or else all of its entries. */
  #remove(row: string, position?: string): void {
    this.#unknown.delete(row)
    const byRow = this.#byRow()
    const items = byRow.get(row)
    if (items === undefined) return
    const rest: Item[] = []
    for (const item of items) {
      if (position !== undefined && item.position !== position) rest.push(item)
      else {
        this.#size -= 1
        this.#states -= Number('state' in item.result)
        this.#bytes -= item.size
      }
    }
    if (rest.length === 0) byRow.delete(row)
    else byRow.set(row, rest)
  }

  /** Undefined if the row no longer matches. `evaluated` has the positions of the rows that this page has already shown. */
  #read(
    change: Change,
    position: string,
    isVerified: boolean,
    evaluated?: Map<string, readonly string[]>,
  ): Item['result'] | undefined {
    const { actor, index, interval } = this.#query
    // A list with a prefix reads rows instead of an index.
    if (change.kept?.isPlaceholder === true) return undefined
    try {
      if (index === undefined || isVerified) return listed(actor, change)
      const positions = evaluated?.get(change.row) ?? requirePositions(actor, index, change)
      evaluated?.set(change.row, positions)
      // A function that reads a clock or a variable may no longer give the indexed value.
      const isMatch = this.#isMultiEntry
        ? positions.includes(position)
        : positions.some(current => contains(interval, current))
      return isMatch ? listed(actor, change) : undefined
    } catch (error) {
      return unreadable(change, error)
    }
  }
}

/** Access to the indexes of a live store, for leader sides and for the host of a replica. `apply` must not use it. */

import { assert } from '@synod/runtime/protocol'
import type { ReadonlyStore } from '../state-machine.ts'
import { reportChanges, type StoreData } from './data.ts'
import { dirtyBytes } from './file.ts'
import { endOfPrefix } from './format.ts'
import {
  adoptDefinitions,
  failedRows,
  firstPass,
  type Index,
  prefixOf,
  reindex,
  type StoredPosition,
  saveCatalog,
  storedPosition,
} from './indexes.ts'
import { localTable } from './local.ts'
import { PinnedScan } from './pinned-scan.ts'
import { scanNames } from './scan.ts'
import { cachedNames, type NameRange, type Skipped, skipNames } from './segment-reads.ts'
import { type Segments, segmentsOf } from './segments.ts'
import { dataOf, StoreReader } from './store.ts'

/** `from` is included and `to` is excluded, in either direction. */
export interface IndexScan {
  readonly from?: string | undefined
  readonly to?: string | undefined
  readonly reverse?: boolean | undefined
}

const maxCachedCounterNames = 100

/** Undefined if the machine defines no such index, or if the store is a snapshot. Valid until the next event. */
export function indexOf(store: ReadonlyStore, name: string): IndexReader | undefined {
  const data = dataOf(store)
  for (const index of currentIndexes(data))
    if (index.definition.name === name) return new IndexReader(data as StoreData, index)
  return undefined
}

export function indexesOf(store: ReadonlyStore): readonly IndexReader[] {
  const data = dataOf(store)
  return currentIndexes(data).map(index => new IndexReader(data as StoreData, index))
}

function currentIndexes(data: StoreData | undefined): readonly Index[] {
  if (data?.indexes === undefined) return []
  adoptDefinitions(data, data.indexes)
  return data.indexes.all
}

export class IndexReader {
  readonly #store: StoreData
  readonly #index: Index

  constructor(store: StoreData, index: Index) {
    this.#store = store
    this.#index = index
  }

  get name(): string {
    return this.#index.definition.name
  }

  /** The same object until the store or the definition is replaced. */
  get identity(): object {
    return this.#index
  }

  get isPure(): boolean {
    return this.#index.definition.pure
  }

  get isReady(): boolean {
    return this.#index.backfill === undefined
  }

  /** An estimate from 0 to 1. */
  get progress(): number {
    const { backfill, definition } = this.#index
    if (backfill === undefined) return 1
    return Math.min(0.99, backfill.rows / (this.#store.tables.get(definition.table)?.size || 1))
  }

  /** The positions in a range. */
  *scan(scan: IndexScan = {}): Generator<string, undefined> {
    const prefix = this.#readable('e')
    const range = nameRange(prefix, scan)
    if (range.to <= range.from) return
    for (const name of scanNames(this.#store, this.#store.local, range)) yield name.slice(prefix.length)
  }

  /** [IX8] The same through a cache, for ranges that are read often. The index must not change during the iteration. */
  *cachedScan(scan: IndexScan, limit?: number): Generator<string, undefined> {
    const prefix = this.#readable('e')
    for (const name of cachedNames(this.#store, this.#segments(prefix), nameRange(prefix, scan), limit))
      yield name.slice(prefix.length)
  }

  /**
   * [IX8] Passes over the first `max` positions of a range, where `max` is at least 1. With infinity, it counts the range.
   * Undefined if it has done one step of the work, and must be called again.
   */
  skip(scan: IndexScan, max: number): Skipped | undefined {
    const prefix = this.#readable('e')
    const skipped = skipNames(this.#store, this.#segments(prefix), nameRange(prefix, scan), max)
    return skipped && { count: skipped.count, last: skipped.last?.slice(prefix.length) }
  }

  /** [IX12] The scan may be continued after later events, as long as the store has an index with this `identity`. */
  pin({ from = '', to }: IndexScan, stepEntries: number): PinnedScan {
    this.#readable('e')
    this.#index.scans ??= new Set()
    return new PinnedScan(
      start => this.cachedScan({ from: start, to }, stepEntries),
      from,
      to,
      this.#index.scans,
    )
  }

  #segments(prefix: string): Segments {
    return segmentsOf(this.#store.cache, this.#index.id, prefix, endOfPrefix(prefix))
  }

  count(counter: string): number {
    return (localTable(this.#store).get(this.#readable('n') + counter) as number | undefined) ?? 0
  }

  /** The counters that start with `start` and are not 0, in order. */
  *counters(start = ''): Generator<readonly [counter: string, count: number], undefined> {
    const prefix = this.#readable('n')
    for (const [name, count] of localTable(this.#store).scan({
      from: prefix + start,
      to: endOfPrefix(prefix),
    })) {
      const counter = name.slice(prefix.length)
      if (!counter.startsWith(start)) return
      if (counter !== failedRows) yield [counter, count as number]
    }
  }

  /** The names of all counters that are not 0. A short list is kept until a counter comes or goes. */
  get counterNames(): readonly string[] {
    this.#readable('n')
    const names = this.#index.counterNames ?? Array.from(this.counters(), ([name]) => name)
    if (names.length <= maxCachedCounterNames) this.#index.counterNames = names
    return names
  }

  #readable(part: 'e' | 'n'): string {
    assert(this.isReady, 'an index is read only when it is ready')
    reportChanges(this.#store, this.#index.definition.table)
    return prefixOf(this.#index, part)
  }

  /** [IX6] The means to correct an index that is not pure. */
  get repair(): IndexRepair {
    assert(!this.#index.definition.pure, 'a pure index needs no repair')
    return new IndexRepair(this.#store, this.#index)
  }
}

function nameRange(prefix: string, { from = '', to, reverse = false }: IndexScan): NameRange {
  return { from: prefix + from, to: to === undefined ? endOfPrefix(prefix) : prefix + to, reverse }
}

/** Each method reads before it writes, so a failed read leaves the index consistent. */
export class IndexRepair {
  readonly #store: StoreData
  readonly #index: Index

  constructor(store: StoreData, index: Index) {
    this.#store = store
    this.#index = index
  }

  /** Whether bulk repairs must wait for a checkpoint. */
  get mustWait(): boolean {
    return dirtyBytes(this.#store) > (this.#store.cache.budget.dirtyBytes ?? Number.POSITIVE_INFINITY)
  }

  /** Evaluates a row again. Returns whether its position has changed. */
  refresh(name: string): boolean {
    const [store, index] = [this.#store, this.#index]
    reportChanges(store, index.definition.table)
    const row = new StoreReader(store).table(index.definition.table).get(name)
    return reindex(store, index, name, row, storedPosition(store, index, name))
  }

  /** The same for current rows whose names are close together. Returns the names of those whose positions have changed. */
  refreshAll(rows: ReadonlyMap<string, unknown>): string[] {
    const [store, index] = [this.#store, this.#index]
    const names = [...rows.keys()].sort()
    if (names.length === 0) return []
    reportChanges(store, index.definition.table)
    const prefix = prefixOf(index, 'r')
    const scanned = new Map<string, unknown>()
    let end = `${prefix}${names.at(-1)}\0`
    // One scan replaces the lookups, up to the point at which it has mostly met other rows.
    for (const [key, position] of localTable(store).scan({ from: prefix + names[0], to: end })) {
      if (scanned.set(key, position).size <= 2 * names.length) continue
      end = key
      break
    }
    const stored = names.map(name =>
      prefix + name < end
        ? (scanned.get(prefix + name) as StoredPosition)
        : storedPosition(store, index, name),
    )
    return names.filter((name, at) => reindex(store, index, name, rows.get(name), stored[at]))
  }

  /** The caller has refreshed every row that the index covers. */
  markReady(): void {
    if (this.#index.backfill === undefined) return
    this.#index.backfill = undefined
    saveCatalog(this.#store)
  }

  /** Starts a background pass. */
  revalidate(): void {
    this.#index.revalidation = firstPass
  }
}

/**
 * [CC10] Locks on ranges of an application's indexes. Replicas cannot run index functions, so each writer labels its write
 * with the entries that it adds and removes.
 */

import { getOrCreate, partitionPoint } from '@synod/runtime/protocol'

/** Part of an index that a transaction has read. */
export interface RangeRead {
  /** The second `/`-separated segment of the keys of its rows. */
  readonly type: string
  /** A hash of the index definition. */
  readonly index: number
  /** Inclusive. */
  readonly from: string
  /** Exclusive. Without it, the range extends to the end of the index. */
  readonly to?: string
  /** A log position of the group that the replica had applied before the read. */
  readonly position: number
}

/**
 * Each index that the writer has evaluated, followed by the entries that the write adds to it or removes from it. With
 * `[7, 'a', 'b', 9]`, two entries change in index 7, none in index 9, and any entry may change in another index.
 */
export type IndexLabels = readonly (number | string)[]

/** `app/acme/couriers/ann` → `couriers` */
export function typeIn(item: string): string {
  const start = item.indexOf('/', item.indexOf('/') + 1) + 1
  const end = item.indexOf('/', start)
  return start === 0 ? '' : item.slice(start, end < 0 ? undefined : end)
}

/** `app/acme/couriers/ann` → `app/couriers` */
export function scopeOf(item: string): string {
  return item.slice(0, item.indexOf('/') + 1) + typeIn(item)
}

/** Undefined if the writer has not evaluated the index. */
export function entriesIn(labels: IndexLabels | undefined, index: number): readonly string[] | undefined {
  const start = (labels?.indexOf(index) ?? -1) + 1
  if (labels === undefined || start === 0) return undefined
  let end = start
  while (typeof labels[end] === 'string') end++
  return labels.slice(start, end) as string[]
}

type Bounds = Pick<RangeRead, 'from' | 'to'>

export function hasEntryIn(entries: readonly string[], { from, to }: Bounds): boolean {
  return entries.some(entry => entry >= from && (to === undefined || entry < to))
}

/** Whether a write to a row of the range's type may change the result of reading the range. */
export function mayChange(labels: IndexLabels | undefined, index: number, { from, to }: Bounds): boolean {
  const start = (labels?.indexOf(index) ?? -1) + 1
  if (labels === undefined || start === 0) return true
  for (let at = start; typeof labels[at] === 'string'; at++) {
    const entry = labels[at] as string
    if (entry >= from && (to === undefined || entry < to)) return true
  }
  return false
}

/** Ranges of one type that are compared with many writes, like the unique values of a load. */
export class RangeSearch {
  /** By index: disjoint bounds, in order. */
  readonly #bounds = new Map<number, Bounds[]>()

  constructor(ranges: readonly RangeRead[]) {
    for (const range of ranges.toSorted((one, other) => (one.from < other.from ? -1 : 1))) {
      const all = getOrCreate(this.#bounds, range.index, () => [])
      const last = all.at(-1)
      if (last === undefined || (last.to !== undefined && last.to < range.from)) all.push(range)
      else if (last.to !== undefined && (range.to === undefined || range.to > last.to))
        all[all.length - 1] = { ...range, from: last.from }
    }
  }

  /** Whether the labels list an entry of one of the ranges. */
  isHit(labels: IndexLabels): boolean {
    let all: readonly Bounds[] | undefined
    for (const label of labels) {
      if (typeof label === 'number') all = this.#bounds.get(label)
      else if (all !== undefined && contains(all, label)) return true
    }
    return false
  }
}

function contains(sorted: readonly Bounds[], entry: string): boolean {
  const bounds = sorted[partitionPoint(sorted.length, at => (sorted[at] as Bounds).from <= entry) - 1]
  return bounds !== undefined && (bounds.to === undefined || entry < bounds.to)
}

/** The name under which a range is locked like the prefix of a scan. No keyspace starts with `!`. */
export function rangeLock(keyspace: string, { type, index, from, to = '' }: RangeRead): string {
  return `!${keyspace}/${type}/${index}/${from.length}/${from}${to}`
}

export function isRangeLock(name: string): boolean {
  return name.startsWith('!')
}

/** The inverse of `rangeLock`. `scope` is that of the rows in the range. */
function lockedRange(lock: string): Bounds & { readonly scope: string; readonly index: number } {
  const scopeEnd = lock.indexOf('/', lock.indexOf('/') + 1)
  const indexEnd = lock.indexOf('/', scopeEnd + 1)
  const start = lock.indexOf('/', indexEnd + 1) + 1
  const end = start + Number(lock.slice(indexEnd + 1, start - 1))
  const [scope, index] = [lock.slice(1, scopeEnd), Number(lock.slice(scopeEnd + 1, indexEnd))]
  const from = lock.slice(start, end)
  return end < lock.length ? { scope, index, from, to: lock.slice(end) } : { scope, index, from }
}

export function isExcludedBy(lock: string, item: string, labels: IndexLabels | undefined): boolean {
  const range = lockedRange(lock)
  return range.scope === scopeOf(item) && mayChange(labels, range.index, range)
}

/** Range locks that are compared with many writes, so each lock and each write is parsed only once. */
export class RangeLocks {
  /** By scope and index. */
  readonly #bounds = new Map<string, Map<number, Bounds[]>>()

  add(lock: string): void {
    const range = lockedRange(lock)
    const indexes = getOrCreate(this.#bounds, range.scope, () => new Map<number, Bounds[]>())
    getOrCreate(indexes, range.index, () => []).push(range)
  }

  excludes(item: string, labels: IndexLabels | undefined): boolean {
    for (const [index, ranges] of this.#bounds.get(scopeOf(item)) ?? []) {
      const entries = entriesIn(labels, index)
      if (entries === undefined || ranges.some(range => hasEntryIn(entries, range))) return true
    }
    return false
  }
}

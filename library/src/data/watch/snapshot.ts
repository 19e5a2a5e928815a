/**
 * [AP105] A snapshot in progress. It is read in batches, in key order, and absorbs the changes to the keys that it has
 * read. So after each part, the subscriber has all keys below some key, as of one point in each group.
 */

import { maxSnapshotBytes, type RangeName, rangeOf, snapshotBytes, snapshotLimits } from '../groups/range.ts'
import { type Change, holdsActor } from '../model/actors/row.ts'
import { keyOf } from '../model/indexes/index-values.ts'
import { maxRetained } from '../replica/change-stream.ts'
import {
  batchBytes,
  type Entry,
  firstRows,
  type Interval,
  keysWithPrefix,
  type Seek,
} from '../replica/seek.ts'
import type { Merge } from './merge.ts'

export interface Part {
  readonly changes: readonly Change[]
  readonly isFirst: boolean
  /** Where the next part starts. Undefined in the last one. */
  readonly nextKey: string | undefined
}

/** The row limit starts low, and follows the size of the rows. */
const firstBatchRows = 100

export class Snapshot {
  /** 0 if the subscriber wants no rows. */
  readonly batchBytes: number
  /** Since the last part. */
  readBytes = 0
  readonly #interval: Interval
  readonly #isOne: boolean
  /** By the number of each group that has unread rows: the key at which they start. */
  readonly #unread = new Map<number, string>()
  /** By key. `changedBytes` is 0 for a row from a batch. */
  readonly #pending = new Map<string, { readonly change: Change; readonly changedBytes: number }>()
  /** The subscriber has the keys below it. */
  #nextKey: string
  #isFirst: boolean
  #batchRows = firstBatchRows
  #changedBytes = 0
  readonly #merge: Merge

  /** `nextKey` resumes an earlier snapshot. */
  constructor(name: RangeName, merge: Merge, hasRows: boolean, nextKey?: string) {
    this.batchBytes = hasRows ? Math.min(batchBytes, maxSnapshotBytes() / merge.groups.length) : 0
    this.#interval = keysWithPrefix(name.keys)
    this.#isOne = rangeOf(name).isOne
    this.#merge = merge
    this.#isFirst = nextKey === undefined
    this.#nextKey = nextKey ?? name.keys
    for (let at = 0; at < merge.groups.length; at++) this.#unread.set(at, this.#nextKey)
  }

  /** All remaining rows of a group. */
  addAll(at: number, rows: readonly Change[]): void {
    this.#unread.delete(at)
    if (this.batchBytes === 0) return
    for (const change of rows) {
      if (!holdsActor(change.kept) && !this.#isOne) continue
      this.#pending.set(keyOf(change.row), { change, changedBytes: 0 })
      this.readBytes += snapshotBytes(change)
    }
  }

  /** For the group that is furthest behind. Only while there is no part. */
  nextRead(): { readonly at: number; readonly seek: Seek } {
    const [at, from] = this.#lowest() as [number, string]
    const limit = Math.min(this.#batchRows, Math.ceil(this.batchBytes / snapshotLimits.overheadBytes))
    return { at, seek: { ...this.#interval, from, limit, maxBytes: this.batchBytes } }
  }

  addBatch(at: number, batch: readonly Entry[], hasMore: boolean): void {
    const { entries, more } = firstRows(batch, Number.POSITIVE_INFINITY, this.batchBytes)
    const last = entries.at(-1)
    this.addAll(at, entries)
    if (last === undefined || !(more || hasMore)) return
    this.#unread.set(at, `${last.position}\0`)
    this.#batchRows = 2 * entries.length
  }

  /** [AP107] Keeps only the last state of each actor. Returns false if even those are too large. */
  absorb(changes: readonly Change[]): boolean {
    if (this.batchBytes === 0) return true
    for (const change of changes) {
      const key = keyOf(change.row)
      const unread = this.#unread.get(this.#merge.groupOf(change.row))
      if (unread !== undefined && key >= unread) continue
      this.#remove(key)
      if (!holdsActor(change.kept) && key >= this.#nextKey && !this.#isOne) continue
      const changedBytes = snapshotBytes(change)
      this.#pending.set(key, { change, changedBytes })
      this.#changedBytes += changedBytes
    }
    return this.#changedBytes <= maxRetained.bytes + maxSnapshotBytes()
  }

  get hasPart(): boolean {
    const [, end] = this.#lowest() ?? []
    return end === undefined || (this.readBytes > maxSnapshotBytes() && end > this.#nextKey)
  }

  take(): Part {
    const [, nextKey] = this.#lowest() ?? []
    const ready = [...this.#pending]
      .filter(([key]) => nextKey === undefined || key < nextKey)
      .sort(([a], [b]) => (a < b ? -1 : 1))
    const part = { changes: ready.map(([, { change }]) => change), isFirst: this.#isFirst, nextKey }
    for (const [key] of ready) this.#remove(key)
    this.#nextKey = nextKey ?? this.#nextKey
    this.#isFirst = false
    this.readBytes = 0
    return part
  }

  #remove(key: string): void {
    this.#changedBytes -= this.#pending.get(key)?.changedBytes ?? 0
    this.#pending.delete(key)
  }

  #lowest(): [at: number, key: string] | undefined {
    return [...this.#unread].sort(([, a], [, b]) => (a < b ? -1 : 1))[0]
  }
}

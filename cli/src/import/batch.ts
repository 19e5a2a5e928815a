/** One step of a lane: from a checkpoint and the existing rows to a transaction and the next checkpoint. */

import { type Operation, sizeOf } from '@synod/actors'
import { type Heads, headIn, markerKey } from '@synod/library/data/collections/model/format.ts'
import { garbageMarker } from '@synod/library/data/collections/model/writes.ts'
import { withDeletions } from '@synod/library/data/files/model/format.ts'
import { carried } from '@synod/library/data/groups/layout.ts'
import { type TreeRow, withFiles } from '@synod/library/data/model/actors/row.ts'
import { decodeRow, encodeRow } from '@synod/library/data/model/actors/row-encoding.ts'
import { scheduledIn } from '@synod/library/data/timers/model/agenda.ts'
import { isMessage } from '@synod/library/data/timers/model/timers.ts'
import type { Json } from '@synod/runtime/protocol'
import type { Checkpoint, Counts, Outcome, PartialActor } from './checkpoint.ts'
import { counterNamesOf, type ExistingRows, firstEntryKey, headsWith, storedRowOf } from './existing.ts'
import {
  actorNameOf,
  actorRowOf,
  counterKeyOf,
  entryKeyOf,
  entryPlaces,
  type ImportRecord,
  ownerKeyOf,
} from './record.ts'
import type { Staging } from './staging.ts'
import type { TargetClock } from './target.ts'

/** The rest of a transaction's 1,000 operations is left for checks and the checkpoint. */
export const batchLimits = { rows: 500, bytes: 512 << 10 } as const

export interface BatchInput {
  readonly checkpoint: Checkpoint
  /** The row of that checkpoint. */
  readonly importRow: string
  readonly existing: ExistingRows
  readonly staging: Staging
  readonly maxRows: number
  readonly maxBytes: number
  /** Of the record's group. Called only if `needsClock`. */
  clock(record: ImportRecord): TargetClock
  newGeneration(): string
}

export function needsClock(record: ImportRecord, existing: ExistingRows, { partial }: Checkpoint): boolean {
  if (record.actor === undefined) return false
  const mayLeaveGarbage =
    partial?.key === record.key || storedRowOf(record, existing)?.collections !== undefined
  return mayLeaveGarbage || actorRowOf(record)?.timers !== undefined
}

export class Batch {
  readonly operations: Operation[] = []
  readonly #input: BatchInput
  readonly #counts: Counts
  #after: string
  #partial: PartialActor | undefined
  #bytes = 0

  constructor(input: BatchInput) {
    this.#input = input
    this.#counts = { ...input.checkpoint.counts }
    this.#after = input.checkpoint.after
  }

  get checkpoint(): Checkpoint {
    return { after: this.#after, counts: this.#counts, ...(this.#partial && { partial: this.#partial }) }
  }

  /** Returns false if the batch is full. The record then starts the next batch. */
  add(record: ImportRecord, outcome: Outcome): boolean {
    const isWritten = outcome === 'created' || outcome === 'replaced'
    if (!(isWritten ? this.#write(record) : this.#abandon(record))) return false
    this.#after = record.key
    this.#counts[outcome] += 1
    return true
  }

  /** Adds all of the operations, or none. An empty batch accepts any. */
  #tryAdd(operations: readonly Operation[]): boolean {
    const { maxRows, maxBytes } = this.#input
    let bytes = this.#bytes
    for (const one of operations) bytes += one.key.length + (one.op === 'put' ? sizeOf(one.value) : 0)
    const isFull = bytes > maxBytes || this.operations.length + operations.length > maxRows
    if (isFull && this.#bytes > 0) return false
    this.#bytes = bytes
    this.operations.push(...operations)
    return true
  }

  #write(record: ImportRecord): boolean {
    if (record.actor === undefined) return this.#tryAdd([this.#set(record, record.key, record.value)])
    if (actorRowOf(record)?.collections === undefined)
      return this.#tryAdd(this.#actorWrites(record, undefined))
    const { keyspace, key } = record
    const { generations, written: before } = this.#resumable(record) ?? this.#start(record)
    const heads = headsWith(record, generations)
    const written = this.#addEntries(record, heads, before)
    const isDone = written === lengthOf(heads) && this.#tryAdd(this.#actorWrites(record, heads))
    if (!isDone && written === 0) return false
    // The generations must still be unused when the batch commits, and the earlier entries must still exist.
    const guards = Object.values(heads).map(head => markerKey(actorNameOf(record).key, head))
    if (before > 0) guards.push(firstEntryKey(record, heads))
    if (!isDone) {
      guards.push(key)
      this.#partial = { key, generations, written }
    }
    for (const key of guards)
      this.operations.push({ op: 'check', keyspace, key, version: this.#versionOf(key) })
    return isDone
  }

  /** Returns the offset of the first entry that did not fit. */
  #addEntries(record: ImportRecord, heads: Heads, from: number): number {
    for (const place of entryPlaces(actorRowOf(record)?.collections ?? {}, from)) {
      const value = this.#input.staging.entry(record.key, place) as Json
      const key = entryKeyOf(record, heads, place)
      if (!this.#tryAdd([{ op: 'put', keyspace: record.keyspace, key, value }])) return place.offset
    }
    return lengthOf(heads)
  }

  /** Keeps the generations of the input if it can, so that cursors stay valid. */
  #start(record: ImportRecord): PartialActor {
    const heads = actorRowOf(record)?.collections ?? {}
    const isTaken = this.#isTaken(record, heads)
    const generations = Object.entries(heads).map(([field, { generation }]) => [
      field,
      isTaken ? this.#input.newGeneration() : generation,
    ])
    return { key: record.key, generations: Object.fromEntries(generations), written: 0 }
  }

  #resumable(record: ImportRecord): PartialActor | undefined {
    const {
      checkpoint: { partial },
      existing,
    } = this.#input
    if (partial?.key !== record.key) return undefined
    const heads = headsWith(record, partial.generations)
    return existing.has(firstEntryKey(record, heads)) && !this.#isTaken(record, heads) ? partial : undefined
  }

  #isTaken(record: ImportRecord, heads: Heads): boolean {
    const { existing } = this.#input
    const stored = storedRowOf(record, existing)?.collections
    return Object.entries(heads).some(
      ([field, head]) =>
        headIn(stored, field)?.generation === head.generation ||
        existing.has(markerKey(actorNameOf(record).key, head)),
    )
  }

  /** The application may have created the actor while its entries were being written. */
  #abandon(record: ImportRecord): boolean {
    const partial = this.#resumable(record)
    if (partial === undefined) return true
    const { keyspace, key } = record
    const markers = this.#markers(record, headsWith(record, partial.generations))
    return this.#tryAdd([{ op: 'check', keyspace, key, version: this.#versionOf(key) }, ...markers])
  }

  /** The actor's row, its counters, and the markers of the collections that it replaces. */
  #actorWrites(record: ImportRecord, heads: Heads | undefined): Operation[] {
    const { counters = {}, replaces } = record.actor ?? {}
    const { existing, staging, clock, importRow } = this.#input
    const stored = storedRowOf(record, existing)
    let row = actorRowOf(record)
    if (row?.timers !== undefined) {
      const { timeMs, jumpsMs } = clock(record)
      row = carried(record.value as Json, timeMs, -jumpsMs) as unknown as TreeRow
    }
    if (row !== undefined && heads !== undefined) row = { ...row, collections: heads }
    // [OB8] A receiver may be imported later.
    if (row?.outbox !== undefined)
      row = { ...row, outbox: row.outbox.map(one => (isMessage(one) ? { ...one, importRow } : one)) }
    if (stored !== undefined) {
      // [FL12] A plain row keeps the stored files.
      const dropped = (stored.files ?? []).filter(id => replaces === undefined && !row?.files?.includes(id))
      const before = withDeletions(decodeRow(stored), record.key, dropped, Date.now())
      const merged = replacement(before, decodeRow(row), replaces)
      row = merged && encodeRow(merged)
    }
    const writes = [this.#set(record, record.key, row as Json | undefined)]
    const owner = ownerKeyOf(record)
    if (owner !== undefined)
      writes.push({ op: 'check', keyspace: record.keyspace, key: owner, version: this.#versionOf(owner) })
    for (const name of replaces === undefined ? counterNamesOf(record, staging) : Object.keys(counters))
      writes.push(this.#set(record, counterKeyOf(record, name), counters[name]))
    if (stored?.collections !== undefined)
      writes.push(...this.#markers(record, stored.collections, row?.collections))
    return writes
  }

  /** One for each generation of `heads` that `retained` lacks. */
  #markers(record: ImportRecord, heads: Heads, retained?: Heads): Operation[] {
    return Object.entries(heads)
      .filter(([field, { generation }]) => headIn(retained, field)?.generation !== generation)
      .map(([field, head]) =>
        garbageMarker({ ...actorNameOf(record), field }, head, this.#input.clock(record).timeMs),
      )
  }

  #set({ keyspace }: ImportRecord, key: string, value: Json | undefined): Operation {
    const version = this.#versionOf(key)
    if (value !== undefined) return { op: 'put', keyspace, key, value, version }
    return { op: version === 0 ? 'check' : 'delete', keyspace, key, version }
  }

  #versionOf(key: string): number {
    return this.#input.existing.get(key)?.version ?? 0
  }
}

function lengthOf(heads: Heads): number {
  return Object.values(heads).reduce((sum, { length }) => sum + length, 0)
}

/** Adds what survives of the stored row. No request in its outbox is lost (WT8, OB8). */
function replacement(
  stored: TreeRow,
  row: TreeRow | undefined,
  replaces: readonly string[] | undefined,
): TreeRow | undefined {
  if (row !== undefined && replaces !== undefined) {
    const retained = Object.entries(stored.collections ?? {}).filter(([field]) => !replaces.includes(field))
    const collections = { ...Object.fromEntries(retained), ...row.collections }
    return withFiles(
      { ...row, ...scheduledIn(stored), ...(retained.length > 0 && { collections }) },
      stored.files,
    )
  }
  const { outbox = [], sent = 0, state, form = 1 } = stored
  if (row === undefined)
    return outbox.length + sent === 0
      ? undefined
      : { state, form, ...scheduledIn({ outbox, sent }), isPlaceholder: true }
  const { imported = [], runs = [] } = Object.groupBy(row.outbox ?? [], one =>
    isMessage(one) ? 'imported' : 'runs',
  )
  const added = runs.filter(({ type, key }) => !outbox.some(one => one.type === type && one.key === key))
  // The messages of the input are older, and must wait for the import.
  const retained = outbox.filter(({ id }) => !imported.some(one => one.id === id))
  // A lower count would put new requests before the pending ones.
  return { ...row, ...scheduledIn({ outbox: [...imported, ...retained, ...added], sent }) }
}

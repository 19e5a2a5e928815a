/**
 * [IK3, IK4, IK6, IK7] Counts the records in this process's replica of a group, and finds those that may expire early.
 *
 *   entries                   counters
 *   <pool>/<order><row>       <pool>: its bytes
 *   f/<type>/<end><row>       f/<type>
 *                             keys
 *
 * `f` has the unhandled failures.
 */
import { type IndexDefinition, sizeOf } from '@synod/actors'
import { actorIn } from '../model/actors/keys.ts'
import { isRow, type Row } from '../model/actors/row.ts'
import { decodeOnce, onceType } from '../model/idempotency/once.ts'
import { rowIndex } from '../model/indexes/row-index.ts'
import { isSettled } from '../model/jobs/chunk-transitions.ts'
import { chunkIn, chunkKeyIn } from '../model/jobs/chunks.ts'
import { isFinished } from '../model/sagas/journal.ts'
import {
  decodeJournal,
  isJournalState,
  type StoredJournal,
  timerNames,
} from '../model/sagas/journal-format.ts'
import { payloadBytes } from '../model/sagas/results.ts'
import { expiresWhole, isUnhandledFailure, periodOfRun } from '../model/sagas/retention.ts'
import type { ChangeFeed } from './change-feed.ts'
import type { JournalIndex } from './journal-index.ts'
import { sortable, sortableLength } from './timer-index.ts'
import { tryRead } from './try-read.ts'

/** The records of a pool share a limit in bytes, above which the first of them expire early. */
export type Pool = 'results' | 'failures'

interface PoolEntry {
  readonly pool: Pool
  readonly order: number
  readonly bytes: number
}

const byteCounters: Readonly<Record<Pool, string>> = { results: 'bytes', failures: 'failedBytes' }
const maxSmallResultBytes = 1_024
const minResultAgeMs = 60_000
const maxSkippedRows = 1_000
const samplePeriodMs = 500

export const recordIndex: IndexDefinition = rowIndex({
  name: 'records',
  version: 4,
  isForBackgroundWork: true,
  entries(row, kept) {
    if (!isRow(kept)) return undefined
    const isOnce = isOnceKey(row)
    const isKey = isOnce ? kept.timers !== undefined : isJournalState(kept.state as object)
    if (!isKey && chunkKeyIn(row) === undefined) return undefined
    const journal = isOnce ? undefined : decodeJournal(kept.state as object)
    const entry = poolEntryOf(row, kept, journal)
    const isFailure = journal !== undefined && isUnhandledFailure(journal)
    const positions: string[] = []
    const tally: (readonly [string, number])[] = isKey && !journal?.hasGeneratedKey ? [['keys', 1]] : []
    if (entry !== undefined) {
      positions.push(`${entry.pool}/${sortable(entry.order)}${row}`)
      tally.push([byteCounters[entry.pool], entry.bytes])
    }
    if (isFailure) {
      const failures = `f/${actorIn(row)?.type}`
      positions.push(`${failures}/${sortable(journal.endedAtMs ?? 0)}${row}`)
      tally.push([failures, 1])
    }
    return { positions, tally }
  },
})

export class RecordIndex {
  readonly #feed: ChangeFeed
  readonly #journals: JournalIndex
  readonly #nowMs: () => number
  /** The positions of the replica during the last minute, by the clock of this process. */
  readonly #samples: { readonly point: number; readonly atMs: number }[] = []
  /** Rows up to this version are at least a minute old. */
  #agedVersion = 0

  constructor(feed: ChangeFeed, journals: JournalIndex, nowMs: () => number) {
    this.#feed = feed
    this.#journals = journals
    this.#nowMs = nowMs
  }

  /** Until then, all counts are 0. */
  get isReady(): boolean {
    return this.#feed.index(recordIndex.name) !== undefined
  }

  get keyCount(): number {
    return tryRead(() => this.#feed.index(recordIndex.name)?.count('keys')) ?? 0
  }

  bytesIn(pool: Pool): number {
    return tryRead(() => this.#feed.index(recordIndex.name)?.count(byteCounters[pool])) ?? 0
  }

  /** The types with an unhandled failure since this time, in Unix milliseconds. */
  typesFailedSince(sinceMs: number): string[] {
    const index = this.#feed.index(recordIndex.name)
    return Array.from(index?.counters('f/') ?? []).flatMap(([failures]) => {
      const [recent] = index?.scan({ from: `${failures}/${sortable(sinceMs)}`, to: `${failures}/~` }) ?? []
      const type = failures.slice('f/'.length)
      return recent !== undefined && this.#journals.isSagaType(type) ? type : []
    })
  }

  /** Call it regularly: records store no creation time, so their age follows from their version. */
  sample(): void {
    const [samples, atMs] = [this.#samples, this.#nowMs()]
    const last = samples.at(-1)
    if (last === undefined || atMs - last.atMs >= samplePeriodMs)
      samples.push({ point: this.#feed.point, atMs })
    while (samples[0] !== undefined && atMs - samples[0].atMs >= minResultAgeMs) {
      this.#agedVersion = samples[0].point
      samples.shift()
    }
  }

  /** The next rows that must expire early to get the pool below `maxBytes`, as far as they are old enough. */
  excess(pool: Pool, maxBytes: number, maxRows: number): string[] {
    const rows: string[] = []
    let total = this.bytesIn(pool)
    let skipped = 0
    if (total <= maxBytes) return rows
    for (const position of this.#feed.index(recordIndex.name)?.scan({ from: `${pool}/`, to: `${pool}/~` }) ??
      []) {
      const row = position.slice(pool.length + 1 + sortableLength)
      const { row: kept, version = 0 } = this.#feed.kept(row) ?? {}
      // Retentions differ, so older results can follow a new one.
      if (version > this.#agedVersion) {
        if (++skipped >= maxSkippedRows) break
        continue
      }
      if (isRow(kept)) total -= poolEntryOf(row, kept, decodeJournal(kept.state as object))?.bytes ?? 0
      if (isOnceKey(row) || chunkKeyIn(row) !== undefined || this.#journals.isJournal(row, kept))
        rows.push(row)
      if (total <= maxBytes || rows.length >= maxRows) break
    }
    return rows
  }
}

function isOnceKey(row: string): boolean {
  return row.includes(onceType) && actorIn(row)?.type === onceType
}

/** Failed runs are ordered by their end, and results by their expiry. A row with early signals has no journal. */
function poolEntryOf(row: string, kept: Row, journal: StoredJournal | undefined): PoolEntry | undefined {
  const asResult = (bytes: number, maxKeptBytes = maxSmallResultBytes): PoolEntry | undefined =>
    bytes > maxKeptBytes
      ? { pool: 'results', order: kept.timers?.[timerNames.expire] ?? 0, bytes }
      : undefined
  if (isOnceKey(row)) return asResult(sizeOf(decodeOnce(kept.state as object)?.result ?? null))
  const chunk = chunkIn(kept)
  if (chunk !== undefined) {
    const mayExpire = isSettled(chunk) && chunk.start.retention?.completedMs === undefined
    return mayExpire ? asResult(sizeOf(kept.state) + chunk.argsLength, 0) : undefined
  }
  if (journal === undefined || !isFinished(journal)) return undefined
  const { failure, workflow, endedAtMs = 0 } = journal
  const historyBytes = (workflow?.bytes ?? 0) + (workflow?.stream?.bytes ?? 0)
  if (expiresWhole(journal)) return asResult(sizeOf(kept.state) + historyBytes, 0)
  if (failure === null) return asResult(payloadBytes(journal) + historyBytes)
  if (periodOfRun(journal) !== 'failedRun') return undefined
  const bytes = sizeOf(kept.state) + (workflow?.movedArgs?.heapBytes ?? 0) + historyBytes
  return { pool: 'failures', order: endedAtMs, bytes }
}

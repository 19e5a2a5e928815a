/** [IK3, IK4] Counts the records in this process's replica of a group, and finds the oldest large results. */
import { type IndexDefinition, sizeOf } from '@synod/actors'
import { actorIn } from '../model/actors/keys.ts'
import { isRow, type Row } from '../model/actors/row.ts'
import { decodeOnce, onceType } from '../model/idempotency/once.ts'
import { rowIndex } from '../model/indexes/row-index.ts'
import { isFinished } from '../model/sagas/journal.ts'
import { decodeJournal, isJournalState, timerNames } from '../model/sagas/journal-format.ts'
import { payloadBytes } from '../model/sagas/results.ts'
import type { ChangeFeed } from './change-feed.ts'
import type { JournalIndex } from './journal-index.ts'
import { sortable, sortableLength } from './timer-index.ts'
import { tryRead } from './try-read.ts'

const maxSmallResultBytes = 1_024
const minResultAgeMs = 60_000
const maxSkippedRows = 1_000
const samplePeriodMs = 500
const oneKey = [['keys', 1]] as const

/** Only large results have an entry. They are ordered by the expiry of their keys. */
export const recordIndex: IndexDefinition = rowIndex({
  name: 'records',
  version: 2,
  isForBackgroundWork: true,
  position: (row, kept) =>
    (bytesOf(row, kept) ?? 0) > maxSmallResultBytes
      ? sortable(kept.timers?.[timerNames.expire] ?? 0) + row
      : undefined,
  tally(row, kept) {
    const bytes = bytesOf(row, kept)
    if (bytes === undefined) return undefined
    return bytes > maxSmallResultBytes ? [...oneKey, ['bytes', bytes]] : oneKey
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

  /** Until then, both counts are 0. */
  get isReady(): boolean {
    return this.#feed.index(recordIndex.name) !== undefined
  }

  get keyCount(): number {
    return tryRead(() => this.#feed.index(recordIndex.name)?.count('keys')) ?? 0
  }

  /** Of the results that may expire early. */
  get resultBytes(): number {
    return tryRead(() => this.#feed.index(recordIndex.name)?.count('bytes')) ?? 0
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

  /** The next rows whose results must expire to get below `maxBytes`, as far as they are old enough. */
  excess(maxBytes: number, maxRows: number): string[] {
    const rows: string[] = []
    let total = this.resultBytes
    let skipped = 0
    if (total <= maxBytes) return rows
    for (const position of this.#feed.index(recordIndex.name)?.scan({}) ?? []) {
      const row = position.slice(sortableLength)
      const { row: kept, version = 0 } = this.#feed.kept(row) ?? {}
      // Retentions differ, so older results can follow a new one.
      if (version > this.#agedVersion) {
        if (++skipped >= maxSkippedRows) break
        continue
      }
      total -= bytesOf(row, kept) ?? 0
      if (isOnceKey(row) || this.#journals.isJournal(row, kept)) rows.push(row)
      if (total <= maxBytes || rows.length >= maxRows) break
    }
    return rows
  }
}

function isOnceKey(row: string): boolean {
  return row.includes(onceType) && actorIn(row)?.type === onceType
}

/** The size of the result; 0 while a saga runs. Undefined if the row is not a record. */
function bytesOf(row: string, kept: Row | undefined): number | undefined {
  if (!isRow(kept)) return undefined
  const state = kept.state as object
  if (isOnceKey(row)) return kept.timers && sizeOf(decodeOnce(state)?.result ?? null)
  if (!isJournalState(state)) return undefined
  // A journal row without a saga holds early signals.
  const journal = decodeJournal(state)
  // [SG44] A failed saga keeps its arguments.
  if (journal?.failure !== null || !isFinished(journal)) return 0
  return payloadBytes(journal) + (journal.workflow?.bytes ?? 0) + (journal.workflow?.stream?.bytes ?? 0)
}

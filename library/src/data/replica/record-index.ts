/** [IK3, IK4, IK6, IK7] Counts the records in this process's replica of a group, and finds those that may expire early. */

import { chunkKeyIn } from '../../runs/jobs/model/chunks.ts'
import { onceType } from '../idempotency/model/records.ts'
import { actorIn } from '../model/actors/keys.ts'
import type { ChangeStream } from './change-stream.ts'
import type { JournalIndex } from './journal-index.ts'
import { byteCounters, entriesOf, type Pool, runIndex } from './run-entries.ts'
import { sortable, sortableLength } from './timer-index.ts'
import { tryRead } from './try-read.ts'

const minResultAgeMs = 60_000
const maxSkippedRows = 1_000
const samplePeriodMs = 500

export class RecordIndex {
  readonly #changeStream: ChangeStream
  readonly #journals: JournalIndex
  readonly #nowMs: () => number
  /** The positions of the replica during the last minute, by the clock of this process. */
  readonly #samples: { readonly point: number; readonly atMs: number }[] = []
  /** Rows up to this version are at least a minute old. */
  #agedVersion = 0

  constructor(changeStream: ChangeStream, journals: JournalIndex, nowMs: () => number) {
    this.#changeStream = changeStream
    this.#journals = journals
    this.#nowMs = nowMs
  }

  /** Until then, all counts are 0. */
  get isReady(): boolean {
    return this.#changeStream.index(runIndex.name) !== undefined
  }

  get keyCount(): number {
    return tryRead(() => this.#changeStream.index(runIndex.name)?.count('keys')) ?? 0
  }

  bytesIn(pool: Pool): number {
    return tryRead(() => this.#changeStream.index(runIndex.name)?.count(byteCounters[pool])) ?? 0
  }

  /** The types with an unhandled failure since this time, in Unix milliseconds. */
  typesFailedSince(sinceMs: number): string[] {
    const index = this.#changeStream.index(runIndex.name)
    return Array.from(index?.counters('f/') ?? []).flatMap(([failures]) => {
      const [recent] = index?.scan({ from: `${failures}/${sortable(sinceMs)}`, to: `${failures}/~` }) ?? []
      const type = failures.slice('f/'.length)
      return recent !== undefined && this.#journals.isRunType(type) ? type : []
    })
  }

  /** Call it regularly: records store no creation time, so their age follows from their version. */
  sample(): void {
    const [samples, atMs] = [this.#samples, this.#nowMs()]
    const last = samples.at(-1)
    if (last === undefined || atMs - last.atMs >= samplePeriodMs)
      samples.push({ point: this.#changeStream.point, atMs })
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
    for (const position of this.#changeStream
      .index(runIndex.name)
      ?.scan({ from: `${pool}/`, to: `${pool}/~` }) ?? []) {
      const row = position.slice(pool.length + 1 + sortableLength)
      const { row: stored, version = 0 } = this.#changeStream.stored(row) ?? {}
      // Retentions differ, so older results can follow a new one.
      if (version > this.#agedVersion) {
        if (++skipped >= maxSkippedRows) break
        continue
      }
      total -= entriesOf(row, stored)?.tally.find(([counter]) => counter === byteCounters[pool])?.[1] ?? 0
      if (
        actorIn(row)?.type === onceType ||
        chunkKeyIn(row) !== undefined ||
        this.#journals.isJournal(row, stored)
      )
        rows.push(row)
      if (total <= maxBytes || rows.length >= maxRows) break
    }
    return rows
  }
}

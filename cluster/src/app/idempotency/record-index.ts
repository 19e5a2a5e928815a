/** [IK3, IK4] Counts the records in this process's replica of a group, and knows which large results are the oldest. */
import { sizeOf } from '@synod/actors'
import { actorIn } from '../actors/keys.ts'
import { isRow, type Row } from '../actors/row.ts'
import { isFinished } from '../sagas/journal.ts'
import { timerNames } from '../sagas/journal-format.ts'
import type { JournalIndex } from '../sagas/journal-index.ts'
import { payloadBytes } from '../sagas/results.ts'
import type { Change, ChangeFeed } from '../watch/change-feed.ts'
import { decodeOnce, onceType } from './once.ts'

const maxSmallResultBytes = 1_024
const minResultAgeMs = 60_000

export class RecordIndex {
  readonly #feed: ChangeFeed
  readonly #journals: JournalIndex
  readonly #nowMs: () => number
  readonly #rows = new Set<string>()
  /** By row, the oldest first. `seenMs`: by the clock of this process. */
  readonly #large = new Map<string, { readonly bytes: number; readonly seenMs: number }>()
  #resultBytes = 0

  constructor(feed: ChangeFeed, journals: JournalIndex, nowMs: () => number) {
    this.#feed = feed
    this.#journals = journals
    this.#nowMs = nowMs
    feed.follow({
      changed: ({ changes }) => {
        for (const change of changes) this.#index(change)
      },
      skipped: () => this.#rebuild(),
      ended: () => undefined,
    })
    this.#rebuild()
  }

  get keyCount(): number {
    return this.#rows.size
  }

  /** Of the results that may expire early. */
  get resultBytes(): number {
    return this.#resultBytes
  }

  /** The rows whose results must expire to get below `maxBytes`, as far as they are old enough. */
  *excess(maxBytes: number): Generator<string> {
    let total = this.#resultBytes
    for (const [row, { bytes, seenMs }] of this.#large) {
      if (total <= maxBytes || this.#nowMs() - seenMs < minResultAgeMs) return
      total -= bytes
      yield row
    }
  }

  #rebuild(): void {
    this.#rows.clear()
    this.#large.clear()
    this.#resultBytes = 0
    for (const change of this.#feed.snapshot()) this.#index(change)
    const expiryMs = (row: string): number => this.#feed.kept(row)?.row?.timers?.[timerNames.expire] ?? 0
    const byAge = [...this.#large].sort(([one], [other]) => expiryMs(one) - expiryMs(other))
    this.#large.clear()
    for (const [row, result] of byAge) this.#large.set(row, result)
  }

  #index({ row, kept }: Change): void {
    this.#resultBytes -= this.#large.get(row)?.bytes ?? 0
    this.#large.delete(row)
    const bytes = this.#bytesOf(row, kept)
    if (bytes === undefined) this.#rows.delete(row)
    else this.#rows.add(row)
    if (bytes === undefined || bytes <= maxSmallResultBytes) return
    this.#large.set(row, { bytes, seenMs: this.#nowMs() })
    this.#resultBytes += bytes
  }

  /** The size of the result; 0 while a saga runs. Undefined if the row is not a record. */
  #bytesOf(row: string, kept: Row | undefined): number | undefined {
    const journal = this.#journals.decode(row, kept)
    if (journal !== undefined) return isFinished(journal) ? payloadBytes(journal) : 0
    // A journal row without a saga holds early signals.
    if (actorIn(row)?.type !== onceType) return this.#journals.isJournal(row, kept) ? 0 : undefined
    if (kept?.timers === undefined || !isRow(kept)) return undefined
    return sizeOf(decodeOnce(kept.state as object)?.result ?? null)
  }
}

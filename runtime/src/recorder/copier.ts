/** Copies selected records into another recording, with the commits that made them durable and their messages' arrivals. */
import type { BlockWriter } from './format/block-writer.ts'
import { flags, kinds, numbersEnd } from './format/layout.ts'
import type { RawBlock, RawRecord } from './format/raw-block.ts'
import { NumberSet } from './number-set.ts'
import type { Selection } from './selection.ts'

/** 4 MB of the archive. */
const maxWordsPerFault = 1 << 20
const maxArrivals = 64

export class Copier {
  readonly #selection: Selection
  readonly #archive: BlockWriter
  /** Recent frame arrivals. Each is copied with its first selected message. */
  readonly #arrivals: RawRecord[] = []
  /** Events of the selected transactions. The local events that they cause show when a transaction resumed. */
  readonly #own = new NumberSet()
  #block: RawBlock | undefined
  #wroteMs: number | undefined
  #words = 0

  constructor(selection: Selection, archive: BlockWriter) {
    this.#selection = selection
    this.#archive = archive
  }

  see(block: RawBlock, record: RawRecord): void {
    if (block !== this.#block) this.#arrivals.length = 0
    this.#block = block
    if (record.kind === kinds.received && !this.#selection.all) {
      this.#arrivals.push({ ...record })
      if (this.#arrivals.length > maxArrivals) this.#arrivals.shift()
      return
    }
    const isCommit = record.kind === kinds.committed
    const isWanted = (isCommit && this.#wroteMs !== undefined) || this.#isOurs(block, record)
    // A commit that began earlier has only delayed the one with these rows.
    if (isCommit && block.timeOf(record) >= (this.#wroteMs ?? 0)) this.#wroteMs = undefined
    if (!isWanted || (this.#selection.all && this.#words > maxWordsPerFault)) return
    if (record.kind === kinds.handled && (record.flags & flags.wrote) !== 0)
      this.#wroteMs = block.timeOf(record)
    this.#words += record.end - record.at
    if (record.kind === kinds.handled) this.#copyArrival(block, block.cause(record))
    const isTrace = record.kind === kinds.request && !this.#selection.all
    block.copy(record, this.#archive, isTrace ? flags.kept : 0)
  }

  #isOurs(block: RawBlock, record: RawRecord): boolean {
    const { kind, transaction, call } = record
    const isOurs = this.#selection.has(block, record)
    if (kind !== kinds.handled) return isOurs
    if (isOurs && transaction + call > 0) this.#own.add(block.event(record))
    return isOurs || this.#own.has(block.cause(record))
  }

  #copyArrival(block: RawBlock, position: number): void {
    if (position >= 0) return
    const found = this.#arrivals.findIndex(({ at }) => {
      const index = (block.word(at + 3) - position + numbersEnd) % numbersEnd
      return index < block.word(at + 4)
    })
    const [arrival] = found < 0 ? [] : this.#arrivals.splice(found, 1)
    if (arrival !== undefined) block.copy(arrival, this.#archive)
  }
}

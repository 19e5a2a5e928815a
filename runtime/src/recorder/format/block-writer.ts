/** Writes records into blocks (../README.md). The current block is in memory; `flush` hands on its new part. */
import { header, kinds, magic, maxNoteBytes, maxRecordWords, maxTextBytes, version } from './layout.ts'

export interface BlockSink {
  /** `bytes` continue the block at `offset`. They are only valid during the call. */
  write(sequence: number, offset: number, bytes: Uint8Array): void
}

export interface BlockClock {
  /** Milliseconds, as precise as the machine can tell. */
  monotonicMs(): number
  /** The wall clock at this moment of the monotonic one, as precise. */
  wallMs(monotonicMs: number): number
}

export interface BlockOptions {
  readonly words: number
  /** The number of the first block: one more than the last block in the file. */
  readonly first: number
  readonly clock: BlockClock
  readonly sink: BlockSink
  /** The content of the first record, read for every block. */
  about(): Readonly<Record<string, unknown>>
}

/** A block ends after this time, because `at` counts microseconds in 32 bits. */
const longestMs = 30 * 60_000
const maxClockDriftMs = 20
const maxOffset = 2 ** 31 - 1

export class BlockWriter {
  readonly words: Int32Array
  /** The position of the next record. */
  at = 0
  /** The monotonic time at which the block began. */
  beganMs = 0
  sequence: number
  readonly #options: BlockOptions
  readonly #bytes: Buffer
  readonly #doubles: Float64Array
  readonly #end: number
  readonly #endOfEvents: number
  readonly #texts = new Map<string, number>()
  /** Texts that the record in progress uses for the first time. They are defined after it. */
  readonly #news: string[] = []
  #written = 0

  constructor(options: BlockOptions) {
    this.#options = options
    const buffer = new ArrayBuffer(options.words * 4)
    this.words = new Int32Array(buffer)
    this.#bytes = Buffer.from(buffer)
    this.#doubles = new Float64Array(buffer)
    // Room for one record of any length, and the word that ends the block.
    this.#end = options.words - maxRecordWords - 1
    this.#endOfEvents = this.#end - (options.words >> 5)
    this.sequence = options.first - 1
    this.#begin()
  }

  /** Makes room for one record and the texts that it defines. Call it before anything else of the record. */
  reserve(): void {
    if (this.at > this.#end) this.#next()
  }

  /**
   * Makes room for an event and the records that follow while it is handled. Its duration is known only afterwards, when
   * its own record must still be in this block.
   */
  reserveEvent(): void {
    if (this.endsSoon) this.#next()
  }

  /** The next event will begin a new block. */
  get endsSoon(): boolean {
    return this.at > this.#endOfEvents
  }

  /** The number of a text in this block. */
  text(value: string): number {
    return this.#texts.get(value) ?? this.#define(value)
  }

  /** Microseconds since the block began. */
  since(monotonicMs: number): number {
    return Math.min((monotonicMs - this.beganMs) * 1_000, maxOffset) | 0
  }

  /** Writes a text at a word, as its length and its bytes. Returns the word after it. */
  bytes(at: number, value: string, maxBytes: number): number {
    const offset = (at + 1) * 4
    const isCopied = value.length <= Math.min(maxBytes, shortText) && copyAscii(value, this.#bytes, offset)
    const length = isCopied ? value.length : this.#bytes.write(value, offset, maxBytes, 'utf8')
    this.words[at] = length
    return at + 1 + ((length + 3) >> 2)
  }

  increase(word: number): void {
    this.words[word] = (this.words[word] ?? 0) + 1
  }

  /** Adds flags to a finished record. */
  mark(record: number, flags: number): void {
    this.words[record] = (this.words[record] ?? 0) | (flags << 8)
  }

  /** Ends a record that began at `this.at` and goes up to `end`. */
  close(kind: number, flags: number, end: number): void {
    this.words[this.at] = kind | (flags << 8) | ((end - this.at) << 16)
    this.at = end
    if (this.#news.length > 0) this.#writeTexts()
  }

  /** Hands all new records to the sink, followed by a word that ends the block for now. */
  flush(): void {
    if (this.at === this.#written) return
    this.words[this.at] = kinds.end
    const from = this.#written * 4
    this.#options.sink.write(this.sequence, from, this.#bytes.subarray(from, (this.at + 1) * 4))
    this.#written = this.at
    this.renew()
  }

  /** Begins a new block if this one is too old for the time of another record. */
  renew(): void {
    if (this.#options.clock.monotonicMs() - this.beganMs > longestMs) this.#next()
  }

  /** Starts a new block if the wall clock was set, or the machine was suspended, since this one began: readers select by wall-clock time. */
  followWallClock(): void {
    const recordedMs = this.#doubles[header.wallMs / 2] as number
    if (Math.abs(this.#options.clock.wallMs(this.beganMs) - recordedMs) > maxClockDriftMs) this.#next()
  }

  /** Starts a new block without writing this one. The padding of later records must not reveal its bytes. */
  discard(): void {
    this.words.fill(0)
    this.#begin()
  }

  #next(): void {
    if (this.at !== this.#written) {
      this.words[this.at] = kinds.end
      const from = this.#written * 4
      this.#options.sink.write(this.sequence, from, this.#bytes.subarray(from, (this.at + 1) * 4))
    }
    this.#begin()
  }

  #begin(): void {
    const { clock, about } = this.#options
    this.sequence++
    this.#texts.clear()
    this.beganMs = clock.monotonicMs()
    this.words[header.magic] = magic
    this.words[header.version] = version
    this.words[header.used] = 0
    this.#doubles[header.sequence / 2] = this.sequence
    this.#doubles[header.monotonicMs / 2] = this.beganMs
    this.#doubles[header.wallMs / 2] = clock.wallMs(this.beganMs)
    this.at = header.words
    this.#written = 0
    this.close(kinds.block, 0, this.bytes(this.at + 1, JSON.stringify(about()), maxNoteBytes))
  }

  #define(value: string): number {
    const number = this.#texts.size + 1
    this.#texts.set(value, number)
    this.#news.push(value)
    return number
  }

  #writeTexts(): void {
    const first = this.#texts.size - this.#news.length + 1
    const news = this.#news.splice(0)
    for (let index = 0; index < news.length; index++) {
      this.words[this.at + 1] = first + index
      this.close(kinds.text, 0, this.bytes(this.at + 2, news[index] ?? '', maxTextBytes))
    }
  }
}

/** Up to this length, as for the path of most requests, a loop is faster than a call into the engine. */
const shortText = 48

/** False if the text has other characters. */
function copyAscii(text: string, to: Uint8Array, offset: number): boolean {
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at)
    if (unit > 0x7f) return false
    to[offset + at] = unit
  }
  return true
}

/**
 * A block as words, for selecting and copying records without making objects of them. `reader.ts` reads the same blocks
 * for people.
 */
import type { BlockWriter } from './block-writer.ts'
import { flags, header, high, joined, kinds, low, numbersEnd } from './layout.ts'
import { causeIn } from './runs.ts'

interface Shape {
  /** The word that holds the time. */
  readonly time: number
  /** The words that refer to texts. */
  readonly texts: readonly number[]
  /** The word at which the subject begins. */
  readonly subject?: number
  /** The word that holds the length of a text. The subject begins after that text. */
  readonly bytes?: number
}

const shapes: readonly (Shape | undefined)[] = Object.entries({
  [kinds.handled]: { time: 2, texts: [4, 5, 6], subject: 9 },
  [kinds.sent]: { time: 2, texts: [4, 5, 6], subject: 7 },
  [kinds.received]: { time: 1, texts: [2] },
  [kinds.lost]: { time: 2, texts: [3, 4, 5, 6], subject: 7 },
  [kinds.replied]: { time: 2, texts: [3], subject: 4 },
  [kinds.committed]: { time: 1, texts: [] },
  [kinds.concerns]: { time: 2, texts: [3, 4], subject: 5 },
  [kinds.request]: { time: 2, texts: [13, 14, 15], bytes: 16 },
  [kinds.note]: { time: 2, texts: [3, 4] },
}).reduce<(Shape | undefined)[]>((all, [kind, shape]) => {
  all[Number(kind)] = shape
  return all
}, [])

/** One record of a block. The object is reused for the next record. */
export class RawRecord {
  at = 0
  end = 0
  kind = 0
  flags = 0
  /** Words from the subject's parts on; 0 if the part is missing. */
  transaction = 0
  call = 0
  slot = 0
  /** Of a run: the first of its records that is meant, and how many are. */
  index = 0
  count = 1
}

export class RawBlock {
  readonly words: Int32Array
  readonly texts: string[] = ['']
  /** The monotonic time at which the block began. */
  readonly beganMs: number
  readonly #end: number

  /** `bytes` must begin at a multiple of 8 in their buffer. */
  constructor(bytes: Uint8Array) {
    this.words = new Int32Array(bytes.buffer, bytes.byteOffset, bytes.length >> 2)
    this.beganMs = new DataView(bytes.buffer, bytes.byteOffset).getFloat64(header.monotonicMs * 4, true)
    this.#end = this.#findEnd(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length))
  }

  /**
   * Calls `visit` with each record from this span of monotonic time, except texts and the block's first record. Under
   * load there are hundreds of thousands a second, so a record that nobody wants must cost almost nothing.
   */
  each(fromMs: number, toMs: number, visit: (record: RawRecord) => void): void {
    const { words } = this
    const from = Math.max((fromMs - this.beganMs) * 1_000, -numbersEnd)
    const to = Math.min((toMs - this.beganMs) * 1_000, 2 ** 31)
    const record = new RawRecord()
    for (let at = header.words; at < this.#end; ) {
      const first = words[at] as number
      const end = at + (first >>> 16)
      const shape = shapes[first & 255]
      if (shape !== undefined) {
        const time = words[at + shape.time] as number
        if (time >= from && time <= to) {
          record.at = at
          record.end = end
          record.kind = first & 255
          record.flags = (first >>> 8) & 255
          if (shape.subject !== undefined) locate(record, at + shape.subject)
          else if (shape.bytes !== undefined) locate(record, after(words, at + shape.bytes))
          else record.transaction = record.call = record.slot = 0
          record.index = 0
          record.count = this.#countOf(record)
          visit(record)
        }
      }
      at = end
    }
  }

  /** Calls `visit` with each record of a run. */
  eachOf(run: RawRecord, visit: (record: RawRecord) => void): void {
    const { count } = run
    run.count = 1
    for (; run.index < count; run.index++) visit(run)
  }

  word(at: number): number {
    return this.words[at] ?? 0
  }

  text(at: number): string {
    return this.texts[this.word(at)] ?? ''
  }

  long(at: number): number {
    return joined(this.word(at), this.word(at + 1))
  }

  /** The event of a record, unless it is a commit or an arrival. */
  event({ kind, at, index }: RawRecord): number {
    return this.word(at + 1) + (kind === kinds.handled ? index : 0)
  }

  /** The cause of an event. */
  cause({ at, index }: RawRecord): number {
    return causeIn(this.word(at + 8), this.word(at + 7), index)
  }

  /** The number of the record's transaction or call, which begins at word `part`. */
  number({ index }: RawRecord, part: number): number {
    return this.long(part + 1) + index
  }

  /** The monotonic time of a record. */
  timeOf({ kind, at, index }: RawRecord): number {
    const tookMs = kind === kinds.handled ? this.word(at + 3) / 1e6 : 0
    return this.beganMs + this.word(at + (shapes[kind]?.time ?? 0)) / 1_000 + tookMs * index
  }

  #countOf(record: RawRecord): number {
    if (record.kind === kinds.handled) return Math.abs(this.word(record.at + 8))
    return isRunOfConcerns(record) ? this.word(record.end - 1) : 1
  }

  /** Writes a record into another block of the same process. `named`: how to call its session there. */
  copy(record: RawRecord, target: BlockWriter, flag = 0, named = (session: string) => session): void {
    const shape = shapes[record.kind]
    if (shape === undefined) return
    target.reserve()
    const { at } = target
    for (let word = 1; word < record.end - record.at; word++)
      target.words[at + word] = this.word(record.at + word)
    target.words[at + shape.time] = target.since(this.timeOf(record))
    const rename = (word: number) => {
      const value = word === record.transaction ? named(this.text(word)) : this.text(word)
      target.words[at + word - record.at] = value === '' ? 0 : target.text(value)
    }
    for (const offset of shape.texts) rename(record.at + offset)
    for (const part of [record.transaction, record.call]) {
      if (part === 0) continue
      rename(part)
      const number = this.number(record, part)
      target.words[at + part - record.at + 1] = low(number)
      target.words[at + part - record.at + 2] = high(number)
    }
    if ((record.flags & flags.term) !== 0) rename(this.#termOf(record))
    if (record.kind === kinds.request && (record.flags & flags.labelled) !== 0) rename(record.end - 1)
    if (record.kind === kinds.committed) {
      for (let word = record.at + 6; word < record.end; word += 2) rename(word)
    }
    const end = at + record.end - record.at
    if (record.kind === kinds.handled) {
      target.words[at + 1] = this.event(record)
      target.words[at + 7] = this.cause(record)
      target.words[at + 8] = record.count * Math.sign(this.word(record.at + 8))
    } else if (isRunOfConcerns(record)) target.words[end - 1] = record.count
    target.close(record.kind, record.flags | flag, end)
  }

  /** The term is the last part of a subject, but for a trace. */
  #termOf(record: RawRecord): number {
    return record.end - 1 - ((record.flags & flags.trace) === 0 ? 0 : 6)
  }

  #findEnd(bytes: Buffer): number {
    const { words } = this
    const most = words.length
    let at = header.words
    while (at < most) {
      const first = words[at] as number
      const kind = first & 255
      const end = at + (first >>> 16)
      if (kind === kinds.end || end === at || end > most) break
      if (kind === kinds.text) {
        const start = (at + 3) * 4
        this.texts[words[at + 1] as number] = bytes.toString('utf8', start, start + (words[at + 2] as number))
      }
      at = end
    }
    return at
  }
}

function isRunOfConcerns({ kind, flags: has }: RawRecord): boolean {
  return kind === kinds.concerns && (has & flags.run) !== 0
}

/** The word after a text, whose length is at a word. */
function after(words: Int32Array, at: number): number {
  return at + 1 + (((words[at] as number) + 3) >> 2)
}

/** Finds the parts of a subject. */
function locate(record: RawRecord, subject: number): void {
  const { flags: has } = record
  let next = subject
  record.transaction = (has & flags.transaction) === 0 ? 0 : next
  if (record.transaction > 0) next += 3
  record.call = (has & flags.call) === 0 ? 0 : next
  if (record.call > 0) next += 3
  record.slot = (has & flags.slot) === 0 ? 0 : next
}

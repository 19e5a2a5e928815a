/** Reads recordings (../README.md). Whatever the bytes hold, the reader ends, and throws only `RecordingError`. */
import type { Json } from '../../actor.ts'
import type { Position } from '../excerpt.ts'
import { flags, header, joined, kinds, magic, maxPerRun, version } from './layout.ts'
import type { Block, Handled, Noted, RecordingEntry, Replied, Requested, Subject, Within } from './records.ts'
import { causeIn } from './runs.ts'

export class RecordingError extends Error {
  override readonly name = 'RecordingError'
}

/** The blocks of a saved recording, in the order of the file. `last` is the block before them, for `after`. */
export function* readBlocks(bytes: Uint8Array, last?: BlockReader): Iterable<BlockReader> {
  for (let at = 0; at < bytes.length; ) {
    const block = new BlockReader(bytes.subarray(at), at === 0 ? last : undefined)
    yield block
    at += block.bytes
  }
}

/** Without runs: the events that a record counts have no numbers of their own there, and are read as one. */
const oldest = 1

type Common = Pick<RecordingEntry, 'node' | 'process'>

export class BlockReader implements Block {
  readonly node: string
  readonly process: string
  readonly sequence: number
  readonly beganMs: number
  readonly monotonicMs: number
  readonly about: Readonly<Record<string, Json>>
  /** The length of the block. */
  readonly bytes: number
  /** Where the next records will be: for `after`. */
  readonly end: Position
  readonly #view: DataView
  readonly #source: Uint8Array
  readonly #words: number
  readonly #texts: Map<number, string>
  readonly #hasRuns: boolean
  /** The record that is being read, and which of its run. */
  #at = 0
  #index = 0

  /** `last` is the same block as it was known before. It is needed if the bytes only hold what came since. */
  constructor(bytes: Uint8Array, last?: BlockReader) {
    if (bytes.length < header.words * 4)
      throw new RecordingError('this is not a recording, or it is truncated')
    this.#source = bytes
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
    if (this.#word(header.magic) !== magic) throw new RecordingError('this is not a recording')
    const found = this.#word(header.version)
    if (found < oldest || found > version) {
      throw new RecordingError(
        `this recording has version ${found}, and this release reads versions ${oldest} to ${version}`,
      )
    }
    this.#hasRuns = found > oldest
    this.sequence = this.#view.getFloat64(header.sequence * 4, true)
    this.monotonicMs = this.#view.getFloat64(header.monotonicMs * 4, true)
    this.#words = this.#length()
    this.bytes = this.#words * 4
    const left = this.#word(header.left)
    const wallMs = this.#view.getFloat64(header.wallMs * 4, true)
    this.end = { sequence: this.sequence, words: left + this.#words, beganAt: Math.floor(wallMs) }
    const start = left > 0 && last?.sequence === this.sequence ? last : undefined
    this.#texts = start === undefined ? new Map([[0, '']]) : start.#texts
    const about = this.#readTexts()
    this.about = about ?? start?.about ?? {}
    this.node = String(this.about.node ?? '')
    this.process = String(this.about.process ?? '')
    const { clockErrorMs = 0 } = this.about
    this.beganMs = wallMs - Number(clockErrorMs)
  }

  /** The block itself. */
  get source(): Uint8Array {
    return this.#source.subarray(0, this.bytes)
  }

  *entries(within?: Within): Iterable<RecordingEntry> {
    const common = { node: this.node, process: this.process }
    for (const [at, kind, flag, end] of this.#records()) {
      this.#at = at
      if (within !== undefined && !this.#isWithin(kind, within)) continue
      const count = this.#countOf(at, kind, flag, end)
      for (let index = 0; index < count; index++) {
        this.#at = at
        this.#index = index
        const entry = this.#entry(common, kind, flag, end)
        if (entry?.kind === 'handled' && (flag & flags.answered) !== 0) yield* withAnswer(entry)
        else if (entry !== undefined) yield entry
      }
    }
  }

  /** Whether the current record was written in this time. */
  #isWithin(kind: number, { fromMs, toMs }: Within): boolean {
    const atMs = this.#time(kind === kinds.received || kind === kinds.committed ? 1 : 2)
    return atMs >= fromMs && atMs <= toMs
  }

  /** How many entries a record stands for. */
  #countOf(at: number, kind: number, flag: number, end: number): number {
    const isCounted =
      this.#hasRuns && (kind === kinds.handled || (kind === kinds.concerns && (flag & flags.run) !== 0))
    const count = isCounted ? this.#word(kind === kinds.handled ? at + 8 : end - 1) : 1
    return Math.min(Math.abs(count), maxPerRun)
  }

  /** Only the records of requests: much faster than to look for them in `entries`. */
  *requests(): Iterable<Requested> {
    const common = { node: this.node, process: this.process }
    for (const [at, kind, flag, end] of this.#records()) {
      if (kind !== kinds.request) continue
      this.#at = at
      this.#index = 0
      yield this.#request(common, flag, end)
    }
  }

  /** Only the notes, like `requests`. */
  *notes(): Iterable<Noted> {
    const common = { node: this.node, process: this.process }
    for (const [at, kind, flag, end] of this.#records()) {
      if (kind !== kinds.note) continue
      this.#at = at
      yield this.#rarer(common, kind, flag, end) as Noted
    }
  }

  /** In words. A block in a file of fixed blocks ends with a record of kind 0. */
  #length(): number {
    const used = this.#word(header.used)
    const most = this.#source.length >> 2
    if (used < 0 || used > most) throw new RecordingError('this recording is truncated')
    return used === 0 ? most : Math.max(used, header.words)
  }

  *#records(): Iterable<readonly [at: number, kind: number, flags: number, end: number]> {
    for (let at = header.words; at < this.#words; ) {
      const first = this.#word(at)
      const end = at + (first >>> 16)
      // A writer may have been interrupted: the rest of the block is older, and says nothing.
      if ((first & 255) === kinds.end || end === at || end > this.#words) return
      yield [at, first & 255, (first >>> 8) & 255, end]
      at = end
    }
  }

  #readTexts() {
    let about: Readonly<Record<string, Json>> | undefined
    for (const [at, kind, , end] of this.#records()) {
      if (kind === kinds.text) this.#texts.set(this.#word(at + 1), this.#string(at + 2, end))
      else if (kind === kinds.block) about = this.#json(at + 1, end)
    }
    return about
  }

  #entry(common: Common, kind: number, flag: number, end: number): RecordingEntry | undefined {
    switch (kind) {
      case kinds.handled:
        return {
          kind: 'handled',
          ...common,
          event: this.#number(1) + this.#index,
          atMs: this.#time(2) + (this.#number(3) / 1e6) * this.#index,
          tookMs: this.#number(3) / 1e6,
          actor: this.#text(4),
          type: this.#text(5),
          from: this.#text(6),
          cause: causeIn(this.#number(8), this.#number(7), this.#index),
          wrote: (flag & flags.wrote) !== 0,
          threw: (flag & flags.threw) !== 0,
          subject: this.#subject(9, flag, end),
        }
      case kinds.sent:
        return {
          kind: 'sent',
          ...common,
          event: this.#number(1),
          atMs: this.#time(2),
          position: this.#number(3),
          to: this.#text(4),
          type: this.#text(5),
          from: this.#text(6),
          subject: this.#subject(7, flag, end),
        }
      case kinds.received:
        return {
          kind: 'received',
          ...common,
          atMs: this.#time(1),
          peer: this.#text(2),
          first: this.#number(3),
          count: this.#number(4),
        }
      case kinds.lost:
        return {
          kind: 'lost',
          ...common,
          cause: this.#number(1),
          atMs: this.#time(2),
          to: this.#text(3),
          type: this.#text(4),
          from: this.#text(5),
          reason: this.#text(6),
          subject: this.#subject(7, flag, end),
        }
      default:
        return this.#rarer(common, kind, flag, end)
    }
  }

  #rarer(common: Common, kind: number, flag: number, end: number): RecordingEntry | undefined {
    switch (kind) {
      case kinds.replied:
        return {
          kind: 'replied',
          ...common,
          event: this.#number(1),
          atMs: this.#time(2),
          actor: this.#text(3),
          subject: this.#subject(4, flag, end),
        }
      case kinds.committed:
        return {
          kind: 'committed',
          ...common,
          atMs: this.#time(1),
          tookMs: this.#number(2) / ((flag & flags.long) === 0 ? 1e6 : 1e3),
          ...((flag & flags.background) !== 0 && { isBackground: true }),
          turn: this.#long(3),
          rows: this.#number(5),
          writers: this.#writers(end),
        }
      case kinds.concerns:
        return {
          kind: 'concerns',
          ...common,
          event: this.#number(1),
          atMs: this.#time(2),
          actor: this.#text(3),
          step: this.#text(4),
          subject: this.#subject(5, flag, end),
        }
      case kinds.request:
        return this.#request(common, flag, end)
      case kinds.note:
        return {
          kind: 'note',
          ...common,
          event: this.#number(1),
          atMs: this.#time(2),
          actor: this.#text(3),
          name: this.#text(4),
          attributes: this.#json(this.#at + 5, end),
        }
      default:
        return undefined
    }
  }

  #request(common: Common, flag: number, end: number): Requested {
    const parentId = this.#hex(11, 2)
    const path = this.#string(this.#at + 16, end)
    const subjectAt = 17 + ((this.#number(16) + 3) >> 2)
    const stateAt = this.#at + subjectAt + ((flag & flags.transaction) === 0 ? 0 : 3)
    const hasState = stateAt < end - ((flag & flags.labelled) === 0 ? 0 : 2)
    return {
      kind: 'request',
      ...common,
      event: this.#number(1),
      atMs: this.#time(2),
      tookMs: this.#number(3) / 1e3,
      status: this.#number(4),
      traceId: this.#hex(5, 4),
      spanId: this.#hex(9, 2),
      parentId: /^0*$/.test(parentId) ? undefined : parentId,
      sampled: (flag & flags.sampled) !== 0,
      route: this.#text(13),
      outcome: this.#text(14),
      ...callerIn(this.#text(15)),
      kept: (flag & flags.kept) !== 0,
      ...((flag & flags.labelled) !== 0 && {
        sharedBy: this.#number(end - this.#at - 2),
        label: this.#text(end - this.#at - 1),
      }),
      path,
      ...(hasState && { traceState: this.#string(stateAt, end) }),
      subject: this.#subject(subjectAt, flag, end),
    }
  }

  #writers(end: number): { actor: string; rows: number }[] {
    const writers = []
    for (let at = 6; this.#at + at + 1 < end; at += 2) {
      writers.push({ actor: this.#text(at), rows: this.#number(at + 1) })
    }
    return writers
  }

  #subject(first: number, flag: number, end: number): Subject {
    let at = first
    const take = (part: number, words: number): boolean => {
      const isThere = (flag & part) !== 0 && this.#at + at + words <= end
      at += isThere ? words : 0
      return isThere
    }
    return {
      ...(take(flags.transaction, 3) && {
        transaction: { session: this.#text(at - 3), sequence: this.#long(at - 2) + this.#index },
      }),
      ...(take(flags.call, 3) && {
        call: { asker: this.#text(at - 3), number: this.#long(at - 2) + this.#index },
      }),
      ...(take(flags.slot, 2) && { slot: this.#long(at - 2) }),
      ...(take(flags.term, 1) && { term: this.#text(at - 1) }),
      ...(take(flags.trace, 6) && {
        trace: { traceId: this.#hex(at - 6, 4), spanId: this.#hex(at - 2, 2) },
      }),
    }
  }

  #word(at: number): number {
    if (at < 0 || at >= this.#source.length >> 2) throw new RecordingError('this recording is truncated')
    return this.#view.getInt32(at * 4, true)
  }

  /** Words of the current record. */
  #number(offset: number): number {
    const at = this.#at + offset
    return at < this.#words ? this.#word(at) : 0
  }

  #long(offset: number): number {
    return joined(this.#number(offset), this.#number(offset + 1))
  }

  #text(offset: number): string {
    return this.#texts.get(this.#number(offset)) ?? '?'
  }

  #time(offset: number): number {
    return this.beganMs + this.#number(offset) / 1_000
  }

  #hex(offset: number, words: number): string {
    let text = ''
    for (let word = 0; word < words; word++) {
      text += (this.#number(offset + word) >>> 0).toString(16).padStart(8, '0')
    }
    return text
  }

  #string(at: number, end: number): string {
    const start = (at + 1) * 4
    const length = Math.max(0, Math.min(this.#word(at), end * 4 - start))
    return Buffer.from(this.#source.buffer, this.#source.byteOffset + start, length).toString('utf8')
  }

  /** Long attributes are cut, and then no longer JSON. */
  #json(at: number, end: number): Readonly<Record<string, Json>> {
    const text = this.#string(at, end)
    try {
      const value: unknown = JSON.parse(text)
      if (typeof value === 'object' && value !== null) return value as Readonly<Record<string, Json>>
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error
    }
    return { cut: text }
  }
}

/** The answer of an event to a request of its node, which its record names as a call. */
function* withAnswer(entry: Handled): Iterable<Handled | Replied> {
  const { node, process, event, atMs, actor } = entry
  const { call, ...subject } = entry.subject
  yield { ...entry, subject }
  if (call !== undefined) yield { kind: 'replied', node, process, event, atMs, actor, subject: { call } }
}

/** `curl`, or `curl@deploy` with the name of a token. */
function callerIn(text: string): { readonly client: string; readonly tokenName?: string } {
  const at = text.indexOf('@')
  return at < 0 ? { client: text } : { client: text.slice(0, at), tokenName: text.slice(at + 1) }
}

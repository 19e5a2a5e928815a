/** Reads the part of a recording that overlaps a time. */
import { header, kinds } from './format/layout.ts'
import type { BlockSpan, RingFile } from './ring-file.ts'

/** How far a reader has read: the records before this word of this block. */
export interface Position {
  readonly sequence: number
  readonly words: number
  /** The block's wall clock, in whole milliseconds. A node with a new folder uses the same sequence numbers again. */
  readonly beganAt?: number
}

/**
 * The blocks that overlap this time, by the node's wall clock, oldest first. With `after`, only records that the reader
 * does not have yet.
 */
export function* excerpt(
  file: RingFile,
  fromMs: number,
  toMs: number,
  after?: Position,
): Iterable<Uint8Array> {
  const spans = file.spans()
  const isKnown = after !== undefined && isPositionIn(spans, after)
  for (const { sequence, beganAt, endedAt } of spans) {
    if (endedAt < fromMs || beganAt > toMs || (isKnown && sequence < after.sequence)) continue
    const bytes = file.read(sequence)
    if (bytes === undefined) continue
    const block = withLength(bytes)
    if (!isKnown || sequence !== after.sequence) yield block
    else if (block.length > after.words * 4) yield withoutStart(block, after.words)
  }
}

/** False for a position in an earlier file. */
function isPositionIn(spans: readonly BlockSpan[], { sequence, beganAt }: Position): boolean {
  const span = spans.find(one => one.sequence >= sequence)
  if (span === undefined) return false
  return span.sequence > sequence || beganAt === undefined || beganAt === Math.floor(span.beganAt)
}

/** Removes the records outside this time from whole blocks. Notes stay, because they explain later events. */
export function* trimBlocks(
  blocks: Iterable<Uint8Array>,
  fromMs: number,
  toMs: number,
): Iterable<Uint8Array> {
  for (const block of blocks) {
    const bytes = new Uint8Array(block)
    const words = new Int32Array(bytes.buffer)
    const beganAt = new Float64Array(bytes.buffer, 0, header.words / 2)[header.wallMs / 2] as number
    const [from, to] = [(fromMs - beganAt) * 1_000, (toMs - beganAt) * 1_000]
    let used: number = header.words
    for (let at: number = header.words; at < words.length; ) {
      const kind = (words[at] as number) & 255
      const end = at + ((words[at] as number) >>> 16)
      if (end === at || end > words.length) break
      const time = words[at + (kind === kinds.received || kind === kinds.committed ? 1 : 2)] as number
      if (kind === kinds.text || kind === kinds.block || kind === kinds.note || (time >= from && time <= to))
        while (at < end) words[used++] = words[at++] as number
      at = end
    }
    words[header.used] = used
    yield bytes.subarray(0, used * 4)
  }
}

/** Cuts a block at its last record, and notes its length, so that blocks can follow each other. */
function withLength(bytes: Uint8Array): Uint8Array {
  const words = new Int32Array(bytes.buffer, bytes.byteOffset, bytes.length >> 2)
  let end = header.words
  while (end < words.length) {
    const length = (words[end] ?? 0) >>> 16
    if (length === 0 || end + length > words.length) break
    end += length
  }
  words[header.used] = end
  return bytes.subarray(0, end * 4)
}

/** The header of a block, and its records from a word on. */
function withoutStart(block: Uint8Array, from: number): Uint8Array {
  const first = Math.max(from, header.words) * 4
  const rest = new Uint8Array(header.words * 4 + block.length - first)
  rest.set(block.subarray(0, header.words * 4))
  rest.set(block.subarray(first), header.words * 4)
  const words = new Int32Array(rest.buffer, 0, header.words)
  words[header.used] = rest.length / 4
  words[header.left] = first / 4 - header.words
  return rest
}

/**
 * [DF10] The block stream: all blocks of one commit in key order, and their digest. Replicas transfer it, and backups
 * store it.
 *
 * A record is a 32-bit little-endian length and a block (block.ts). In the last record, the top bit of the length is
 * set, and the digest follows the block.
 */
import {
  decodeBlock,
  InvalidData,
  keyBytes,
  maxKey,
  noBytes,
  StaleBlocks,
  type StoredBlock,
} from './block.ts'
import type { BlockChunk, StateReader } from './state-files.ts'

const lastFlag = 2 ** 31

/** The start of a record. */
export interface Boundary {
  readonly offset: number
  /** The low fence key of its block. */
  readonly fence: Buffer
  /** The sum of the checksums of all earlier blocks, modulo 2^32. */
  readonly digest: number
}

export interface StreamPosition extends Boundary {
  /** The bytes after the boundary, which are less than a record. */
  readonly pending: readonly Buffer[]
  /** How many more are needed before parsing can continue. */
  readonly missingBytes: number
  /** All blocks have arrived, and match the digest. */
  readonly isComplete: boolean
}

export const streamStart: StreamPosition = {
  offset: 0,
  fence: noBytes,
  digest: 0,
  pending: [],
  missingBytes: 0,
  isComplete: false,
}

/** The parts of the record of an encoded block. Only the last record has a digest. */
export function blockRecord(data: Buffer, digest?: number): Buffer[] {
  return digest === undefined
    ? [uint32(data.length), data]
    : [uint32(data.length + lastFlag), data, uint32(digest)]
}

function uint32(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4)
  bytes.writeUInt32LE(value)
  return bytes
}

/**
 * Verifies the next bytes of a stream, and visits each block that they complete. The last block is visited only if the
 * digest matches. Blocks are views of `bytes`; the result is not. Throws `InvalidData`.
 */
export function parseBlocks(
  position: StreamPosition,
  bytes: Uint8Array,
  visit: (block: StoredBlock) => void,
): StreamPosition {
  const { pending, missingBytes } = position
  if (bytes.length < missingBytes) {
    return {
      ...position,
      pending: [...pending, Buffer.from(bytes)],
      missingBytes: missingBytes - bytes.length,
    }
  }
  // Only the record that spans both parts is copied.
  if (pending.length > 0) {
    const record = Buffer.concat([...pending, bytes.subarray(0, missingBytes)])
    const next = parseBlocks({ ...position, pending: [], missingBytes: 0 }, record, visit)
    return parseBlocks(next, bytes.subarray(missingBytes), visit)
  }
  const data = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  let { fence, digest, isComplete } = position
  let start = 0
  let end = 0
  for (; start < data.length; start = end) {
    if (isComplete) throw new InvalidData('data follows its last block')
    const header = start + 4 <= data.length ? data.readUInt32LE(start) : 0
    const isLast = header >= lastFlag
    const blockEnd = start + 4 + (header % lastFlag)
    end = blockEnd + (isLast ? 4 : 0)
    if (end > data.length) break
    const block = decodeBlock(data.subarray(start + 4, blockEnd))
    if (!block.low.equals(fence) || isLast !== block.high.equals(maxKey))
      throw new InvalidData('a block is missing')
    fence = block.high
    digest = (digest + block.checksum) >>> 0
    if (isLast && digest !== data.readUInt32LE(blockEnd)) throw new StaleBlocks()
    isComplete = isLast
    visit(block)
  }
  return {
    offset: position.offset + start,
    fence: Buffer.from(fence),
    digest,
    pending: start < data.length ? [Buffer.from(data.subarray(start))] : [],
    missingBytes: end - data.length,
    isComplete,
  }
}

/** No encoded value starts with this byte, which MessagePack never uses. */
const markerPrefix = Buffer.from('\xc1import', 'latin1')

/** [DF11] The value of the last entry of a file whose import is incomplete. Its key is the boundary's fence. */
export function importMarker({ offset, digest }: Boundary): Buffer {
  const numbers = Buffer.alloc(12)
  numbers.writeDoubleLE(offset)
  numbers.writeUInt32LE(digest, 8)
  return Buffer.concat([markerPrefix, numbers])
}

/** Where an import into this file continues. Undefined if the file has other contents. */
export function importPosition(reader: Pick<StateReader, 'page'>): StreamPosition | undefined {
  const { keys, values } = reader.page({ from: '', reverse: true, maxRows: 1, maxBytes: 1 })
  if (keys[0] === undefined || values[0] === undefined) return streamStart
  if (!markerPrefix.equals(values[0].subarray(0, -12))) return undefined
  const numbers = Buffer.from(values[0].subarray(-12))
  return {
    ...streamStart,
    fence: keyBytes(keys[0]),
    offset: numbers.readDoubleLE(),
    digest: numbers.readUInt32LE(8),
  }
}

/** The offset at which an import continues: 0 for an empty file, and undefined for a complete one. */
export function importedBytes(reader: StateReader): number | undefined {
  return importPosition(reader)?.offset
}

/** The blocks of one commit. */
export interface PinnedBlocks {
  readonly digest: number
  /** Consecutive blocks with valid checksums, from this fence key to the end. */
  blocksFrom(fence: Buffer): Iterable<StoredBlock>
}

/** A repeated read starts at most this far before its offset. */
const seekBytes = 1 << 20

/** Produces any byte range of a stream. */
export class BlockSource {
  readonly #blocks: PinnedBlocks
  /** Ascending. */
  readonly #seekPoints: Boundary[] = [streamStart]
  /** Where the last read ended. A block that spans many chunks is thus read only once. */
  #current: { readonly boundary: Boundary; readonly block: StoredBlock } | undefined
  #length = Number.POSITIVE_INFINITY

  constructor(blocks: PinnedBlocks) {
    this.#blocks = blocks
  }

  /** The chunk has a buffer of its own. Throws `InvalidData`. */
  read(offset: number, maxBytes: number): BlockChunk {
    const end = offset + maxBytes
    const parts: Buffer[] = []
    if (offset < this.#length) {
      this.#scan(offset, end, (part, start) => {
        if (start < end && start + part.length > offset)
          parts.push(part.subarray(Math.max(offset - start, 0), end - start))
      })
    }
    const data = new Uint8Array(Math.max(Math.min(end, this.#length) - offset, 0))
    let at = 0
    for (const part of parts) at += part.copy(data, at)
    return { data, isLast: end >= this.#length }
  }

  #scan(offset: number, end: number, visit: (part: Buffer, start: number) => void): void {
    const seekPoint = this.#seekPoints.findLast(point => point.offset <= offset) as Boundary
    const resumeOffset = this.#current?.boundary.offset ?? -1
    const current = seekPoint.offset <= resumeOffset && resumeOffset <= offset ? this.#current : undefined
    let boundary = current?.boundary ?? seekPoint
    for (const block of this.#blocksAt(boundary, current?.block)) {
      const digest = (boundary.digest + block.checksum) >>> 0
      const isLast = block.high.equals(maxKey)
      if (isLast && digest !== this.#blocks.digest) throw new StaleBlocks()
      if (boundary.offset >= (this.#seekPoints.at(-1) as Boundary).offset + seekBytes) {
        // A view or a pooled copy would retain a much larger buffer.
        this.#seekPoints.push({ ...boundary, fence: Buffer.from(new Uint8Array(boundary.fence).buffer) })
      }
      let next = boundary.offset
      for (const part of blockRecord(block.data, isLast ? digest : undefined)) {
        visit(part, next)
        next += part.length
      }
      this.#current = { boundary, block }
      if (isLast) this.#length = next
      if (isLast || next >= end) return
      boundary = { offset: next, fence: block.high, digest }
    }
  }

  *#blocksAt({ fence }: Boundary, first: StoredBlock | undefined): Generator<StoredBlock> {
    if (first) yield first
    yield* this.#blocks.blocksFrom(first?.high ?? fence)
  }
}

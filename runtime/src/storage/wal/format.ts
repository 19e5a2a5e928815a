/** Reads SQLite's write-ahead log (https://www.sqlite.org/fileformat2.html#walformat). */
import { closeSync, existsSync, openSync, readSync } from 'node:fs'

export const headerBytes = 32
export const frameHeaderBytes = 24
/** The last bit says whether checksums take words as big-endian. All other numbers are big-endian. */
const magic = 0x377f0682

export type Checksum = readonly [number, number]

export function readHeader(log: number): Buffer {
  const header = Buffer.alloc(headerBytes)
  readSync(log, header, 0, headerBytes, 0)
  return header
}

/** Checks the frames of a log in their order, because each checksum continues the one before it. */
export class Frames {
  /** Of a frame: a header and a page. */
  readonly bytes: number
  readonly isLog: boolean
  readonly isLittleEndian: boolean
  /** SQLite reuses the file. Frames of earlier generations, which it has not overwritten yet, have other salts. */
  readonly salts: Buffer
  /** The number of frames up to the last commit. */
  committed = 0
  #seen = 0
  #checksum: Checksum = [0, 0]

  constructor(header: Buffer) {
    const kind = header.readUInt32BE(0)
    this.isLittleEndian = kind === magic
    this.salts = header.subarray(16, 24)
    this.bytes = frameHeaderBytes + header.readUInt32BE(8)
    this.#checksum = this.#continued([header.subarray(0, 24)])
    this.isLog = (kind === magic || kind === magic + 1) && isStored(this.#checksum, header, 24)
  }

  /** The position of the next frame in the file. */
  get offset(): number {
    return headerBytes + this.#seen * this.bytes
  }

  /** Accepts the intact frames at the start of the chunk, and returns their length. */
  fit(chunk: Buffer): number {
    let at = 0
    for (; at + this.bytes <= chunk.length; at += this.bytes) {
      const frame = chunk.subarray(at, at + this.bytes)
      const checksum = this.checksumOf(frame)
      if (!this.hasSalts(frame) || !isStored(checksum, frame, 16)) break
      this.#checksum = checksum
      this.#seen += 1
      if (this.isCommit(frame)) this.committed = this.#seen
    }
    return at
  }

  /** Reads the next frame without accepting it. Undefined at the end of the file. */
  peek(log: number): Buffer | undefined {
    const frame = Buffer.allocUnsafe(this.bytes)
    return readSync(log, frame, 0, frame.length, this.offset) === frame.length ? frame : undefined
  }

  /** The checksum that this frame must have to be the next one. */
  checksumOf(frame: Buffer): Checksum {
    return this.#continued([frame.subarray(0, 8), frame.subarray(frameHeaderBytes)])
  }

  /** A frame has the size of the store after a commit, and 0 within a transaction. */
  isCommit(frame: Buffer): boolean {
    return this.hasSalts(frame) && frame.readUInt32BE(4) !== 0
  }

  hasSalts(frame: Buffer): boolean {
    return frame.subarray(8, 16).equals(this.salts)
  }

  #continued(covered: readonly Buffer[]): Checksum {
    let [first, second] = this.#checksum
    for (const bytes of covered) {
      const words = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
      for (let at = 0; at < bytes.length; at += 8) {
        first = (first + words.getUint32(at, this.isLittleEndian) + second) >>> 0
        second = (second + words.getUint32(at + 4, this.isLittleEndian) + first) >>> 0
      }
    }
    return [first, second]
  }
}

function isStored([first, second]: Checksum, bytes: Buffer, at: number): boolean {
  return first === bytes.readUInt32BE(at) && second === bytes.readUInt32BE(at + 4)
}

export interface CommittedPages {
  /** For each page number, the position of its last committed image in the log. */
  readonly offsets: Map<number, number>
  /** The size of the database at the last commit. */
  pageCount: number | undefined
}

/** Empty if the log is missing or has no commit. */
export function committedPages(path: string): CommittedPages {
  const pages: CommittedPages = { offsets: new Map(), pageCount: undefined }
  if (!existsSync(path)) return pages
  const log = openSync(path, 'r')
  try {
    const frames = new Frames(readHeader(log))
    const pending: [number, number][] = []
    for (
      let frame = frames.isLog && frames.peek(log);
      frame && frames.fit(frame) > 0;
      frame = frames.peek(log)
    ) {
      pending.push([frame.readUInt32BE(0), frames.offset - frames.bytes + frameHeaderBytes])
      if (!frames.isCommit(frame)) continue
      for (const [page, offset] of pending.splice(0)) pages.offsets.set(page, offset)
      pages.pageCount = frame.readUInt32BE(4)
    }
    return pages
  } finally {
    closeSync(log)
  }
}

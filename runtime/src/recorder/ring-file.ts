/**
 * A recording on disk: one file of a fixed size, whose blocks are written round and round. Nothing is synced: the
 * page cache survives the end of the process, and a loss of power may cost the last half minute. Reading creates no
 * file or folder, because an operator may be deleting or replacing the folder of a stopped node.
 */
import { closeSync, fstatSync, ftruncateSync, openSync, readSync, writeSync } from 'node:fs'
import { resolve } from 'node:path'
import { promisify } from 'node:util'
import { freeBytesAt, lowDiskBytes } from '../storage/disk-space.ts'
import { syncData } from '../storage/fsync.ts'
import type { BlockSink } from './format/block-writer.ts'
import { header, magic, version } from './format/layout.ts'

export interface BlockSpan {
  readonly sequence: number
  /** Unix milliseconds by the node's clock. `ended`: when the next block began; infinite for the last one. */
  readonly beganAt: number
  readonly endedAt: number
  /** By the monotonic clock of the process that wrote the block. */
  readonly beganMs: number
  readonly endedMs: number
}

export class RingFile implements BlockSink {
  /** One more than the number of the last block in the file. */
  readonly next: number
  /** Bytes that could not be written. */
  lostBytes = 0
  readonly blockBytes: number
  readonly #blocks: number
  readonly #path: string
  #file: number
  /** The block that is being written, and whether it has disk space. */
  #current = { sequence: -1, fits: true }

  /** Undefined if the file does not exist. */
  static openForReading(path: string, blockBytes: number, blocks: number): RingFile | undefined {
    try {
      return new RingFile(path, blockBytes, blocks, true)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
      return undefined
    }
  }

  /** A writer creates the file if necessary. A file of another version is written over. */
  constructor(path: string, blockBytes: number, blocks: number, isReadOnly = false) {
    this.blockBytes = blockBytes
    this.#blocks = blocks
    this.#path = resolve(path)
    if (!isReadOnly) closeSync(openSync(path, 'a+', 0o600))
    this.#file = openSync(path, isReadOnly ? 'r' : 'r+')
    this.next = 1 + Math.max(0, ...this.sequences())
  }

  write(sequence: number, offset: number, bytes: Uint8Array): void {
    try {
      if (sequence !== this.#current.sequence) this.#current = { sequence, fits: this.#hasSpace() }
      if (!this.#current.fits) this.lostBytes += bytes.length
      else writeSync(this.#file, bytes, 0, bytes.length, (sequence % this.#blocks) * this.blockBytes + offset)
    } catch {
      this.lostBytes += bytes.length
    }
  }

  /** [ST63] While disk space is low, only a file that has its full size is written. `blocks` counts units of 512 bytes. */
  #hasSpace(): boolean {
    return (
      freeBytesAt(this.#path) >= lowDiskBytes / 2 ||
      fstatSync(this.#file).blocks * 512 >= (this.#blocks - 1) * this.blockBytes
    )
  }

  /** The numbers of the blocks in the file, the oldest first. */
  sequences(): number[] {
    return this.#headers().map(({ sequence }) => sequence)
  }

  /** The blocks from `first` on, the oldest first, with the clocks at their begin and end. */
  spans(first = 0): BlockSpan[] {
    const headers = this.#headers().filter(({ sequence }) => sequence >= first)
    return headers.map((one, index) => {
      const next = headers[index + 1]
      const ended = next ?? { monotonicMs: Number.POSITIVE_INFINITY, wallMs: Number.POSITIVE_INFINITY }
      const { sequence, wallMs: beganAt, monotonicMs: beganMs } = one
      return { sequence, beganAt, beganMs, endedMs: ended.monotonicMs, endedAt: ended.wallMs }
    })
  }

  #headers(): { sequence: number; monotonicMs: number; wallMs: number }[] {
    const start = Buffer.alloc(header.words * 4)
    const found = []
    for (let place = 0; place < this.#blocks; place++) {
      if (readSync(this.#file, start, 0, start.length, place * this.blockBytes) < start.length) continue
      if (start.readInt32LE(0) !== magic || start.readInt32LE(header.version * 4) !== version) continue
      const sequence = start.readDoubleLE(header.sequence * 4)
      if (sequence % this.#blocks !== place) continue
      const [monotonicMs, wallMs] = [header.monotonicMs, header.wallMs].map(word =>
        start.readDoubleLE(word * 4),
      )
      found.push({ sequence, monotonicMs: monotonicMs ?? 0, wallMs: wallMs ?? 0 })
    }
    return found.sort((a, b) => a.sequence - b.sequence)
  }

  /** One block, or undefined if it was replaced. */
  read(sequence: number): Uint8Array | undefined {
    const block = Buffer.allocUnsafeSlow(this.blockBytes)
    const length = readSync(this.#file, block, 0, block.length, (sequence % this.#blocks) * this.blockBytes)
    const isIt = length > header.words * 4 && block.readDoubleLE(header.sequence * 4) === sequence
    return isIt ? block.subarray(0, length) : undefined
  }

  /** Deletes all blocks. The writer must start a new one. */
  clear(): void {
    ftruncateSync(this.#file)
  }

  sync(): Promise<void> {
    return promisify(syncData)(this.#file)
  }

  /** Later reads and writes fail, instead of reaching another file that reuses the descriptor. */
  close(): void {
    if (this.#file >= 0) closeSync(this.#file)
    this.#file = -1
  }
}

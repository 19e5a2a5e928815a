/** The blocks of a saved recording, in memory: each with the length in use, and the oldest dropped beyond a size. */
import type { BlockSink } from './format/block-writer.ts'
import { header } from './format/layout.ts'

/** The last block of one writer. */
interface Open {
  readonly bytes: Uint8Array
  sequence: number
  used: number
}

export class SavedBlocks {
  dropped = 0
  readonly #blockBytes: number
  readonly #maxBytes: number
  readonly #open = new Map<string, Open>()
  #finished: Uint8Array[] = []
  #finishedBytes = 0

  constructor(blockBytes: number, maxBytes: number) {
    this.#blockBytes = blockBytes
    this.#maxBytes = maxBytes
  }

  /** For a new writer, which replaces the last one of the same name. */
  sink(name: string): BlockSink {
    const before = this.#open.get(name)
    if (before !== undefined) this.#finish(before)
    const open = { bytes: before?.bytes ?? new Uint8Array(this.#blockBytes), sequence: 0, used: 0 }
    this.#open.set(name, open)
    return { write: (sequence, offset, bytes) => this.#write(open, sequence, offset, bytes) }
  }

  /** Each block once, in a repeatable order. */
  all(): readonly Uint8Array[] {
    return [...this.#finished, ...[...this.#open.values()].filter(({ used }) => used > 0).map(saved)]
  }

  #write(open: Open, sequence: number, offset: number, bytes: Uint8Array): void {
    if (sequence !== open.sequence) this.#finish(open)
    open.sequence = sequence
    open.bytes.set(bytes, offset)
    // The last word says that nothing follows. A saved block says so in its header.
    open.used = offset + bytes.length - 4
  }

  #finish(open: Open): void {
    if (open.used === 0) return
    const block = saved(open)
    open.used = 0
    this.#finished.push(block)
    this.#finishedBytes += block.length
    while (this.#finishedBytes > this.#maxBytes) {
      this.#finishedBytes -= this.#finished.shift()?.length ?? 0
      this.dropped++
    }
  }
}

function saved({ bytes, used }: Open): Uint8Array {
  const block = bytes.slice(0, used)
  new DataView(block.buffer).setInt32(header.used * 4, used >> 2, true)
  return block
}

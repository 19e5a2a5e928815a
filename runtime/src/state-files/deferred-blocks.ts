/** [DF12] The blocks of an import that stay in their source until a read or write needs them. */
import { partitionPoint } from '../lookup.ts'
import { StorageError } from '../storage/storage.ts'
import { InvalidData, type StoredBlock } from './block.ts'
import { type Boundary, parseBlocks, type StreamPosition, streamStart } from './block-stream.ts'

/** Repeats the bytes of a block stream. */
export interface StreamSource {
  /** For messages. */
  readonly name: string
  /** Returns fewer bytes if the source has shrunk. The result must be valid until the next call. */
  read(offset: number, length: number): Uint8Array
}

/** Consecutive records, which are loaded together. */
interface Segment {
  readonly start: Boundary
  end: Boundary
  isLoaded: boolean
}

/** The heap holds one fence key for each segment. */
const minSegmentBytes = 512 << 10

export class DeferredBlocks {
  readonly #source: StreamSource
  readonly #insert: (blocks: readonly StoredBlock[]) => void
  readonly #segments: Segment[] = []
  #isComplete = false

  constructor(source: StreamSource, insert: (blocks: readonly StoredBlock[]) => void) {
    this.#source = source
    this.#insert = insert
  }

  /** The stream has been verified up to this position. */
  extend({ offset, fence, digest, isComplete }: StreamPosition): void {
    // A pooled fence would retain a much larger buffer.
    const end = { offset, fence: Buffer.from(new Uint8Array(fence).buffer), digest }
    const last = this.#segments.at(-1)
    if (last && last.end.offset - last.start.offset < minSegmentBytes) last.end = end
    else if (offset !== last?.end.offset)
      this.#segments.push({ start: last?.end ?? streamStart, end, isLoaded: false })
    this.#isComplete = isComplete
  }

  /** Inserts the blocks around `key`, or around the keys just below it. False if that changes nothing. */
  load(key: Buffer, side: 'at' | 'below' = 'at'): boolean {
    const segment = this.#isComplete ? this.#find(key, side) : undefined
    if (segment === undefined || segment.isLoaded) return false
    this.#insert(this.#read(segment))
    segment.isLoaded = true
    return true
  }

  #find(key: Buffer, side: 'at' | 'below'): Segment | undefined {
    const count = partitionPoint(this.#segments.length, at => {
      const order = (this.#segments[at] as Segment).start.fence.compare(key)
      return order < 0 || (order === 0 && side === 'at')
    })
    return this.#segments[count - 1]
  }

  #read({ start, end }: Segment): StoredBlock[] {
    const bytes = this.#source.read(start.offset, end.offset - start.offset)
    const blocks: StoredBlock[] = []
    try {
      const { offset, digest } = parseBlocks({ ...streamStart, ...start }, bytes, block => blocks.push(block))
      if (offset === end.offset && digest === end.digest) return blocks
    } catch (error) {
      if (!(error instanceof InvalidData)) throw error
    }
    throw new StorageError(`${this.#source.name} changed while it was read: try again`)
  }
}

/** [BU49] Where a backup file holds the block streams of its groups, so that they can be read again. */
import { closeSync, openSync, readSync } from 'node:fs'
import { StorageError, type StreamSource } from '@synod/runtime/host'
import { partitionPoint } from '@synod/runtime/lookup'

/** The blocks of one frame. */
interface Extent {
  readonly streamOffset: number
  readonly fileOffset: number
  readonly length: number
}

export class BlockLocations {
  /** The bytes that were recorded, but not read again. */
  unreadBytes = 0
  readonly #file: string
  /** Keeps the contents if a newer backup replaces the file. */
  readonly #descriptor: number
  readonly #extents = new Map<string, Extent[]>()
  #buffer: Buffer = Buffer.alloc(0)

  constructor(file: string) {
    this.#file = file
    this.#descriptor = openSync(file, 'r')
  }

  /** Records the next bytes of a group's stream. */
  add(group: string, fileOffset: number, length: number): void {
    const extents = this.#extents.get(group) ?? []
    this.#extents.set(group, extents)
    const last = extents.at(-1)
    extents.push({ streamOffset: last ? last.streamOffset + last.length : 0, fileOffset, length })
    this.unreadBytes += length
  }

  sourceOf(group: string): StreamSource {
    return { name: this.#file, read: (offset, length) => this.#read(group, offset, length) }
  }

  close(): void {
    closeSync(this.#descriptor)
  }

  #read(group: string, offset: number, length: number): Buffer {
    if (this.#buffer.length < length) this.#buffer = Buffer.allocUnsafeSlow(length)
    const extents = this.#extents.get(group) ?? []
    let done = 0
    for (let at = extentAt(extents, offset); done < length; at++) {
      const extent = extents[at]
      if (extent === undefined) break
      const skipped = offset + done - extent.streamOffset
      const wanted = Math.min(extent.length - skipped, length - done)
      if (this.#fill(done, wanted, extent.fileOffset + skipped) < wanted) break
      done += wanted
    }
    this.unreadBytes -= done
    return this.#buffer.subarray(0, done)
  }

  #fill(at: number, length: number, fileOffset: number): number {
    try {
      return readSync(this.#descriptor, this.#buffer, at, length, fileOffset)
    } catch (cause) {
      // Any other error would be attributed to the temporary file.
      throw new StorageError(`${this.#file}: ${(cause as Error).message}; check its disk`, { cause })
    }
  }
}

/** The last extent that starts at or before the offset. */
function extentAt(extents: readonly Extent[], offset: number): number {
  return partitionPoint(extents.length, at => (extents[at] as Extent).streamOffset <= offset) - 1
}

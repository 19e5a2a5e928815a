/** The event loop's side of a block stream. The file's writer holds the pinned connection, and reads the chunks. */

import type { BlockChunk, BlockStream } from '../state-files.ts'
import type { WriterRequest, WriterResponse } from '../writer-protocol.ts'

export interface StreamHost {
  send(request: WriterRequest, succeeded?: (response: WriterResponse) => void): void
  released(): void
}

/** Chunks that were requested, but not taken. Beyond either limit, the oldest are dropped. */
const maxChunks = 64
const maxChunkBytes = 32 << 20

let lastStreamId = 0

export class SqliteStream implements BlockStream {
  readonly estimatedBytes: number
  isClosed = false
  readonly #id = ++lastStreamId
  readonly #host: StreamHost
  readonly #reads: { readonly offset: number; readonly maxBytes: number; chunk?: BlockChunk | undefined }[] =
    []

  constructor(host: StreamHost, estimatedBytes: number) {
    this.#host = host
    this.estimatedBytes = estimatedBytes
    host.send({ type: 'pin', stream: this.#id })
  }

  read(offset: number, maxBytes: number): BlockChunk | undefined {
    this.#checkOpen()
    const reads = this.#reads
    const at = reads.findIndex(read => read.offset === offset && read.maxBytes === maxBytes)
    if (at >= 0) return reads[at]?.chunk && reads.splice(at, 1)[0]?.chunk
    while (reads.length >= maxChunks || reads.reduce((sum, read) => sum + read.maxBytes, 0) > maxChunkBytes)
      reads.shift()
    const read: (typeof reads)[number] = { offset, maxBytes }
    reads.push(read)
    this.#host.send({ type: 'read', stream: this.#id, offset, maxBytes }, ({ chunk }) => {
      read.chunk = chunk
    })
    return undefined
  }

  release(): void {
    if (this.isClosed) return
    this.close()
    this.#host.released()
  }

  /** For the file, which then needs no notification. */
  close(): void {
    this.isClosed = true
    this.#reads.length = 0
    this.#host.send({ type: 'unpin', stream: this.#id })
  }

  #checkOpen(): void {
    if (this.isClosed) throw new Error('the block stream is closed')
  }
}

/** [MS18] Fragments oversized messages. One fragment is written at a time, so heartbeats and other messages interleave. */
import { FrameError } from './frame-error.ts'

export interface Fragment {
  /** The fragment's offset, and the length of the whole message. */
  readonly at: number
  readonly of: number
  readonly bytes: Uint8Array
}

/** Must call `written` asynchronously. */
type WriteFragment = (fragment: Fragment, written: (error?: Error | null) => void) => void

export class Fragmenter {
  readonly #fragmentBytes: number
  readonly #write: WriteFragment
  #messages: Uint8Array[] = []
  /** The bytes of the first message that have been written. */
  #offset = 0
  /** The bytes still queued. */
  bytes = 0

  constructor(fragmentBytes: number, write: WriteFragment) {
    this.#fragmentBytes = fragmentBytes
    this.#write = write
  }

  add(message: Uint8Array): void {
    this.bytes += message.length
    this.#messages.push(message)
    if (this.#messages.length === 1) this.#next()
  }

  #next(): void {
    const message = this.#messages[0]
    if (message === undefined) return
    const at = this.#offset
    const bytes = message.subarray(at, at + this.#fragmentBytes)
    this.#write({ at, of: message.length, bytes }, error => this.#written(bytes.length, error))
  }

  #written(length: number, error: Error | null | undefined): void {
    if (error) {
      // The link is broken, so no queued message can be sent.
      this.#messages = []
      this.bytes = 0
      return
    }
    this.bytes -= length
    this.#offset += length
    if (this.#offset === this.#messages[0]?.length) {
      this.#messages.shift()
      this.#offset = 0
    }
    this.#next()
  }
}

export class Reassembler {
  readonly #maxBytes: number
  #message: Uint8Array | undefined
  #length = 0

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  get isIncomplete(): boolean {
    return this.#message !== undefined
  }

  /** Returns the whole message with its last fragment. Throws `FrameError`. */
  add({ at, of, bytes }: Fragment): Uint8Array | undefined {
    if (of > this.#maxBytes) {
      throw new FrameError(`a message of ${of} bytes; at most ${this.#maxBytes} are allowed`)
    }
    if (at === 0) {
      // Pages use no memory until they are written.
      this.#message = Buffer.allocUnsafeSlow(of)
      this.#length = 0
    }
    const message = this.#message
    if (message === undefined || at !== this.#length || of !== message.length || at + bytes.length > of) {
      throw new FrameError('a message fragment is out of order')
    }
    message.set(bytes, at)
    this.#length += bytes.length
    if (this.#length < of) return undefined
    this.#message = undefined
    return message
  }
}

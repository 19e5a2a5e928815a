/**
 * Sends a message that exceeds the largest frame in pieces (SPEC.md, MS18). The socket gets one piece at a time, so
 * that heartbeats and other messages go between them.
 */
import { FrameError } from './frame-error.ts'

export interface Piece {
  /** The position of the piece in its message, and the length of the whole message. */
  readonly at: number
  readonly of: number
  readonly bytes: Uint8Array
}

export class LeavingPieces {
  readonly #pieceBytes: number
  readonly #write: (piece: Piece, written: (error?: Error | null) => void) => void
  #messages: Uint8Array[] = []
  /** How many bytes of the first message have left. */
  #at = 0
  /** How many bytes have not left yet. */
  bytes = 0

  /** `write` must call `written` later, not from within. */
  constructor(pieceBytes: number, write: (piece: Piece, written: (error?: Error | null) => void) => void) {
    this.#pieceBytes = pieceBytes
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
    const at = this.#at
    const bytes = message.subarray(at, at + this.#pieceBytes)
    this.#write({ at, of: message.length, bytes }, error => this.#written(bytes.length, error))
  }

  #written(length: number, error: Error | null | undefined): void {
    if (error) {
      // The link is broken, so nothing that waits for it will leave.
      this.#messages = []
      this.bytes = 0
      return
    }
    this.bytes -= length
    this.#at += length
    if (this.#at === this.#messages[0]?.length) {
      this.#messages.shift()
      this.#at = 0
    }
    this.#next()
  }
}

/** Joins the pieces that come from a peer. */
export class ArrivingPieces {
  readonly #mostBytes: number
  #message: Uint8Array | undefined
  #length = 0

  constructor(mostBytes: number) {
    this.#mostBytes = mostBytes
  }

  get isIncomplete(): boolean {
    return this.#message !== undefined
  }

  /** Returns the whole message with its last piece. Throws `FrameError`. */
  add({ at, of, bytes }: Piece): Uint8Array | undefined {
    if (of > this.#mostBytes) {
      throw new FrameError(`a message of ${of} bytes; at most ${this.#mostBytes} are allowed`)
    }
    if (at === 0) {
      // Memory pages are only taken up once something is written to them.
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

/** Frees the memory of large frames at once (MS53). */
import { freeBuffer } from '../disposable.ts'

/** A larger frame exceeds one read of the socket, so it has a buffer of its own. */
export const largeFrameBytes: number = 128 << 10
const minReadBytes = 8 << 10

/** A callback for a socket. After an error, the socket may still hold the frame. */
export function freeWhenWritten(frame: Uint8Array): (error?: Error | null) => void {
  return error => {
    if (!error) freeBuffer(frame)
  }
}

/** The reads of a socket since its last frame. The WebSocket must emit a frame during the read that completes it. */
export class SocketReads {
  readonly #reads: Uint8Array[] = []

  add(read: Uint8Array): void {
    if (read.length >= minReadBytes) this.#reads.push(read)
  }

  clear(): void {
    if (this.#reads.length > 0) this.#reads.length = 0
  }

  /** Nothing may use `frame` afterwards. The last read stays, because it can contain the start of the next frame. */
  release(frame: Uint8Array): void {
    if (frame.length > largeFrameBytes)
      for (const bytes of [frame, ...this.#reads.slice(0, -1)]) freeBuffer(bytes)
    this.clear()
  }
}

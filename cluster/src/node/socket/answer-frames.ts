/**
 * Answers on their way to one client. Small answers of one turn share frames; a large answer has
 * its own.
 */
import { encode } from '@synod/runtime/protocol'
import type { WebSocket } from 'ws'
import type { ByteThrottle } from '../backpressure/byte-budget.ts'

/**
 * Each frame costs a call of the system. With more answers, the client could not read some while the others are encoded.
 * With more bytes of values, a slow line would seem to stand still.
 */
const inFrame = { answers: 256, bytes: 1024 * 1024 } as const
/** How much of large answers is handed to the socket at a time, because small answers and pongs wait behind it. */
const aheadBytes = 1024 * 1024

type Pair = readonly [number: number, answer: unknown]

export class AnswerFrames {
  readonly #socket: WebSocket
  readonly #onLeft: () => void
  #small: Pair[] = []
  #smallBytes = 0
  readonly #pace: ByteThrottle
  readonly #large: { readonly pair: Pair; readonly bytes: number; readonly left: () => void }[] = []
  /** How many frames the kernel has taken. */
  left = 0

  /** `onLeft` is called for each frame that the kernel has taken. */
  constructor(socket: WebSocket, pace: ByteThrottle, onLeft: () => void) {
    this.#socket = socket
    this.#pace = pace
    this.#onLeft = onLeft
  }

  /** `bytes`: of the values that were read. */
  add(number: number, answer: unknown, bytes: number): void {
    if (this.#small.length === 0) queueMicrotask(this.flush)
    this.#small.push([number, answer])
    this.#smallBytes += bytes
    if (this.#small.length === inFrame.answers || this.#smallBytes >= inFrame.bytes) this.flush()
  }

  /** Encoded once the client has read the answers before it. */
  addLarge(number: number, answer: unknown, bytes: number, left: () => void): void {
    this.#large.push({ pair: [number, answer], bytes, left })
    if (this.#large.length === 1) this.sendLarge()
  }

  readonly flush = (): void => {
    const answers = this.#small
    this.#small = []
    this.#smallBytes = 0
    if (answers.length === 0 || this.#socket.readyState !== this.#socket.OPEN) return
    this.#socket.send(encode(answers), this.#taken)
  }

  readonly #taken = (): void => {
    this.left++
    this.sendLarge()
    this.#onLeft()
  }

  /** Sends large answers as fast as the client reads. */
  readonly sendLarge = (): void => {
    while (this.#socket.readyState === this.#socket.OPEN && this.#socket.bufferedAmount < aheadBytes) {
      const [next] = this.#large
      if (next === undefined || !this.#pace.take(next.bytes, this.sendLarge)) return
      this.#large.shift()
      this.#socket.send(encode([next.pair]), () => {
        next.left()
        this.#taken()
      })
    }
  }
}

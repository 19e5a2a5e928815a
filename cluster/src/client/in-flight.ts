/**
 * The calls and bytes that a node was sent and has not answered. Both stay within the node's limits (`socketLimits`), and
 * the client does not run far ahead of the answers (CL17).
 */
import { socketLimits } from '../node/socket/socket-codes.ts'

/** A frame ends with the call that reaches this size. */
export const frameBytes = socketLimits.frameBytes / 4

/** The others are sent when some are answered. */
export const inFlightLimits = {
  calls: socketLimits.waiting / 2,
  /** A node writes only a few large values at a time, so sending more would not help. */
  bytes: socketLimits.waitingBytes / 4,
  /** Calls that were sent after all that are answered. They keep a node busy, and more would make each of them dearer. */
  ahead: 1_024,
  /** If fewer are answered in this time, the calls in flight wait for something else than the node's speed. */
  stuck: { answers: 64, ms: 250 },
} as const

export class InFlight {
  readonly #mayHaveRoom: () => void
  #calls = 0
  #bytes = 0
  /** Calls have places in the order in which they were sent, from 1. These are the last one, and the last that is not ahead. */
  #last = 0
  #passed = 0
  #timer: NodeJS.Timeout | undefined

  constructor(mayHaveRoom: () => void) {
    this.#mayHaveRoom = mayHaveRoom
  }

  /** How many calls the next frame may have. */
  room(): number {
    const { calls, bytes, ahead } = inFlightLimits
    return this.#bytes < bytes ? Math.min(calls - this.#calls, ahead - (this.#last - this.#passed)) : 0
  }

  /** Returns the place of the first call. */
  sent(calls: number, bytes: number): number {
    this.#calls += calls
    this.#bytes += bytes
    this.#last += calls
    return this.#last - calls + 1
  }

  /** One call has ended, which frees an equal part of the bytes. */
  answered(place: number): void {
    this.#bytes -= this.#bytes / this.#calls
    this.#calls--
    this.#passed = Math.max(this.#passed, place)
  }

  /** A call that was sent waits on the node without keeping it busy, so one more may be ahead. */
  exempt(): void {
    this.#passed++
  }

  /** Calls wait for room. Those in flight may be stuck, for example behind a lock that one of the others would free. */
  awaitRoom(): void {
    const { answers, ms } = inFlightLimits.stuck
    const before = this.#last - this.#calls
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined
      if (this.#last - this.#calls - before < answers) this.#passed = this.#last
      this.#mayHaveRoom()
    }, ms)
  }

  stop(): void {
    clearTimeout(this.#timer)
  }
}

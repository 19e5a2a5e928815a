/**
 * Runs a kernel's turns on the event loop of its process. The event loop runs between two turns. So everything that
 * arrived meanwhile is first read from the sockets, and then shares the next turn.
 */
import type { Kernel } from '../kernel/kernel.ts'

/** The longest delay that `setTimeout` accepts. */
const longestMs = 2 ** 31 - 1

export class TurnLoop {
  readonly #monotonicMs: () => number
  readonly #onFatal: (error: unknown) => void
  #kernel: Kernel | undefined
  #immediate: NodeJS.Immediate | undefined
  #isInTurn = false
  #timeout: NodeJS.Timeout | undefined
  /** When it rings. It outlasts turns: ringing in vain costs less than a new timeout after each of them. */
  #ringsAtMs = Number.POSITIVE_INFINITY

  /** `onFatal` gets the error of a turn: that kernel is dead, and the loop has stopped. */
  constructor(monotonicMs: () => number, onFatal: (error: unknown) => void) {
    this.#monotonicMs = monotonicMs
    this.#onFatal = onFatal
  }

  /** Starts to run a kernel, in place of the previous one if there was one. */
  run(kernel: Kernel): void {
    this.stop()
    this.#kernel = kernel
    this.wake()
  }

  stop(): void {
    clearImmediate(this.#immediate)
    clearTimeout(this.#timeout)
    this.#immediate = undefined
    this.#ringsAtMs = Number.POSITIVE_INFINITY
    this.#kernel = undefined
  }

  runNow(): void {
    if (this.#immediate === undefined || this.#isInTurn) return
    clearImmediate(this.#immediate)
    this.#turn()
  }

  /** The kernel's `wake` port: there is work, or a nearer timer. */
  readonly wake = (): void => {
    if (this.#kernel === undefined || this.#immediate !== undefined) return
    const dueMs = this.#kernel.nextTurnAt()
    const waitMs = dueMs - this.#monotonicMs()
    if (waitMs <= 0) this.#immediate = setImmediate(this.#turn)
    else if (dueMs < this.#ringsAtMs) {
      clearTimeout(this.#timeout)
      this.#ringsAtMs = dueMs
      // Rounded up, because a timer that fires too early would fire in vain.
      this.#timeout = setTimeout(this.#ring, Math.min(Math.ceil(waitMs), longestMs))
    }
  }

  /** Timers fire before sockets are read, so the turn waits until they have been read. */
  readonly #ring = (): void => {
    this.#ringsAtMs = Number.POSITIVE_INFINITY
    this.wake()
  }

  readonly #turn = (): void => {
    this.#immediate = undefined
    const kernel = this.#kernel
    this.#isInTurn = true
    try {
      kernel?.turn()
    } catch (error) {
      if (this.#kernel === kernel) this.stop()
      this.#onFatal(error)
      return
    } finally {
      this.#isInTurn = false
    }
    this.wake()
  }
}

/** One direction of a simulated link: it counts bytes, and transmits frames in order at a limited rate. */
import { Congestion } from '../congestion.ts'
import type { Scheduler } from './scheduler.ts'

/** As in the mesh (MS11). */
const maxQueueBytes = 32 << 20

interface QueuedFrame {
  readonly bytes: number
  readonly bytesPerMs: number
  readonly queuedMs: number
  readonly done: (isTransmitted: boolean) => void
}

export class Transmitter {
  /** Overrides the bandwidth of the weather. */
  bytesPerMs: number | undefined
  /** Includes frames that are still queued, or were lost later. */
  sentBytes = 0
  readonly #scheduler: Scheduler
  #queue: QueuedFrame[] = []
  #queuedBytes = 0
  #congestion = new Congestion()

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler
  }

  /** Without a limit, `done` is called synchronously. */
  send(bytes: number, bytesPerMs: number, done: QueuedFrame['done']): void {
    if (this.#queuedBytes > maxQueueBytes) {
      done(false)
      return
    }
    this.sentBytes += bytes
    if (bytesPerMs === Number.POSITIVE_INFINITY && this.#queue.length === 0) {
      done(true)
      return
    }
    this.#queuedBytes += bytes
    if (this.#queue.push({ bytes, bytesPerMs, queuedMs: this.#scheduler.now, done }) === 1) this.#transmit()
  }

  /** The connection broke. */
  reset(): void {
    for (const frame of this.#queue.splice(0)) frame.done(false)
    this.#queuedBytes = 0
    this.#congestion = new Congestion()
  }

  timeoutMs(): number {
    const { now } = this.#scheduler
    return this.#congestion.timeoutMs(now - (this.#queue[0]?.queuedMs ?? now), false, now)
  }

  #transmit(): void {
    const [frame] = this.#queue
    if (frame === undefined) return
    this.#scheduler.after(frame.bytes / frame.bytesPerMs, () => {
      if (this.#queue[0] !== frame) return
      this.#queue.shift()
      this.#queuedBytes -= frame.bytes
      this.#congestion.record(this.#scheduler.now - frame.queuedMs, this.#scheduler.now)
      frame.done(true)
      this.#transmit()
    })
  }
}

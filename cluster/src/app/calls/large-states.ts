/** [CQ5] Limits how many large actors are in use at once. Their size is not known when a call is admitted. */
import { oldLimitBytes } from '../../node/fullness/heap-limit.ts'
import { CallQueue } from '../transactions/call-queue.ts'

const minBytes = 8 << 10
/** For each size class. A call holds several copies of a state. */
const heapShare = 1 / 64

export class LargeStateQueues {
  readonly #nowMs: () => number
  readonly #queues = new Map<number, CallQueue>()

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  /** Undefined for a small state. */
  forSize(bytes: number): CallQueue | undefined {
    if (bytes <= minBytes) return undefined
    const classBytes = 2 ** Math.ceil(Math.log2(bytes))
    const queue =
      this.#queues.get(classBytes) ??
      new CallQueue(this.#nowMs, Math.ceil((heapShare * oldLimitBytes()) / classBytes))
    this.#queues.set(classBytes, queue)
    return queue
  }
}

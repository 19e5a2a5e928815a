/** How many bytes a node may hold in memory for its clients, over all connections. */
import { getHeapStatistics } from 'node:v8'
import { gauge, type Metric } from '../metrics/metric.ts'
import { BodyQueue } from './body-queue.ts'
import { ByteBudget, ByteThrottle } from './byte-budget.ts'

const mebibyte = 1024 * 1024

export class ClientMemory {
  /** `requests`: for requests with large values. `answers`: for large responses that are still unread. */
  readonly requests: ByteBudget
  readonly answers: ByteBudget
  readonly pace = new ByteThrottle()
  /** The queues for HTTP. */
  readonly bodies: BodyQueue
  readonly replies: BodyQueue

  /** A value takes several times its size: it is parsed, proposed, written, and sent to the other nodes. */
  constructor(heapBytes: number = getHeapStatistics().heap_size_limit, waitMs = 5_000) {
    const share = Math.max(16 * mebibyte, heapBytes / 32)
    // Matches the send buffer of a mesh link (MS11), which a value crosses if another node is the leader.
    this.requests = new ByteBudget(Math.min(share, 32 * mebibyte))
    this.answers = new ByteBudget(share)
    this.bodies = new BodyQueue(this.requests, this.pace, waitMs)
    this.replies = new BodyQueue(this.answers, this.pace, waitMs)
  }

  metrics(): readonly Metric[] {
    const samples = [
      { labels: { of: 'requests' }, value: this.requests.taken },
      { labels: { of: 'answers' }, value: this.answers.taken },
    ]
    return [
      gauge('synod_client_bytes', 'Bytes of large requests and responses buffered for clients', samples),
    ]
  }
}

/** How many bytes a node may hold in memory for its clients, over all connections (gateway/SPEC.md, GW20, GW22, GW23). */
import { getHeapStatistics } from 'node:v8'
import { gauge, type Metric } from '../metrics/metric.ts'
import { Gate } from './body-queue.ts'
import { Pace, Room } from './byte-budget.ts'

const mebibyte = 1024 * 1024

export class Memory {
  /** `requests`: for requests with large values. `answers`: for large responses that are still unread. */
  readonly requests: Room
  readonly answers: Room
  readonly pace = new Pace()
  /** The queues for HTTP. */
  readonly bodies: Gate
  readonly replies: Gate

  /** A value takes several times its size: it is parsed, proposed, written, and sent to the other nodes. */
  constructor(heapBytes: number = getHeapStatistics().heap_size_limit, waitMs = 5_000) {
    const share = Math.max(16 * mebibyte, heapBytes / 32)
    // Matches the send buffer of a mesh link (MS11), which a value crosses if another node is the leader.
    this.requests = new Room(Math.min(share, 32 * mebibyte))
    this.answers = new Room(share)
    this.bodies = new Gate(this.requests, this.pace, waitMs)
    this.replies = new Gate(this.answers, this.pace, waitMs)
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

/** Decides when this process publishes the limits in its code (QU6). */
import type { Queue } from './model/definition.ts'
import { type PublisherRole, publishing } from './model/publications.ts'

export interface PublisherPorts {
  readonly isWorker: boolean
  nowMs(): number
  store(queue: Queue, role: PublisherRole): Promise<void>
}

/** A workflow can create queues without limit. Beyond this many, a worker publishes a queue only when it uses it. */
const maxRenewedQueues = 256

export class Publisher {
  readonly #ports: PublisherPorts
  /** By role, name and limits. `pending` is undefined once they are stored. */
  readonly #published = new Map<string, { readonly untilMs: number; pending: Promise<void> | undefined }>()
  /** By name: the queues that this worker has published, the most recent last. */
  readonly #used = new Map<string, Queue>()
  #renewAtMs = Number.NEGATIVE_INFINITY

  constructor(ports: PublisherPorts) {
    this.#ports = ports
  }

  /** The publications in progress. */
  get pending(): Promise<void>[] {
    return [...this.#published.values()].flatMap(({ pending }) => pending ?? [])
  }

  /** Undefined if the limits were published recently. */
  publish(queue: Queue): Promise<void> | undefined {
    if (!this.#ports.isWorker) return this.#publishAs(queue, 'producer')
    this.#used.delete(queue.name)
    this.#used.set(queue.name, queue)
    if (this.#used.size > maxRenewedQueues) this.#used.delete(this.#used.keys().next().value as string)
    return this.#publishAs(queue, 'worker')
  }

  /** Shows that this worker is alive, also for the queues that its workflows use without listing them. */
  renew(): Promise<void>[] {
    const nowMs = this.#ports.nowMs()
    if (nowMs < this.#renewAtMs) return []
    // This is also the pause before a failed publication is repeated.
    this.#renewAtMs = nowMs + publishing.workerIntervalMs / 3
    return [...this.#used.values()].flatMap(queue => this.#publishAs(queue, 'worker') ?? [])
  }

  #publishAs(queue: Queue, role: PublisherRole): Promise<void> | undefined {
    const nowMs = this.#ports.nowMs()
    const id = `${role} ${queue.name}${JSON.stringify(queue.limits)}`
    const known = this.#published.get(id)
    if (known !== undefined && nowMs < known.untilMs) return known.pending
    for (const [other, { untilMs }] of this.#published) if (nowMs >= untilMs) this.#published.delete(other)
    const untilMs =
      nowMs + (role === 'producer' ? publishing.producerIntervalMs : publishing.workerIntervalMs)
    const pending = this.#ports.store(queue, role).then(
      () => void this.#published.set(id, { untilMs, pending: undefined }),
      (error: unknown) => {
        this.#published.delete(id)
        throw error
      },
    )
    this.#published.set(id, { untilMs, pending })
    return pending
  }
}

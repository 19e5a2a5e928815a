/**
 * [CF7, CF19 to CF21] The actors of one group that a worker keeps out of a feed's batches. A _suspect_ was in a batch that failed.
 * A _rejected_ actor has failed alone. All keep their marks, so forgetting one only costs calls.
 */
import { digestOf } from '../../runs/journal/digest.ts'
import { type MarkedActor, maxFeedBatch } from '../replica/feed-marks.ts'

export const setAsideLimits = { actors: 10_000 }
/** `unconfirmed`: no call has succeeded since the actor's previous failure, so the cause may be an outage. */
const backoffMs = { first: 1_000, unconfirmed: 4_000, max: 60_000 } as const

interface Entry {
  /** Whether the current pass has found its mark. */
  isSeen: boolean
  /** Of the state that has failed alone. A suspect has none. */
  readonly versions?: string
  isRewritten?: boolean
  readonly delayMs: number
  readonly dueMs: number
  /** The count of successful calls when it failed. */
  readonly successes: number
}

const versionsOf = ({ found }: MarkedActor): string => found.map(({ version }) => version).join()

export class SetAside {
  /** [CF10] By the digest of the key, because no erasure reaches this memory. In the order in which their states first failed. */
  readonly #entries = new Map<string, Entry>()
  /** The actors that the current pass retries, and the index of their queue. */
  #retries = new Set<string>()
  #queue = 0
  /** The count of successful calls. */
  successes = 0

  get isEmpty(): boolean {
    return this.#entries.size === 0
  }

  has(key: string): boolean {
    return this.#entries.has(digestOf(key))
  }

  /** Notes that the pass has found this mark, and returns what to do with it. */
  classify(actor: MarkedActor): 'untried' | 'suspect' | 'retry' | 'waiting' {
    const id = this.isEmpty ? '' : digestOf(actor.key)
    const entry = this.#entries.get(id)
    if (entry === undefined) return 'untried'
    entry.isSeen = true
    if (entry.versions === undefined) return 'suspect'
    entry.isRewritten = entry.versions !== versionsOf(actor)
    return this.#retries.has(id) ? 'retry' : 'waiting'
  }

  suspect({ key }: MarkedActor): void {
    if (!this.has(key)) this.#put(digestOf(key), { isSeen: true, delayMs: 0, dueMs: 0, successes: 0 })
  }

  reject(actor: MarkedActor, nowMs: number): void {
    const [id, versions, { successes }] = [digestOf(actor.key), versionsOf(actor), this]
    if (this.#entries.get(id)?.versions !== versions) this.#entries.delete(id)
    const last = this.#entries.get(id)
    const maxMs =
      last?.successes === successes ? Math.max(last.delayMs, backoffMs.unconfirmed) : backoffMs.max
    const delayMs = last === undefined ? backoffMs.first : Math.min(2 * last.delayMs, maxMs)
    this.#put(id, { isSeen: true, versions, delayMs, dueMs: nowMs + delayMs, successes })
  }

  delete(key: string): void {
    if (!this.isEmpty) this.#entries.delete(digestOf(key))
  }

  #put(id: string, entry: Entry): void {
    if (this.#entries.has(id) || this.#entries.size < setAsideLimits.actors) this.#entries.set(id, entry)
  }

  /** Forgets the actors whose marks are gone, and chooses the retries of the next pass. */
  endPass(nowMs: number): void {
    for (const [id, entry] of this.#entries) {
      if (!entry.isSeen) this.#entries.delete(id)
      entry.isSeen = false
    }
    const rejected = [...this.#entries].filter(([, { versions }]) => versions !== undefined)
    const due = rejected.filter(([, { isRewritten, dueMs }]) => !isRewritten && dueMs <= nowMs)
    const queues = [
      rejected.filter(([, { isRewritten }]) => isRewritten),
      due.toReversed(),
      due.toSorted(([, a], [, b]) => a.dueMs - b.dueMs),
    ]
    // A queue keeps its turn while its retries succeed.
    let size = [...this.#retries].some(id => this.#entries.has(id))
      ? 0
      : Math.min(2 * this.#retries.size, maxFeedBatch)
    for (let turn = 0; turn < queues.length && !(size > 0 && queues[this.#queue]?.length); turn++) {
      this.#queue = (this.#queue + 1) % queues.length
      size = 1
    }
    this.#retries = new Set(queues[this.#queue]?.slice(0, size).map(([id]) => id))
  }
}

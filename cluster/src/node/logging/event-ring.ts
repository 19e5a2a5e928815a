/** The latest events on a node: notes of actors, failures, and undeliverable messages. */
import type { Json } from '@synod/runtime/protocol'

export interface NodeEvent {
  /** Counts from 1 for each start of the node. Readers ask for later numbers. */
  readonly sequence: number
  readonly wallMs: number
  readonly actor: string
  readonly name: string
  readonly attributes: Readonly<Record<string, Json>>
}

/** Keeps events for longer. */
export interface NoteTaker {
  note(actor: string, name: string, attributes: NodeEvent['attributes']): void
}

export class EventRing {
  readonly #slots: NodeEvent[] = []
  readonly #capacity: number
  #last = 0

  readonly #eventLog: NoteTaker | undefined

  constructor(eventLog?: NoteTaker, capacity = 2048) {
    this.#eventLog = eventLog
    this.#capacity = capacity
  }

  add(wallMs: number, actor: string, name: string, attributes: NodeEvent['attributes']): void {
    this.#last += 1
    const event = { sequence: this.#last, wallMs, actor, name, attributes }
    this.#slots[(this.#last - 1) % this.#capacity] = event
    this.#eventLog?.note(actor, name, attributes)
  }

  /**
   * Oldest first. Events may be missing because they were overwritten; the first sequence number shows it. If
   * `sequence` is higher than any event, the reader got it before this node was restarted, so all events are new.
   */
  after(sequence: number, limit: number): readonly NodeEvent[] {
    const heard = sequence > this.#last ? 0 : sequence
    const first = Math.max(heard, this.#last - this.#slots.length) + 1
    const events: NodeEvent[] = []
    for (let at = first; at <= this.#last && events.length < limit; at++) {
      const event = this.#slots[(at - 1) % this.#capacity]
      if (event !== undefined) events.push(event)
    }
    return events
  }

  /** The last `count` events, oldest first. */
  last(count: number): readonly NodeEvent[] {
    return this.after(Math.max(0, this.#last - count), count)
  }
}

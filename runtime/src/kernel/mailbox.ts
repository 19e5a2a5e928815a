/**
 * The events that wait for one actor, in order of arrival. They are the very objects that `receive` will see, so a
 * message costs one allocation. `now` is filled in when the event is handled.
 */
import type { MessageEvent, Now, PeerEvent, RequestEvent } from '../actor.ts'
import { Ring } from './ring.ts'

type Mutable<T> = { -readonly [K in keyof T]: T[K] }
/** `cause` is for recordings; see `Envelope`. */
type Waiting<T> = Mutable<T> & { readonly cause: number }
export type WaitingMessage = Waiting<MessageEvent<unknown>> | Waiting<RequestEvent<unknown>>
export type WaitingEvent = WaitingMessage | Waiting<PeerEvent>

/** Stands in for `now` until the event is handled. */
export const notYet: Now = Object.freeze({ monotonicMs: 0, wallMs: 0 })

export class Mailbox {
  #events = new Ring<WaitingEvent>()
  /** Created with the first trace, so that a node without tracing pays nothing. */
  #traces: Ring<string | undefined> | undefined
  /** The trace context of the event taken last. */
  trace: string | undefined = undefined

  get length(): number {
    return this.#events.length
  }

  push(event: WaitingEvent, trace: string | undefined): void {
    if (trace !== undefined && this.#traces === undefined) {
      this.#traces = new Ring()
      for (let i = 0; i < this.#events.length; i++) this.#traces.push(undefined)
    }
    this.#events.push(event)
    if (this.#traces !== undefined) this.#traces.push(trace)
  }

  peek(): WaitingEvent | undefined {
    return this.#events.peek()
  }

  shift(): WaitingEvent | undefined {
    if (this.#traces !== undefined) this.trace = this.#traces.shift()
    return this.#events.shift()
  }
}

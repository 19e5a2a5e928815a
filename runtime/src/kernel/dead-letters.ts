/** Messages that could not be delivered, with the reason. All are counted; the latest are kept for inspection. */
import type { Address } from '../address.ts'
import { type DeadLetterReason, type Envelope, messageType } from './ports.ts'

export interface DeadLetter {
  readonly to: Address
  readonly from: Address
  readonly kind: 'message' | 'request' | 'reply'
  /** The message's `type`, if it has one. The message itself is not kept alive. */
  readonly messageType: string | undefined
  readonly reason: DeadLetterReason
  readonly wallMs: number
}

const maxLetters = 256

export const noDeadLetters: Readonly<Record<DeadLetterReason, number>> = {
  'no such actor': 0,
  overloaded: 0,
  stopped: 0,
  failed: 0,
  unreachable: 0,
  'cannot be sent': 0,
  fault: 0,
  'late reply': 0,
}

export class DeadLetters {
  readonly counts = { ...noDeadLetters }
  #ring: DeadLetter[] = []
  #at = 0

  add(envelope: Envelope, reason: DeadLetterReason, wallMs: number): void {
    this.counts[reason]++
    const kind = envelope.isReply ? 'reply' : envelope.request === undefined ? 'message' : 'request'
    const type = messageType(envelope)
    this.#ring[this.#at] = {
      to: envelope.to,
      from: envelope.from,
      kind,
      messageType: type === '' ? undefined : type,
      reason,
      wallMs,
    }
    this.#at = (this.#at + 1) % maxLetters
  }

  /** Oldest first. */
  recent(): DeadLetter[] {
    return [...this.#ring.slice(this.#at), ...this.#ring.slice(0, this.#at)]
  }
}

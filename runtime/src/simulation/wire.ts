/**
 * Encodes messages as the real wire does, so that a value that does not survive encoding shows here as in production.
 * Addresses and request numbers are texts and numbers, and travel beside the bytes.
 */
import { decodeReceived, encode } from '../codec.ts'
import type { Envelope } from '../kernel/ports.ts'
import { getOrCreate } from '../lookup.ts'
import { fnv1a } from './random.ts'

/** The messages of one frame. */
export function encodedMessages(envelopes: readonly Envelope[]): Uint8Array {
  return encode(envelopes.map(({ message }) => message))
}

/** The envelopes as they arrive. Each call returns objects that nobody else holds. */
export function arriving(envelopes: readonly Envelope[], bytes: Uint8Array): Envelope[] {
  const messages = decodeReceived(bytes) as readonly unknown[]
  return envelopes.map((envelope, index) => withMessage(envelope, messages[index]))
}

function withMessage({ to, from, request, isReply, trace, cause }: Envelope, message: unknown): Envelope {
  if (request === undefined && trace === undefined) {
    return cause === undefined ? { to, from, message } : { to, from, message, cause }
  }
  return {
    to,
    from,
    message,
    ...(request === undefined ? {} : { request: { node: request.node, id: request.id } }),
    ...(isReply === true ? { isReply } : {}),
    ...(trace === undefined ? {} : { trace }),
    ...(cause === undefined ? {} : { cause }),
  }
}

/** A number that depends on the senders and receivers of a frame's messages. */
export class AddressHash {
  readonly #known = new Map<string, number>()

  of(envelopes: readonly Envelope[]): number {
    let hash = envelopes.length
    for (const { to, from, request } of envelopes) {
      hash = Math.imul(hash ^ this.#hash(to), 0x01000193)
      hash = Math.imul(hash ^ this.#hash(from), 0x01000193) ^ (request?.id ?? 0)
    }
    return hash
  }

  #hash(address: string): number {
    return getOrCreate(this.#known, address, () => fnv1a(address))
  }
}

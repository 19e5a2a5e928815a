/**
 * The reasons why links are closed (SPEC.md, MS6): our own WebSocket close codes, each with a reason that says what
 * to change. They tell an unauthenticated peer nothing about this node's configuration.
 */
export const closeCodes = {
  badVersion: 4000,
  wrongCluster: 4001,
  badSecret: 4002,
  notAFrame: 4003,
  tooSlow: 4004,
  replaced: 4005,
  unknownNode: 4006,
  silent: 4007,
  /** No fault: the peer is asked for its sightings again. */
  askAgain: 4008,
  /** The members are configured differently. */
  disagree: 4009,
  /** No fault: the other of the two nodes is the one that dials. */
  dialsBack: 4010,
  /** WebSocket's own: this node stops. */
  stopping: 1001,
  /** WebSocket's own (RFC 6455 §7.4.1), sent by `ws`: the bytes below the messages are invalid. */
  protocolError: 1002,
  notUtf8: 1007,
  tooManyPieces: 1008,
  /** The message was larger than `maxPayload`. */
  tooBig: 1009,
} as const

export type CloseName = keyof typeof closeCodes

export class Refusal extends Error {
  override readonly name = 'Refusal'
  readonly why: CloseName

  constructor(why: CloseName, reason: string) {
    super(reason)
    this.why = why
  }
}

export function closeName(code: number): CloseName | undefined {
  for (const [name, known] of Object.entries(closeCodes)) if (known === code) return name as CloseName
  return undefined
}

/** WebSocket allows 123 bytes, and a reason may quote a peer's message. */
export function reasonText(text: string): string {
  const bytes = Buffer.from(text)
  // A character that is cut in two becomes one of three bytes: the text still fits.
  return bytes.length <= 123 ? text : `${bytes.subarray(0, 117).toString()}...`
}

/** Why a link is down. `broken`: it ended without a close code. `unreachable` and `tls`: a dial failed. */
export type CloseCause = CloseName | 'broken' | 'unreachable' | 'tls'

/** Whether this also happens in a healthy start or restart. */
export function isRoutine(cause: CloseCause): boolean {
  return cause === 'stopping' || cause === 'askAgain' || cause === 'dialsBack' || cause === 'unreachable'
}

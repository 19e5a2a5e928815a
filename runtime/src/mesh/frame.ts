/**
 * The content of one binary WebSocket message (SPEC.md, MS7–MS9): the envelopes of a turn for one peer, a heartbeat,
 * or a piece of a long message (MS18).
 *
 * Addresses repeat, so each frame has a table of its strings, and the envelopes refer to it. A frame can be read
 * alone. Nothing is remembered from one frame to the next, so a lost frame cannot make a later one unreadable.
 */
import type { NodeId } from '../address.ts'
import { decodeReceived, encode } from '../codec.ts'
import type { Envelope } from '../kernel/ports.ts'
import { isIncarnation, noIncarnation } from '../membership/data-loss-detection.ts'
import { type Arriving, readEnvelopes } from './envelope.ts'
import type { Fragment } from './fragmentation.ts'
import { FrameError, isCount } from './frame-error.ts'

export interface Claim {
  readonly incarnation: string
  /** The sender's last durable turn. */
  readonly turn: number
}

export interface EnvelopeFrame extends Claim {
  readonly kind: 'envelopes'
  readonly envelopes: Arriving[]
}

/** A ping is the sender's heartbeat. A pong returns the ping's time stamp, which gives the round-trip time. */
export interface HeartbeatFrame extends Claim {
  readonly kind: 'ping' | 'pong'
  readonly stampMs: number
  /** The sender's wall clock, in a pong. */
  readonly wallMs?: number | undefined
  /** In a ping. */
  readonly purpose?: PingPurpose | undefined
}

/**
 * `suspicion` is the heartbeat of a node that does not hear its peer. A `probe` follows a large write (MS50). `resumed` is
 * a heartbeat after skipped ones (MS60).
 */
export type PingPurpose = (typeof pingPurposes)[number]
const pingPurposes = ['heartbeat', 'suspicion', 'probe', 'resumed'] as const

export interface PieceFrame extends Claim, Fragment {
  readonly kind: 'piece'
}

export type MeshFrame = EnvelopeFrame | HeartbeatFrame | PieceFrame

const envelopesKind = 1
const pingKind = 2
const pongKind = 3
const pieceKind = 4

/** Throws if a message contains a value that cannot be encoded. */
export function encodeEnvelopes(
  claim: Claim,
  envelopes: readonly Envelope[],
  encoder: typeof encode = encode,
): Uint8Array {
  const strings: string[] = []
  const indexes = new Map<string, number>()
  const routes: number[] = []
  const messages: unknown[] = []
  let extras: unknown[] | undefined
  const indexOf = (text: string): number => {
    let index = indexes.get(text)
    if (index === undefined) {
      index = strings.length
      indexes.set(text, index)
      strings.push(text)
    }
    return index
  }
  for (const envelope of envelopes) {
    routes.push(indexOf(envelope.to), indexOf(envelope.from))
    if (envelope.request !== undefined || envelope.trace !== undefined) {
      const { request, isReply, trace } = envelope
      extras ??= []
      extras.push(messages.length, request?.node ?? null, request?.id ?? 0, isReply === true, trace ?? null)
    }
    messages.push(envelope.message)
  }
  const fields = [envelopesKind, claim.incarnation, claim.turn, strings, routes, messages, extras ?? null]
  return encoder(fields)
}

export function encodePing({ incarnation, turn }: Claim, stampMs: number, purpose?: PingPurpose): Uint8Array {
  const fields = [pingKind, incarnation, turn, stampMs]
  return encode(purpose === undefined ? fields : [...fields, undefined, pingPurposes.indexOf(purpose)])
}

export function encodePong({ incarnation, turn }: Claim, stampMs: number, wallMs: number): Uint8Array {
  return encode([pongKind, incarnation, turn, stampMs, wallMs])
}

export function encodePiece(claim: Claim, { at, of, bytes }: Fragment): Uint8Array {
  return encode([pieceKind, claim.incarnation, claim.turn, at, of, bytes])
}

/** Reads a frame that `peer` sent to `self`. Throws only `FrameError`. */
export function decodeFrame(bytes: Uint8Array, peer: NodeId, self: NodeId): MeshFrame {
  const fields = unpack(bytes)
  if (!Array.isArray(fields)) throw new FrameError('not a list')
  const [kind, incarnation, turn] = fields
  if (typeof incarnation !== 'string' || !(incarnation === noIncarnation || isIncarnation(incarnation))) {
    throw new FrameError('no incarnation')
  }
  if (!isCount(turn)) throw new FrameError('no turn number')
  switch (kind) {
    case envelopesKind:
      return { kind: 'envelopes', incarnation, turn, envelopes: readEnvelopes(fields, peer, self) }
    case pingKind:
    case pongKind: {
      const [, , , stampMs, wallMs, purposeIndex] = fields
      if (!isTime(stampMs)) throw new FrameError('no time stamp')
      if (wallMs !== undefined && !isTime(wallMs)) throw new FrameError('no wall clock')
      const purpose = isCount(purposeIndex) ? pingPurposes[purposeIndex] : undefined
      return { kind: kind === pingKind ? 'ping' : 'pong', incarnation, turn, stampMs, wallMs, purpose }
    }
    case pieceKind: {
      const [, , , at, of, bytes] = fields
      if (!isCount(at) || !isCount(of) || !(bytes instanceof Uint8Array))
        throw new FrameError('invalid message fragment')
      return { kind: 'piece', incarnation, turn, at, of, bytes }
    }
    default:
      throw new FrameError('unknown kind')
  }
}

function isTime(value: unknown): value is number {
  return typeof value === 'number' && Number.isFinite(value)
}

function unpack(bytes: Uint8Array): unknown {
  try {
    return decodeReceived(bytes)
  } catch {
    // The library's message may quote the whole frame, which helps nobody.
    throw new FrameError('not MessagePack')
  }
}

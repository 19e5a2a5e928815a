/**
 * One authenticated link to a peer: it sends and reads frames, measures round trips and bounds the queue (SPEC.md,
 * MS7–MS12, MS18, MS19). It lives as long as its WebSocket.
 */
import type { RawData, WebSocket } from 'ws'
import type { NodeId } from '../address.ts'
import { encode, encodeUnshared } from '../codec.ts'
import { freeDisposables } from '../disposable.ts'
import { exceedsEncodedSize } from '../encoded-size.ts'
import type { Envelope } from '../kernel/ports.ts'
import { position } from '../recorder/format/layout.ts'
import { type CloseName, closeCodes, reasonText } from './close-codes.ts'
import { transports } from './connect.ts'
import type { Arriving } from './envelope.ts'
import { Fragmenter, Reassembler } from './fragmentation.ts'
import {
  type Claim,
  decodeFrame,
  encodeEnvelopes,
  encodePiece,
  encodePing,
  encodePong,
  type MeshFrame,
  type PingPurpose,
} from './frame.ts'
import { FrameError } from './frame-error.ts'
import type { Met } from './handshake.ts'
import { freeWhenWritten, largeFrameBytes, SocketReads } from './large-frames.ts'
import { LinkDelay } from './link-delay.ts'
import type { Lost, MeshLimits, MeshPorts } from './options.ts'
import { PeerClock } from './peer-clock.ts'

/** Counts over all links to one peer. */
export interface Traffic {
  sent: number
  received: number
  dropped: number
  sentBytes: number
  receivedBytes: number
}

/** How many messages are encoded at a time. They may turn out much larger than the messages before them. */
const maxInFrame = 512

/** A peer that does not answer our closing must not keep the socket open. */
const closingMs = 1_000

/** A link that carries more between two heartbeats may be congested, which only pings can measure (MS50). */
const maxQuietBytes = 4 << 10
/** Round trips and clock offsets are still measured once a second. */
export const maxSkippedBeats = 4

export class Link {
  readonly peer: NodeId
  /** Both ends know the link by this number. */
  readonly number: number
  rttMs: number | undefined
  readonly clock = new PeerClock()
  readonly delay = new LinkDelay()
  /** When the last bytes arrived, even if they completed no frame. */
  lastHeardAt: number
  readonly closed: Promise<void>
  /** The reason why this side closed the link. */
  closedFor: string | undefined
  closedAs: CloseName | undefined
  readonly #socket: WebSocket
  readonly #ports: MeshPorts
  readonly #limits: MeshLimits
  readonly #traffic: Traffic
  readonly #receive: (frame: MeshFrame) => void
  readonly #leaving: Fragmenter
  readonly #arriving: Reassembler
  readonly #reads = new SocketReads()
  /** The positions of the next message in either direction, for recordings. */
  readonly #next: { sent: number; received: number }
  /** The average size of recent messages, so that a turn is split near `frameBytes` without encoding it twice. */
  #bytesEach = 200
  #lastBeat = { sentBytes: 0, receivedBytes: 0, isReachable: false }
  #skippedBeats = 0

  constructor(
    peer: NodeId,
    socket: WebSocket,
    ports: MeshPorts,
    limits: MeshLimits,
    traffic: Traffic,
    receive: (frame: MeshFrame) => void,
    first: Met['first'],
  ) {
    this.peer = peer
    this.number = -(first.sent + first.received)
    this.#next = { ...first }
    this.#socket = socket
    this.#ports = ports
    this.#limits = limits
    this.#traffic = traffic
    this.#receive = receive
    this.#leaving = new Fragmenter(limits.frameBytes, (piece, written) =>
      this.#write(encodePiece(ports.claim(), piece), written),
    )
    this.#arriving = new Reassembler(limits.messageBytes)
    this.lastHeardAt = ports.monotonicMs()
    // Runs before the listener of the WebSocket, which emits the frames that these bytes complete.
    transports.get(socket)?.prependListener('data', (read: Buffer) => {
      if (this.closedFor === undefined) this.#reads.add(read)
      this.lastHeardAt = ports.monotonicMs()
      this.delay.onBytes(this.lastHeardAt)
    })
    socket.on('message', (data, isBinary) => this.#hear(data, isBinary))
    // A proxy may send these. The response to a ping is a view of its read.
    for (const control of ['ping', 'pong']) socket.on(control, () => this.#reads.clear())
    this.closed = new Promise(resolve => socket.once('close', () => resolve()))
  }

  get queuedBytes(): number {
    return this.#socket.bufferedAmount + this.#leaving.bytes
  }

  send(envelopes: readonly Envelope[]): void {
    const claim = this.#ports.claim()
    const fit = this.#leaving.bytes > this.#limits.queueBytes ? this.#withoutLong(envelopes) : envelopes
    let from = 0
    while (from < fit.length) {
      if (this.#isFull || this.closedFor !== undefined) {
        this.#drop(fit.slice(from), 'unreachable')
        return
      }
      const count = Math.max(1, Math.min(maxInFrame, Math.floor(this.#limits.frameBytes / this.#bytesEach)))
      const part = from === 0 && count >= fit.length ? fit : fit.slice(from, from + count)
      from += part.length
      this.#sendPart(part, claim)
    }
    if (this.delay.needsProbe) this.ping('probe')
  }

  /** Whether a message is in transit that pings overtake (MS18). */
  get hasPieces(): boolean {
    return this.#leaving.bytes > 0 || this.#arriving.isIncomplete
  }

  /** Sends the heartbeat, unless other frames have shown the peer that this node is alive (MS60). */
  beat(isReachable: boolean): void {
    const [traffic, last] = [this.#traffic, this.#lastBeat]
    const sentBytes = traffic.sentBytes - last.sentBytes
    const isQuiet = sentBytes + traffic.receivedBytes - last.receivedBytes <= maxQuietBytes
    const maySkip = isReachable && last.isReachable && sentBytes > 0 && isQuiet
    if (maySkip && this.#skippedBeats < maxSkippedBeats) this.#skippedBeats++
    else {
      this.ping(!isReachable ? 'suspicion' : this.#skippedBeats > 0 ? 'resumed' : 'heartbeat')
      this.#skippedBeats = 0
    }
    this.#lastBeat = { sentBytes: traffic.sentBytes, receivedBytes: traffic.receivedBytes, isReachable }
  }

  ping(purpose: PingPurpose = 'heartbeat'): void {
    if (this.closedFor !== undefined || this.#isFull) return
    const nowMs = this.#ports.monotonicMs()
    this.#write(encodePing(this.#ports.claim(), nowMs, purpose))
    this.delay.onPingSent(nowMs)
  }

  pong(stampMs: number): void {
    if (this.closedFor !== undefined) return
    this.#write(encodePong(this.#ports.claim(), stampMs, this.#ports.wallMs()))
  }

  close(why: CloseName, reason: string): void {
    if (this.closedFor !== undefined) return
    this.closedAs = why
    this.closedFor = `${why}: ${reason}`
    this.#socket.close(closeCodes[why], reasonText(reason))
    const giveUp = setTimeout(() => this.#socket.terminate(), closingMs)
    this.#socket.once('close', () => clearTimeout(giveUp))
  }

  abort(): void {
    this.closedFor ??= 'this node has failed'
    this.#socket.terminate()
  }

  #sendPart(part: readonly Envelope[], claim: Claim): void {
    const isLarge = this.#bytesEach > largeFrameBytes
    const bytes = this.#encode(part, claim, isLarge)
    if (bytes !== undefined && bytes.length <= this.#limits.maxPayloadBytes) {
      this.#bytesEach = Math.max(bytes.length / part.length, this.#bytesEach * 0.9, 1)
      this.#count(part)
      this.#write(bytes, isLarge ? freeWhenWritten(bytes) : undefined)
      if (bytes.length > largeFrameBytes) for (const { message } of part) freeDisposables(message)
      return
    }
    if (part.length === 1) {
      this.#sendLong(part, bytes)
      return
    }
    for (const smaller of divided(part, this.#limits.maxPayloadBytes)) {
      if (this.#isFull) this.#drop(smaller, 'unreachable')
      else this.#sendPart(smaller, claim)
    }
  }

  #count(part: readonly Envelope[]): void {
    this.#traffic.sent += part.length
    this.#ports.recorder?.sent(part, this.#next.sent)
    this.#next.sent = position(this.#next.sent, part.length)
  }

  /** Gives arriving envelopes their positions on this link. */
  arrived(envelopes: readonly Arriving[]): void {
    const first = this.#next.received
    this.#ports.recorder?.received(this.peer, first, envelopes.length)
    for (const [index, envelope] of envelopes.entries()) envelope.cause = position(first, index)
    this.#next.received = position(first, envelopes.length)
  }

  get #isFull(): boolean {
    return this.#socket.bufferedAmount > this.#limits.queueBytes
  }

  /** Sends one message in pieces. `bytes` is undefined if it cannot be encoded. */
  #sendLong(message: readonly Envelope[], bytes: Uint8Array | undefined): void {
    const { messageBytes, queueBytes } = this.#limits
    if (bytes !== undefined && bytes.length <= messageBytes) {
      if (this.#leaving.bytes > queueBytes) {
        this.#drop(message, 'unreachable')
        return
      }
      this.#count(message)
      this.#leaving.add(bytes)
      return
    }
    this.#drop(message, 'cannot be sent')
    const problem = bytes === undefined ? 'holds a value that cannot be encoded' : `has ${bytes.length} bytes`
    this.#ports.log('error', 'a message cannot be sent and was dropped', {
      peer: this.peer,
      to: message[0]?.to,
      problem,
      messageBytes,
    })
  }

  /**
   * Drops long messages before they are encoded, if they would be dropped afterwards anyway. An asker without an
   * answer sends them again and again.
   */
  #withoutLong(envelopes: readonly Envelope[]): readonly Envelope[] {
    const isLong = ({ message }: Envelope) => exceedsEncodedSize(this.#limits.maxPayloadBytes, message)
    const long = envelopes.filter(isLong)
    if (long.length === 0) return envelopes
    this.#drop(long, 'unreachable')
    return envelopes.filter(envelope => !long.includes(envelope))
  }

  /** Returns undefined if a message cannot be encoded, because it contains a symbol or itself. */
  #encode(part: readonly Envelope[], claim: Claim, isLarge: boolean): Uint8Array | undefined {
    try {
      return encodeEnvelopes(claim, part, isLarge ? encodeUnshared : encode)
    } catch (error) {
      this.#ports.log('debug', 'encoding failed', { peer: this.peer, error: String(error) })
      return undefined
    }
  }

  #drop(envelopes: readonly Envelope[], why: Lost): void {
    this.#traffic.dropped += envelopes.length
    this.#ports.lost(envelopes, why)
  }

  /** A failed write is lost with its link, which reports the failure by closing. */
  #write(bytes: Uint8Array, then?: (error?: Error | null) => void): void {
    this.#traffic.sentBytes += bytes.length
    this.delay.onWrite(bytes.length)
    this.#socket.send(bytes, then)
  }

  #hear(data: RawData, isBinary: boolean): void {
    if (this.closedFor !== undefined) return
    this.lastHeardAt = this.#ports.monotonicMs()
    this.delay.onFrame(this.lastHeardAt)
    try {
      const frame = this.#read(data, isBinary)
      this.#receive(frame)
      const whole = frame.kind === 'piece' ? this.#arriving.add(frame) : undefined
      if (whole !== undefined) this.#receive(decodeFrame(whole, this.peer, this.#ports.node))
    } catch (error) {
      if (!(error instanceof FrameError)) throw error
      this.#ports.log('warn', 'a peer sent an invalid frame', { peer: this.peer, problem: error.message })
      this.close('notAFrame', `${error.message}: run the same release on both nodes`)
    }
  }

  #read(data: RawData, isBinary: boolean): MeshFrame {
    if (!isBinary || !Buffer.isBuffer(data)) throw new FrameError('text where a frame was expected')
    this.#traffic.receivedBytes += data.length
    const bytes = new Uint8Array(data.buffer, data.byteOffset, data.length)
    const frame = decodeFrame(bytes, this.peer, this.#ports.node)
    // Decoding has copied all bytes.
    this.#reads.release(data)
    return frame
  }
}

/**
 * Puts each long message into a part of its own, because it would otherwise be encoded again with every smaller part.
 * Without long messages, the part is halved.
 */
function divided(part: readonly Envelope[], bytes: number): (readonly Envelope[])[] {
  const parts: Envelope[][] = []
  let others: Envelope[] | undefined
  for (const envelope of part) {
    if (exceedsEncodedSize(bytes, envelope.message)) {
      parts.push([envelope])
      others = undefined
    } else if (others === undefined) {
      others = [envelope]
      parts.push(others)
    } else others.push(envelope)
  }
  if (parts.length > 1) return parts
  const half = Math.ceil(part.length / 2)
  return [part.slice(0, half), part.slice(half)]
}

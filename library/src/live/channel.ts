/** Flow control in both directions of a connection, and the detection of a dead client (SPEC.md, LQ13 and LQ14). */
import type { ServerMessage } from '../browser/protocol.ts'

export interface SharedBody {
  readonly bytes: Buffer
  /** The number of send buffers that refer to it. */
  holders: number
}

export type Frame =
  | string
  | Buffer
  | { readonly head: string; readonly body: SharedBody; readonly length: number }

export interface Peer {
  send(frame: Frame): void
  close(): void
  /** Stops or resumes reading. A client within the process lacks it, and has no rate limit. */
  setPaused?(isPaused: boolean): void
  readonly bufferedBytes: number
}

/** Messages that are built when they can be sent, so that they have the latest state. */
export interface Pending {
  frame(): Frame | undefined
  /** Whether `frame` has a further message, which no other one may overtake. */
  hasMore?(): boolean
  /** It may push further messages. */
  onSent?(): void
}

const windowBytes = 128 << 10
const pingBytes = windowBytes / 4
const pingTicks = 30
const timeoutTicks = 150
/** [PR4] Their sum stays below the 15 seconds within which a silent page leaves its rooms. */
const roomPingTicks = 5
const roomTimeoutTicks = 9
const burstSeconds = 5
const bytesPerMessage = 4 << 10

export class Channel {
  readonly #peer: Peer
  readonly #rate: number
  readonly #unique: () => string
  /** In order. It exists only while the window is full. */
  #queue: Set<Pending> | undefined
  #queuedBytes = 0
  #sentBytes = 0
  #acknowledgedBytes = 0
  /** A client cannot guess a nonce, so its pong proves that it has read this far. */
  readonly #pings: { readonly nonce: string; readonly sentBytes: number }[] = []
  #silentTicks = 0
  /** The silent ticks during which a ping was open. */
  #overdueTicks = 0
  #credit: number

  constructor(peer: Peer, messagesPerSecond: number, unique: () => string) {
    this.#peer = peer
    this.#rate = messagesPerSecond
    this.#credit = burstSeconds * messagesPerSecond
    this.#unique = unique
  }

  get bytes(): number {
    return this.#peer.bufferedBytes + this.#queuedBytes
  }

  /** A slow link can cause this too, so it does not end the connection. */
  get isSilent(): boolean {
    return this.#overdueTicks >= roomTimeoutTicks
  }

  push(message: Pending): void {
    if (this.#queue === undefined && this.#send(message)) message.onSent?.()
    else this.#queue?.add(message)
  }

  pushText(text: string, onSent?: () => void): void {
    const bytes = Buffer.byteLength(text)
    this.#queuedBytes += bytes
    this.push({
      frame: () => {
        this.#queuedBytes -= bytes
        onSent?.()
        return text
      },
    })
  }

  /** Returns false unless it responds to the oldest open ping. */
  onPong(nonce: string): boolean {
    const [ping] = this.#pings
    if (ping?.nonce !== nonce) return false
    this.#pings.shift()
    this.#acknowledgedBytes = ping.sentBytes
    this.#silentTicks = this.#overdueTicks = 0
    for (const message of this.#queue ?? []) {
      if (this.#isFull || !this.#send(message)) break
      this.#queue?.delete(message)
      message.onSent?.()
    }
    if (!this.#isFull) this.#queue = undefined
    return true
  }

  /** Counts a received message. Returns false if the client is so far above its rate that waiting would not help. */
  charge(bytes: number): boolean {
    if (this.#peer.setPaused === undefined) return true
    const isAcceptable = this.#credit > -burstSeconds * this.#rate
    this.#credit -= Math.max(1, bytes / bytesPerMessage)
    if (this.#credit < 0) this.#peer.setPaused(true)
    return isAcceptable
  }

  /** Returns false if the client has stopped responding. */
  onTick(hasRooms: boolean): boolean {
    if (this.#credit < 0 && this.#credit + this.#rate >= 0) this.#peer.setPaused?.(false)
    this.#credit = Math.min(this.#credit + this.#rate, burstSeconds * this.#rate)
    this.#silentTicks += 1
    if (this.#pings.length > 0) this.#overdueTicks += 1
    else if (this.#silentTicks >= (hasRooms ? roomPingTicks : pingTicks)) this.#ping()
    return this.#silentTicks < timeoutTicks
  }

  get #isFull(): boolean {
    return this.#sentBytes - this.#acknowledgedBytes >= windowBytes
  }

  /** Returns false if the window is full before the last frame. */
  #send(message: Pending): boolean {
    do {
      this.#sendFrame(message.frame())
      if (!message.hasMore?.()) return true
    } while (!this.#isFull)
    return false
  }

  #sendFrame(frame: Frame | undefined): void {
    if (frame === undefined) return
    this.#peer.send(frame)
    this.#sentBytes += typeof frame === 'string' ? Buffer.byteLength(frame) : frame.length
    if (this.#sentBytes - (this.#pings.at(-1)?.sentBytes ?? this.#acknowledgedBytes) >= pingBytes)
      this.#ping()
    if (this.#isFull) this.#queue ??= new Set()
  }

  #ping(): void {
    const nonce = this.#unique()
    this.#pings.push({ nonce, sentBytes: this.#sentBytes })
    this.#peer.send(JSON.stringify({ type: 'ping', nonce } satisfies ServerMessage))
  }
}

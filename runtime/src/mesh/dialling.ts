/**
 * Opens the link to one peer. This node dials again and again until the link is up, or knocks to make the peer dial.
 */
import { WebSocket } from 'ws'
import { Backoff } from './backoff.ts'
import { connect, type OnFailure, type Target } from './connect.ts'
import type { Handshake, Met } from './handshake.ts'
import { runHandshake } from './handshake-runner.ts'
import type { MeshLimits } from './options.ts'

export interface DiallingPorts extends Pick<Target, 'tlsAgent'> {
  /** Asked for before each dial, because a peer may move. */
  url(): string
  readonly limits: MeshLimits
  /** The peer has the smaller id, so dials from here are reverse dials (MS25). */
  readonly isReverse: boolean
  /** No connection can be made now: try again later. */
  isCut(): boolean
  /** Whether to dial again by itself. */
  isMissed(): boolean
  handshake(): Handshake
  met(socket: WebSocket, met: Met): void
  /** A dial ended without a link. The reason may be empty. */
  failed(code: number, reason: string, isTlsFailure: boolean): void
  random(): number
}

export class Dialling {
  readonly #ports: DiallingPorts
  readonly #backoff: Backoff
  #socket: WebSocket | undefined
  #redial: NodeJS.Timeout | undefined
  #stopped = false

  constructor(ports: DiallingPorts) {
    this.#ports = ports
    this.#backoff = new Backoff(ports.limits.backoffMs, ports.limits.maxBackoffMs)
  }

  get isUnderWay(): boolean {
    return this.#socket !== undefined
  }

  dial(): void {
    if (this.#stopped || this.#socket !== undefined) return
    clearTimeout(this.#redial)
    if (this.#ports.isCut()) {
      this.later()
      return
    }
    const { limits } = this.#ports
    let why = ''
    let isTlsFailure = false
    const socket = this.#connect((reason, isTls) => {
      why = reason
      isTlsFailure = isTls
    })
    socket.on('close', (code, reason) =>
      this.#ended(socket, code, reason.toString('utf8') || why, isTlsFailure),
    )
    const handshake = this.#ports.handshake()
    runHandshake(socket, handshake, limits.handshakeMs, met => {
      this.#socket = undefined
      clearTimeout(this.#redial)
      this.#backoff.reset()
      this.#ports.met(socket, met)
    })
    socket.on('open', () => socket.send(handshake.hello(this.#ports.isReverse)))
  }

  /** Dials now instead of later. A dial that still waits for an answer was addressed to the peer's previous life. */
  dialAnew(): void {
    this.#backoff.reset()
    if (this.#socket?.readyState === WebSocket.OPEN) return
    this.cancel()
    this.dial()
  }

  /** Abandons the current attempt and any scheduled one. */
  cancel(): void {
    clearTimeout(this.#redial)
    const socket = this.#socket
    this.#socket = undefined
    socket?.terminate()
  }

  later(): void {
    clearTimeout(this.#redial)
    if (!this.#stopped && this.#ports.isMissed())
      this.#redial = setTimeout(() => this.dial(), this.#backoff.next(this.#ports.random()))
  }

  /** Sends a hello to the node that dials this one, then waits for the connection to end (MS17). */
  knock(): void {
    const { limits } = this.#ports
    if (this.#stopped || this.#ports.isCut()) return
    this.cancel()
    const socket = this.#connect()
    const enough = setTimeout(() => socket.terminate(), limits.handshakeMs)
    socket.on('open', () => socket.send(this.#ports.handshake().hello()))
    // A node that dials would not ask for a proof. A stranger gets none, because it could guess the secret from it.
    socket.on('message', () => socket.terminate())
    // A failure needs no retry: a peer that starts later will dial by itself.
    socket.on('close', () => {
      clearTimeout(enough)
      if (this.#socket === socket) this.#socket = undefined
    })
  }

  /** Ends at once. */
  abort(): void {
    this.#stopped = true
    clearTimeout(this.#redial)
    this.#socket?.terminate()
  }

  /** Resolves when no socket is left. */
  async stop(): Promise<void> {
    const socket = this.#socket
    const closed = socket && new Promise(resolve => socket.once('close', resolve))
    this.abort()
    await closed
  }

  #connect(onFailure?: OnFailure): WebSocket {
    const { limits, tlsAgent } = this.#ports
    const options = {
      perMessageDeflate: false,
      maxPayload: limits.maxPayloadBytes,
      handshakeTimeout: limits.handshakeMs,
      generateMask: noMask,
    }
    const socket = connect({ url: this.#ports.url(), tlsAgent }, options, onFailure)
    this.#socket = socket
    return socket
  }

  #ended(socket: WebSocket, code: number, why: string, isTlsFailure: boolean): void {
    if (this.#socket !== socket) return
    this.#socket = undefined
    this.#ports.failed(code, why, isTlsFailure)
    this.later()
  }
}

/**
 * Uses a mask of zeros. Masking protects web proxies from browsers (RFC 6455 §10.3); between two servers it only
 * costs time.
 */
function noMask(mask: Buffer): void {
  mask.fill(0)
}

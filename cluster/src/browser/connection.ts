/** Keeps a client connected and authenticated, and detects a connection that is silent or behind (../app/live/SPEC.md, LQ9). */
import {
  type ClientMessage,
  decode,
  type Failure,
  protocolVersion,
  type ServerMessage,
  type Welcome,
} from './protocol.ts'
import type { SessionOptions } from './types.ts'

export interface Socket {
  send(text: string): void
  close(): void
}

export interface Transport {
  /** Sends `hello` once the socket is open. It calls neither function before it has returned. */
  open(hello: string, onText: (text: string) => void, onClose: () => void): Socket
  /** A connection within the process reports every failure, so it needs no timer to detect one. */
  readonly isReliable?: boolean
}

export interface ConnectionListener {
  onMessage(message: ServerMessage): void
  /** `refusal` is set if the server has refused a fresh token, or the client itself. */
  onDisconnect(refusal?: Failure): void
  /** `isBehind` has changed. */
  onLag(): void
}

const staleMs = 5_000
const silenceMs = 8_000
const checkMs = 500
/** Each heartbeat may add this much to the offset, so that clock drift does not accumulate. */
const driftMs = 2

/** Exponential, with full jitter, so that the clients of a stopped process do not return at once. */
export function backoffMs(failures: number): number {
  return Math.random() * Math.min(8_000, 500 * 2 ** failures)
}

export class Connection {
  /** Undefined unless the connection is authenticated. */
  welcome: Welcome | undefined
  isBehind = false
  /** Why the last connection has ended. */
  problem = ''
  readonly #transport: Transport
  readonly #token: SessionOptions['token']
  readonly #listener: ConnectionListener
  /** From the request for a token until the socket closes. */
  #attempt: { socket?: Socket } | undefined
  #timer: ReturnType<typeof setTimeout> | undefined
  #failures = 0
  #forceRefresh = false
  #clock = { nowMs: 0, wallMs: Date.now(), monotonicMs: performance.now() }
  #welcomedMs = 0
  /** How far `nowMs` has jumped during this attempt. */
  #jumpedMs = 0
  /** This clock minus the server's. */
  #offsetMs = 0
  #currentMs = 0
  #timeoutMs = silenceMs

  constructor(transport: Transport, token: SessionOptions['token'], listener: ConnectionListener) {
    this.#transport = transport
    this.#token = token
    this.#listener = listener
  }

  /** Unlike `performance.now`, it advances while a laptop sleeps. Unlike `Date.now`, it never goes back. */
  nowMs(): number {
    const [wallMs, monotonicMs, last] = [Date.now(), performance.now(), this.#clock]
    const awakeMs = monotonicMs - last.monotonicMs
    const elapsedMs = wallMs - last.wallMs > awakeMs + checkMs ? wallMs - last.wallMs : awakeMs
    this.#jumpedMs += elapsedMs - awakeMs
    this.#clock = { nowMs: last.nowMs + elapsedMs, wallMs, monotonicMs }
    return this.#clock.nowMs
  }

  /** Only while it is authenticated. The estimate can be early, but not late. */
  get keysExpireAt(): number {
    return (this.welcome as Welcome).keysExpireAt + performance.now() - this.#welcomedMs
  }

  /** Connects on first use. */
  start(): void {
    if (this.#attempt === undefined && this.#timer === undefined) void this.#open()
  }

  stop(refusal?: Failure): void {
    const socket = this.#attempt?.socket
    clearTimeout(this.#timer)
    this.#attempt = this.#timer = this.welcome = undefined
    this.isBehind = false
    socket?.close()
    this.#listener.onDisconnect(refusal)
  }

  send(message: ClientMessage | string): void {
    this.#attempt?.socket?.send(typeof message === 'string' ? message : JSON.stringify(message))
  }

  /** Timers are late in a background tab and after sleep, so each use of the connection checks it too. */
  check(): void {
    if (this.#attempt === undefined || this.#transport.isReliable) return
    const ageMs = this.nowMs() - this.#currentMs
    // A short sleep and a corrected clock look alike. After the latter, every heartbeat would seem to be late.
    if (this.#jumpedMs > 2 * checkMs) this.#retry('the device has slept, or its clock was set')
    else if (ageMs > this.#timeoutMs) {
      const lacksToken = this.#attempt.socket === undefined
      // On a slow link, a token or one large result can take longer than the timeout.
      if (lacksToken || this.welcome !== undefined)
        this.#timeoutMs = Math.min(2 * this.#timeoutMs, 16 * silenceMs)
      this.#retry(lacksToken ? 'the token function has not returned' : 'the server does not respond')
    } else if (ageMs > staleMs !== this.isBehind) {
      this.isBehind = !this.isBehind
      this.#listener.onLag()
    }
  }

  async #open(): Promise<void> {
    const attempt: { socket?: Socket } = {}
    const isCurrent = (): boolean => this.#attempt === attempt
    const watch = (): void => {
      this.#timer = setTimeout(watch, checkMs)
      this.check()
    }
    this.#attempt = attempt
    this.#currentMs = this.nowMs()
    this.#jumpedMs = 0
    if (!this.#transport.isReliable) watch()
    try {
      const source = this.#token
      const token = await (typeof source === 'function'
        ? source({ forceRefresh: this.#forceRefresh })
        : source)
      if (!isCurrent()) return
      // The handshake gets its full timeout, however long the token has taken.
      this.#currentMs = this.nowMs()
      attempt.socket = this.#transport.open(
        JSON.stringify({
          type: 'hello',
          version: protocolVersion,
          token: token ?? undefined,
        } satisfies ClientMessage),
        text => isCurrent() && this.#receive(decode(text) as ServerMessage),
        () => isCurrent() && this.#retry('the connection was refused or lost'),
      )
    } catch (error) {
      if (isCurrent()) this.#retry(String(error))
    }
  }

  #receive(message: ServerMessage): void {
    if (message.type === 'welcome') {
      this.welcome = message
      this.problem = ''
      this.#forceRefresh = false
      this.#welcomedMs = performance.now()
      this.#currentMs = this.nowMs()
      this.#offsetMs = this.#currentMs - message.atMs
    } else if (message.type === 'heartbeat') {
      this.#offsetMs = Math.min(this.#offsetMs + driftMs, this.nowMs() - message.atMs)
      this.#currentMs = Math.max(this.#currentMs, message.atMs + this.#offsetMs)
      if (this.#currentMs - this.#offsetMs > (this.welcome as Welcome).atMs + staleMs) {
        this.#failures = 0
        this.#timeoutMs = silenceMs
      }
    } else if (message.type === 'ping') this.send({ type: 'pong', nonce: message.nonce })
    else if (message.type === 'goodbye') this.#onGoodbye(message.error)
    this.check()
    if (this.welcome !== undefined) this.#listener.onMessage(message)
  }

  #onGoodbye(error: Failure): void {
    const isTokenProblem = error.code === 'UNAUTHENTICATED'
    const isRefusal = isTokenProblem ? this.#forceRefresh : error.code === 'BAD_REQUEST'
    this.#forceRefresh ||= isTokenProblem
    this.#retry(error.message, isRefusal ? error : undefined, isTokenProblem && this.#failures === 0)
  }

  #retry(problem: string, refusal?: Failure, isImmediate = false): void {
    const delayMs = backoffMs(++this.#failures)
    this.problem = problem
    this.stop(refusal)
    this.#timer = setTimeout(() => this.#open(), isImmediate ? 0 : delayMs)
  }
}

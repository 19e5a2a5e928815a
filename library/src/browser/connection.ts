/** Keeps a client connected and authenticated, and detects a connection that is silent or behind (../live/SPEC.md, LQ9). */
import {
  type ClientMessage,
  decode,
  type Failure,
  protocolRevision,
  protocolVersion,
  type ServerMessage,
  type Welcome,
} from './protocol.ts'
import type { Tabs } from './tabs.ts'
import { LiveError, type SessionOptions } from './types.ts'

export interface Socket {
  send(text: string): void
  close(): void
}

export interface Transport {
  /** Sends `hello` once the socket is open. It calls neither function before it has returned. */
  open(hello: string, onText: (text: string) => void, onClose: () => void): Socket
  /** A connection within the process reports every failure, so it needs no timer to detect one. */
  readonly isReliable?: boolean
  /** Reports that the user has returned to the page, or that the network is back. Returns the function that stops it. */
  onResume?(listener: () => void): () => void
  readonly tabs?: Tabs | undefined
}

export interface ConnectionListener {
  /** A socket is about to open, with the current credentials. The immediate retry of a rejected token is no new attempt. */
  onAttempt(): void
  onMessage(message: ServerMessage, text: string): void
  /** `refusal` is set if the server has refused a fresh token, or the client itself. */
  onDisconnect(refusal?: Failure): void
  /** `isBehind` has changed. */
  onLag(): void
}

interface Attempt {
  socket?: Socket
  token?: string | undefined
  /** It was started only because the token has changed. */
  readonly isForNewToken: boolean
}

const staleMs = 5_000
export const silenceMs = 8_000
const checkMs = 500
/** Otherwise each keystroke of an autosaved text would open a connection during an outage. */
const minAttemptIntervalMs = 1_000
/** Otherwise an outage of the session store could exhaust the rate limit of an identity provider. */
const minRefreshIntervalMs = 10_000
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
  error: LiveError | undefined
  isStarted = false
  readonly #transport: Transport
  readonly #token: SessionOptions['token']
  readonly #listener: ConnectionListener
  /** From the request for a token until the socket closes. */
  #attempt: Attempt | undefined
  #timer: ReturnType<typeof setTimeout> | undefined
  #stopResuming: (() => void) | undefined
  #attemptedMs = 0
  /** Whether the console has the current failure of the token function. */
  #hasWarned = false
  #failures = 0
  #forceRefresh = false
  #refreshedMs = Number.NEGATIVE_INFINITY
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

  /** An attempt has failed for another reason than its credentials, and the next one has not started. */
  get isInBackoff(): boolean {
    return this.isStarted && this.#attempt === undefined && this.error?.code !== 'UNAUTHENTICATED'
  }

  /** Connects on first use. */
  start(): void {
    if (this.isStarted) return
    this.isStarted = true
    this.#stopResuming = this.#transport.onResume?.(() => this.resume())
    void this.#open()
  }

  /** [LQ27] Ends a backoff, or the pause after a rejection. */
  resume(): void {
    this.check()
    if (!this.isStarted || this.#attempt !== undefined) return
    clearTimeout(this.#timer)
    this.#timer = setTimeout(
      () => this.#open(),
      Math.max(0, this.#attemptedMs + minAttemptIntervalMs - this.nowMs()),
    )
  }

  stop(refusal?: Failure): void {
    this.isStarted = false
    this.#stopResuming?.()
    this.#disconnect(refusal)
  }

  #disconnect(refusal: Failure | undefined): void {
    const socket = this.#attempt?.socket
    clearTimeout(this.#timer)
    this.#attempt = this.#timer = this.welcome = undefined
    this.isBehind = false
    socket?.close()
    this.#listener.onDisconnect(refusal)
  }

  send(message: ClientMessage): void {
    this.#attempt?.socket?.send(JSON.stringify(message))
  }

  /** Returns why the message was not sent. The server would close the connection at an oversized one, again after each reconnection. */
  request(message: ClientMessage): Failure | undefined {
    const { maxMessageBytes } = this.welcome as Welcome
    const text = JSON.stringify(message)
    if (new TextEncoder().encode(text).length > maxMessageBytes)
      return { code: 'LIMIT_EXCEEDED', message: `the arguments exceed maxMessageBytes (${maxMessageBytes})` }
    this.#attempt?.socket?.send(text)
    return undefined
  }

  timeoutOf(name: string): Failure {
    return {
      code: 'UNAVAILABLE',
      message: `${name} timed out: ${this.error?.message ?? 'the server is busy'}`,
    }
  }

  /** Timers are late in a background tab and after sleep, so each use of the connection checks it too. */
  check(): void {
    if (this.#attempt === undefined || this.#transport.isReliable) return
    const ageMs = this.nowMs() - this.#currentMs
    // A short sleep and a corrected clock look alike. After the latter, every heartbeat would seem to be late.
    if (this.#jumpedMs > 2 * checkMs) this.#retry(unavailable('the device has slept, or its clock was set'))
    else if (ageMs > this.#timeoutMs) {
      const lacksToken = this.#attempt.socket === undefined
      // On a slow link, a token or one large result can take longer than the timeout.
      if (lacksToken || this.welcome !== undefined)
        this.#timeoutMs = Math.min(2 * this.#timeoutMs, 16 * silenceMs)
      this.#retry(
        unavailable(lacksToken ? 'the token function has not returned' : 'the server does not respond'),
      )
    } else if (ageMs > staleMs !== this.isBehind) {
      this.isBehind = !this.isBehind
      this.#listener.onLag()
    }
  }

  async #fetchToken(forceRefresh: boolean): Promise<string | undefined> {
    const source = this.#token
    if (forceRefresh) this.#refreshedMs = this.nowMs()
    try {
      const token = await (typeof source === 'function' ? source({ forceRefresh }) : source)
      this.#hasWarned = false
      return token ?? undefined
    } catch (cause) {
      if (!this.#hasWarned) console.warn('synod: the token function has failed, and will be retried:', cause)
      this.#hasWarned = true
      throw Object.assign(unavailable(`the token function has failed: ${cause}`), { cause })
    }
  }

  /** [LQ26] The server repeats its request after a failure, which the console shows. */
  async #renew(forceRefresh: boolean): Promise<void> {
    const attempt = this.#attempt
    const token = await this.#fetchToken(forceRefresh).catch(() => undefined)
    if (token && attempt === this.#attempt) this.send({ type: 'authenticate', token })
  }

  /** A sign-in library can be late, at its start or after sleep. Waiting for its next token needs no connection. */
  #awaitToken(rejected: string | undefined): void {
    const timer = setTimeout(
      async () => {
        const token = await this.#fetchToken(false).catch(() => undefined)
        if (this.#timer !== timer) return
        if (token && token !== rejected) void this.#open(true)
        else this.#awaitToken(rejected)
      },
      backoffMs(++this.#failures),
    )
    this.#timer = timer
  }

  async #open(isForNewToken = false, isImmediate = false): Promise<void> {
    const attempt: Attempt = { isForNewToken }
    const isCurrent = (): boolean => this.#attempt === attempt
    const watch = (): void => {
      this.#timer = setTimeout(watch, checkMs)
      this.check()
    }
    this.#attempt = attempt
    this.#currentMs = this.#attemptedMs = this.nowMs()
    this.#jumpedMs = 0
    if (!this.#transport.isReliable) watch()
    try {
      const token = await this.#fetchToken(this.#forceRefresh)
      if (!isCurrent()) return
      attempt.token = token
      if (!isImmediate) this.#listener.onAttempt()
      // The handshake gets its full timeout, however long the token has taken.
      this.#currentMs = this.nowMs()
      attempt.socket = this.#transport.open(
        JSON.stringify({
          type: 'hello',
          version: protocolVersion,
          revision: protocolRevision,
          token,
        } satisfies ClientMessage),
        text => isCurrent() && this.#receive(text),
        () => isCurrent() && this.#retry(unavailable('the connection was refused or lost')),
      )
    } catch (error) {
      if (isCurrent()) this.#retry(error instanceof LiveError ? error : unavailable(String(error)))
    }
  }

  #receive(text: string): void {
    const message = decode(text) as ServerMessage
    if (message.type === 'welcome') {
      this.welcome = message
      this.error = undefined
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
    else if (message.type === 'renew') void this.#renew(!message.mayBeCached)
    else if (message.type === 'goodbye') this.#onGoodbye(message.error)
    this.check()
    if (this.welcome !== undefined) this.#listener.onMessage(message, text)
  }

  #onGoodbye(failure: Failure): void {
    const isTokenProblem = failure.code === 'UNAUTHENTICATED'
    const isRefusal = isTokenProblem ? this.#forceRefresh : failure.code === 'BAD_REQUEST'
    // With an ID, `authenticate` has thrown. The cause can be an expired token as well as an outage.
    const hasThrown = failure.id !== undefined
    const { token, isForNewToken } = this.#attempt as Attempt
    if (isTokenProblem) this.#forceRefresh = true
    else if (hasThrown) this.#forceRefresh = this.nowMs() - this.#refreshedMs > minRefreshIntervalMs
    this.#retry(
      new LiveError(failure),
      isRefusal ? failure : undefined,
      isTokenProblem && this.#failures === 0,
    )
    if (!isRefusal || !isTokenProblem || hasThrown) return
    clearTimeout(this.#timer)
    // Some functions return another token on each call.
    if (typeof this.#token === 'function' && !isForNewToken) this.#awaitToken(token)
  }

  #retry(error: LiveError, refusal?: Failure, isImmediate = false): void {
    const delayMs = backoffMs(++this.#failures)
    this.error = error
    this.#disconnect(refusal)
    this.#timer = setTimeout(() => this.#open(false, isImmediate), isImmediate ? 0 : delayMs)
  }
}

function unavailable(message: string): LiveError {
  return new LiveError({ code: 'UNAVAILABLE', message })
}

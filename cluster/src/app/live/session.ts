/** The server's state of one connection: its caller, its subscriptions and its open mutations (SPEC.md, LQ8 to LQ11). */

import { createHash } from 'node:crypto'
import {
  type ClientMessage,
  encode,
  type Failure,
  type MutateRequest,
  type ServerMessage,
  tooManySubscriptions,
} from '../../browser/protocol.ts'
import { detached } from '../../client/tracing.ts'
import type { Application } from '../application/application.ts'
import type { Ticket } from '../watch/freshness.ts'
import { Channel, type Frame, type Peer, type Pending } from './channel.ts'
import type { LiveCaller } from './definition.ts'
import type { EndpointLog } from './endpoint-log.ts'
import { type Authenticate, expired, identify, parseMessage } from './handshake.ts'
import { keyRetentionMs, runMutation } from './mutations.ts'
import type { LiveRequest } from './options.ts'
import type { Api, Call } from './outcomes.ts'
import { type LiveQueries, type LiveQuery, type Subscriber, subscriberBytes } from './queries.ts'
import type { Validations } from './validations.ts'

/** What the sessions of an endpoint share. */
export interface SessionHost {
  readonly app: Application
  readonly api: Api
  readonly authenticate: Authenticate
  readonly log: EndpointLog
  readonly queries: LiveQueries
  readonly validations: Validations
  /** The sessions that must `review` their subscriptions after the next read point. */
  readonly waiting: Set<Session>
  /** Of the running mutations, which can outlive their connections. */
  mutationBytes: number
  resultFrame(id: number, isStale: boolean, query: LiveQuery): Frame
  isRevokedSince(user: string, ticket: Ticket): boolean
  onGrowth(): void
  onClose(session: Session, failure: Failure | undefined): void
}

export type Handshake = Omit<LiveRequest, 'token'>

export const handshakeTicks = 10
export const handshakeInterrupted: Failure = {
  code: 'UNAVAILABLE',
  message: 'the authentication was interrupted',
}
/** An estimate of the heap that a transaction takes. */
const transactionBytes = 8 << 10

class Subscription implements Subscriber, Pending {
  readonly caller: LiveCaller
  query: LiveQuery
  since: Ticket
  isStale = false
  readonly #session: Session
  readonly #id: number
  #sentVersion = 0
  #sentStale = false

  constructor(session: Session, id: number, caller: LiveCaller, query: LiveQuery) {
    this.#session = session
    this.#id = id
    this.caller = caller
    this.query = query
    this.since = session.host.queries.confirm()
  }

  get lane(): number {
    return this.#session.openedAt
  }

  onRun(): void {
    this.review()
    this.#session.respond()
  }

  /** Queues a message if the client's state differs. */
  review(): void {
    const { host, channel } = this.#session
    const { freshness } = host.app.wiring
    const { currentAt, isIncomplete, version } = this.query
    const isReady = currentAt >= this.since
    this.isStale = isReady
      ? isIncomplete || freshness.isStale(currentAt)
      : this.isStale || freshness.isStale(this.since)
    if (!isReady) host.waiting.add(this.#session)
    if (this.isStale !== this.#sentStale || (isReady && version !== this.#sentVersion)) channel.push(this)
  }

  frame(): Frame | undefined {
    const { query } = this
    if (!this.#session.checkExpiry()) return undefined
    // The query may have been replaced while this message was queued, and a response may follow it.
    const isReady = query.currentAt >= this.since
    this.isStale ||= !isReady
    const { isStale } = this
    this.#sentStale = isStale
    if (!isReady || query.version === this.#sentVersion)
      return textOf({ type: 'result', id: this.#id, isStale })
    this.#sentVersion = query.version
    return this.#session.host.resultFrame(this.#id, isStale, query)
  }
}

export class Session {
  readonly host: SessionHost
  readonly channel: Channel
  readonly openedAt: Ticket
  readonly subscriptions = new Map<number, Subscription>()
  caller: LiveCaller | undefined
  /** From their arrival until their responses are sent. */
  openMutations = 0
  readonly #peer: Peer
  /** Until `hello`. */
  #handshake: Handshake | undefined
  #expiresAtMs = Number.POSITIVE_INFINITY
  /** Each waits until the subscriptions are current at its ticket. */
  readonly #responses: { readonly ticket: Ticket; readonly text: string; readonly bytes: number }[] = []
  #ticks = 0
  #hasQueuedHeartbeat = false
  #isClosed = false

  constructor(host: SessionHost, peer: Peer, handshake: Handshake) {
    this.host = host
    this.openedAt = host.app.wiring.freshness.now()
    this.channel = new Channel(
      peer,
      host.api.limits.maxMessagesPerSecond,
      host.app.wiring.store.environment.unique,
    )
    this.#peer = peer
    this.#handshake = handshake
  }

  /** Its share of the memory of the queries. */
  get queryBytes(): number {
    let bytes = 0
    for (const { query } of this.subscriptions.values())
      bytes += subscriberBytes + query.bytes / query.subscribers.size
    return bytes
  }

  get bufferedBytes(): number {
    return this.#responses.reduce((sum, { bytes }) => sum + bytes, this.channel.bytes)
  }

  receive(text: string): void {
    if (!this.checkExpiry()) return
    const message = parseMessage(text)
    if (typeof message === 'string') this.close({ code: 'BAD_REQUEST', message })
    else if (
      !(message.type === 'pong' && this.channel.onPong(message.nonce)) &&
      this.charge(Buffer.byteLength(text))
    )
      this.#dispatch(message)
  }

  /** Returns false if it has closed the connection. */
  charge(bytes: number): boolean {
    if (this.channel.charge(bytes)) return true
    const { maxMessagesPerSecond } = this.host.api.limits
    this.close({
      code: 'LIMIT_EXCEEDED',
      message: `the connection exceeds maxMessagesPerSecond (${maxMessagesPerSecond})`,
    })
    return false
  }

  /** Returns whether the connection is still open. */
  checkExpiry(): boolean {
    if (Date.now() >= this.#expiresAtMs) this.close(expired(this.#expiresAtMs))
    return !this.#isClosed
  }

  onTick(heartbeat: Buffer | undefined): void {
    this.#ticks += 1
    if (!this.channel.onTick())
      this.close({ code: 'UNAVAILABLE', message: 'the client has stopped responding' })
    if (this.caller === undefined && this.#ticks > handshakeTicks)
      this.close({ code: 'UNAVAILABLE', message: 'the authentication has timed out' })
    if (this.caller === undefined || !this.checkExpiry()) return
    this.review()
    if (this.#ticks % 2 === 0 || this.#hasQueuedHeartbeat) return
    this.#hasQueuedHeartbeat = true
    this.channel.push({
      frame: () => {
        this.#hasQueuedHeartbeat = false
        return heartbeat
      },
    })
  }

  review(): void {
    for (const subscription of this.subscriptions.values()) subscription.review()
    this.respond()
  }

  /** Sends the responses whose mutations every subscription reflects, unless it is stale. */
  respond(): void {
    for (let next = this.#responses[0]; next !== undefined; next = this.#responses[0]) {
      const { ticket, text } = next
      const all = [...this.subscriptions.values()]
      const behind = all.filter(({ query, since }) => Math.max(query.currentAt, since) < ticket)
      // A query that has recovered is awaited again. Otherwise each mutation would advance `since` before it is reached.
      const { freshness } = this.host.app.wiring
      if (behind.some(({ isStale, query }) => !isStale || !freshness.isStale(query.currentAt))) {
        this.host.waiting.add(this)
        return
      }
      for (const subscription of behind) subscription.since = ticket
      this.#responses.shift()
      for (const subscription of all) subscription.review()
      this.#finishMutation(text)
    }
  }

  /** Without a failure, the client has closed the connection. */
  close(failure?: Failure): void {
    if (this.#isClosed) return
    this.#isClosed = true
    for (const id of this.subscriptions.keys()) this.#unsubscribe(id)
    if (failure !== undefined) this.#peer.send(textOf({ type: 'goodbye', error: failure }))
    this.#peer.close()
    this.host.onClose(this, failure)
  }

  #dispatch(message: ClientMessage): void {
    const { caller } = this
    const handshake = this.#handshake
    this.#handshake = undefined
    if (message.type === 'hello' && handshake !== undefined)
      void detached(() => this.#greet({ ...handshake, token: message.token }))
    else if (caller === undefined || message.type === 'hello' || message.type === 'pong')
      this.close({ code: 'BAD_REQUEST', message: `a message of type ${message.type} was not expected` })
    else if (message.type === 'subscribe') this.#subscribe(message.id, message, caller)
    else if (message.type === 'unsubscribe') this.#unsubscribe(message.id)
    else void detached(() => this.#mutate(message, caller))
  }

  async #greet(request: LiveRequest): Promise<void> {
    const { authenticate, app, api, log } = this.host
    const identity = await identify(authenticate, request, log)
    if ('code' in identity) return this.close(identity)
    // `authenticate` may have read this user's session before it was revoked.
    if (this.host.isRevokedSince(identity.caller.user, this.openedAt)) return this.close(handshakeInterrupted)
    this.caller = identity.caller
    this.#expiresAtMs = identity.expiresAtMs
    this.#send({
      type: 'welcome',
      user: createHash('sha256').update(identity.caller.user).digest('base64url'),
      atMs: app.wiring.store.environment.nowMs(),
      // The other half allows for differences between the clocks of the processes.
      keysExpireAt: Date.now() + keyRetentionMs(app) / 2,
      maxMessageBytes: api.limits.maxMessageBytes,
      maxSubscriptions: api.limits.maxSubscriptions,
      maxMutations: api.limits.maxMutations,
    })
  }

  #subscribe(id: number, call: Call, caller: LiveCaller): void {
    const { queries, api } = this.host
    const { maxSubscriptions } = api.limits
    this.#unsubscribe(id)
    if (this.subscriptions.size >= maxSubscriptions) {
      const error = tooManySubscriptions(maxSubscriptions)
      this.#send({ type: 'result', id, isStale: false, outcome: { error } })
      return
    }
    const subscription = queries.subscribe(call, query => new Subscription(this, id, caller, query))
    this.subscriptions.set(id, subscription)
    subscription.review()
    this.host.onGrowth()
  }

  #unsubscribe(id: number): void {
    const subscription = this.subscriptions.get(id)
    if (subscription === undefined) return
    this.subscriptions.delete(id)
    this.channel.cancel(subscription)
    this.host.queries.unsubscribe(subscription)
  }

  async #mutate(request: MutateRequest, caller: LiveCaller): Promise<void> {
    const { host } = this
    const { api, queries } = host
    const { key } = request
    const bytes = transactionBytes + 4 * request.args.length
    // Connections with many mutations leave memory for the first mutation of the others.
    const maxBytes = api.limits.maxBytes / (++this.openMutations > 1 ? 4 : 2)
    if (this.openMutations > api.limits.maxMutations || host.mutationBytes >= maxBytes)
      return this.#finishMutation(textOf({ type: 'retry', key, isInDoubt: false }))
    host.mutationBytes += bytes
    const verdict = await runMutation(host, caller, request, this.openedAt)
    host.mutationBytes -= bytes
    if (typeof verdict !== 'string') return this.#finishMutation(textOf({ type: 'retry', key, ...verdict }))
    const ticket = this.subscriptions.size > 0 ? queries.confirm() : 0
    const text = `{"type":"response","key":"${key}","outcome":${verdict}}`
    this.#responses.push({ ticket, text, bytes: Buffer.byteLength(text) })
    this.respond()
  }

  #finishMutation(text: string): void {
    if (this.checkExpiry()) this.channel.pushText(text, () => this.openMutations--)
  }

  #send(message: ServerMessage): void {
    if (!this.#isClosed) this.channel.pushText(textOf(message))
  }
}

function textOf(message: ServerMessage): string {
  return encode(message)
}

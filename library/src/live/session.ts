/** The server's state of one connection: its caller, its subscriptions, its rooms and its open mutations (SPEC.md, LQ8 to LQ11). */

import { createHash } from 'node:crypto'
import { detached } from '@synod/cluster/client/tracing.ts'
import {
  type ClientMessage,
  encode,
  type Failure,
  type JoinRequest,
  protocolRevision,
  type ServerMessage,
  type SubscribeRequest,
  tooManySubscriptions,
} from '../browser/protocol.ts'
import type { Ticket } from '../data/watch/freshness.ts'
import { Channel, type Peer } from './channel.ts'
import {
  authenticationTimedOut,
  type CallerChange,
  Credentials,
  type CredentialsOwner,
} from './credentials.ts'
import type { LiveCaller } from './definition.ts'
import { type Authenticator, expired, identify, parseMessage } from './handshake.ts'
import { type MutationOwner, MutationQueue, type MutationQueueHost } from './mutation-queue.ts'
import { keyRetentionMs, type Verdict } from './mutations.ts'
import type { LiveRequest } from './options.ts'
import { schemasOf } from './rooms/definition.ts'
import { Membership, type RoomsHost, type RoomsOwner } from './rooms/membership.ts'
import { View, type ViewHost, type ViewOwner } from './view.ts'

/** What the sessions of an endpoint share. */
export interface SessionHost extends Authenticator, ViewHost, MutationQueueHost, RoomsHost {
  readonly wiring: RoomsHost['wiring'] & MutationQueueHost['wiring']
  /** The sessions that must `review` their subscriptions after the next read point. */
  readonly waiting: Set<Session>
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

export class Session implements ViewOwner, MutationOwner, CredentialsOwner, RoomsOwner {
  readonly host: SessionHost
  readonly channel: Channel
  readonly openedAt: Ticket
  readonly view: View = new View(this)
  readonly mutations: MutationQueue = new MutationQueue(this)
  /** By the number that the page has chosen. */
  readonly rooms = new Map<number, Membership>()
  readonly #peer: Peer
  /** Until `hello`. */
  #handshake: Handshake | undefined
  #credentials: Credentials | undefined
  /** Each waits until the subscriptions are current at its ticket. */
  readonly #responses: { readonly ticket: Ticket; readonly text: string; readonly bytes: number }[] = []
  #ticks = 0
  #hasQueuedHeartbeat = false
  #isClosed = false

  constructor(host: SessionHost, peer: Peer, handshake: Handshake) {
    this.host = host
    this.openedAt = host.wiring.freshness.now()
    this.channel = new Channel(
      peer,
      host.api.limits.maxMessagesPerSecond,
      host.wiring.store.environment.unique,
    )
    this.#peer = peer
    this.#handshake = handshake
  }

  get caller(): LiveCaller | undefined {
    return this.#credentials?.identity.caller
  }

  get hasAccess(): boolean {
    return this.#credentials?.areValid === true
  }

  get #expiresAtMs(): number {
    return this.#credentials?.identity.expiresAtMs ?? Number.POSITIVE_INFINITY
  }

  get bufferedBytes(): number {
    const otherBytes = this.channel.bytes + this.view.retainedBytes + (this.#credentials?.bytes ?? 0)
    return this.#responses.reduce((sum, { bytes }) => sum + bytes, otherBytes)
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
    if (!this.channel.onTick(this.rooms.size > 0))
      this.close({ code: 'UNAVAILABLE', message: 'the client has stopped responding' })
    if (this.caller === undefined && this.#ticks > handshakeTicks) this.close(authenticationTimedOut)
    if (this.caller === undefined || !this.checkExpiry()) return
    for (const membership of this.rooms.values()) membership.onTick()
    this.review()
    this.mutations.onTick()
    this.#credentials?.onTick()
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
    this.view.review()
    for (const membership of this.rooms.values()) membership.review()
  }

  awaitReadPoint(): void {
    if (!this.#isClosed) this.host.waiting.add(this)
  }

  requestToken(mayBeCached: boolean): void {
    this.#send({ type: 'renew', mayBeCached })
  }

  onAuthenticated(change: CallerChange): void {
    for (const subscription of [...this.view.subscriptions.values(), ...this.rooms.values()])
      if (change === 'fields' || (change === 'expiry' && subscription.query.readsExpiry))
        this.host.queries.onCallerChanged(subscription)
    this.review()
  }

  onOrdered(key: string): void {
    this.#send({ type: 'ordered', key })
  }

  onVerdict(key: string, verdict: Verdict): void {
    if (typeof verdict !== 'string') this.#finishMutation(textOf({ type: 'retry', key, ...verdict }))
    else {
      const ticket = this.view.subscriptions.size > 0 ? this.host.queries.confirm() : 0
      const text = `"key":"${key}","outcome":${verdict}`
      this.#responses.push({ ticket, text, bytes: Buffer.byteLength(text) })
      this.respond()
    }
  }

  /** Sends the responses whose mutations every subscription reflects, unless it is stale. */
  respond(): void {
    for (let next = this.#responses[0]; next !== undefined; next = this.#responses[0]) {
      if (!this.view.advanceTo(next.ticket)) return
      this.#responses.shift()
      this.#finishMutation(
        `{"type":"response",${next.text},"isReflected":${this.view.isCurrentAt(next.ticket)}}`,
      )
    }
  }

  /** Without a failure, the client has closed the connection. */
  close(failure?: Failure): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.view.close()
    for (const id of this.rooms.keys()) this.#leave(id)
    // A page that the user has left cannot send its last changes again.
    this.mutations.close(failure === undefined ? this.#expiresAtMs : 0)
    if (failure !== undefined) this.#peer.send(textOf({ type: 'goodbye', error: failure }))
    this.#peer.close()
    this.host.onClose(this, failure)
  }

  #dispatch(message: ClientMessage): void {
    const [handshake, credentials] = [this.#handshake, this.#credentials]
    this.#handshake = undefined
    if (message.type === 'hello' && handshake !== undefined)
      void detached(() => this.#greet(handshake, message))
    else if (credentials === undefined || message.type === 'hello' || message.type === 'pong')
      this.close({ code: 'BAD_REQUEST', message: `a message of type ${message.type} was not expected` })
    else if (message.type === 'authenticate') credentials.onToken(message.token)
    else if (message.type === 'subscribe') this.#subscribe(message)
    else if (message.type === 'unsubscribe') this.view.unsubscribe(message.id)
    else if (message.type === 'abandon') this.mutations.abandon(message.key)
    else if (message.type === 'join') this.#join(message)
    else if (message.type === 'set') this.rooms.get(message.id)?.set(message.state)
    else if (message.type === 'emit') this.rooms.get(message.id)?.emit(message.number, message.event)
    else if (message.type === 'leave') this.#leave(message.id)
    else this.mutations.add(message)
  }

  async #greet(handshake: Handshake, { token }: ClientMessage & { type: 'hello' }): Promise<void> {
    const { wiring, api } = this.host
    const request = { ...handshake, token }
    const identity = await identify(this.host, request)
    if ('code' in identity) return this.close(identity)
    // `authenticate` may have read this user's session before it was revoked.
    if (this.host.isRevokedSince(identity.caller.user, this.openedAt)) return this.close(handshakeInterrupted)
    this.#credentials = new Credentials(this, wiring.store.environment, request, identity)
    this.#send({
      type: 'welcome',
      revision: protocolRevision,
      user: createHash('sha256').update(identity.caller.user).digest('base64url'),
      atMs: wiring.store.environment.nowMs(),
      // The other half allows for differences between the clocks of the processes.
      keysExpireAt: Date.now() + keyRetentionMs(wiring) / 2,
      maxMessageBytes: api.limits.maxMessageBytes,
      maxSubscriptions: api.limits.maxSubscriptions,
      maxMutations: api.limits.maxMutations,
    })
  }

  #subscribe(request: SubscribeRequest): void {
    const { view, host } = this
    const { id, name } = request
    const { maxSubscriptions } = host.api.limits
    view.unsubscribe(id)
    const refuse = (error: Failure): void =>
      this.#send({ type: 'result', id, isStale: false, outcome: { error } })
    // The key that a room's `run` returns is not meant for the page.
    if (schemasOf(host.api.functions.get(name)))
      refuse({ code: 'NOT_FOUND', message: `${name} is a room, not a query: use join` })
    else if (view.subscriptions.size < maxSubscriptions) view.subscribe(request)
    else refuse(tooManySubscriptions(maxSubscriptions))
    host.onGrowth()
  }

  #join(request: JoinRequest): void {
    const { api, queries } = this.host
    const { id, name, state } = request
    const { maxSubscriptions } = api.limits
    const schemas = schemasOf(api.functions.get(name))
    const refuse = (error: Failure): void => this.#send({ type: 'room', id, error })
    this.#leave(id)
    if (schemas === undefined) refuse({ code: 'NOT_FOUND', message: `the server has no room named ${name}` })
    else if (this.rooms.size >= maxSubscriptions) refuse(tooManySubscriptions(maxSubscriptions))
    else {
      const membership = queries.subscribe(request, query => new Membership(this, request, schemas, query))
      this.rooms.set(id, membership)
      membership.set(state)
      this.host.onGrowth()
    }
  }

  #leave(id: number): void {
    this.rooms.get(id)?.close()
    this.rooms.delete(id)
  }

  #finishMutation(text: string): void {
    if (this.checkExpiry()) this.channel.pushText(text, () => this.mutations.open--)
  }

  #send(message: ServerMessage): void {
    if (!this.#isClosed) this.channel.pushText(textOf(message))
  }
}

function textOf(message: ServerMessage): string {
  return encode(message)
}

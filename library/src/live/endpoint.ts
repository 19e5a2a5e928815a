/** The connections of one `serve` in one process, and the limits that they share (SPEC.md, LQ10 and LQ13). */

import type { Wiring } from '../application/wiring.ts'
import { encode, type Failure, type ServerMessage, sequenceQuery } from '../browser/protocol.ts'
import type { Ticket } from '../data/watch/freshness.ts'
import type { Frame, Peer } from './channel.ts'
import { EndpointLog } from './endpoint-log.ts'
import type { Authenticate } from './handshake.ts'
import { type MutationPorts, sequenceQueryOf } from './mutations.ts'
import { defaultPath } from './options.ts'
import type { Api } from './outcomes.ts'
import { LiveQueries, type QueryListener, type QueryPorts } from './queries.ts'
import { type Result, ResultFrames, type ResultHeader } from './result.ts'
import { type LinkPorts, RoomLinks } from './rooms/links.ts'
import { type Handshake, handshakeInterrupted, handshakeTicks, Session, type SessionHost } from './session.ts'
import { type Telemetry, telemetryOf, type Usage } from './telemetry.ts'
import { Validations } from './validations.ts'

const shuttingDown: Failure = { code: 'UNAVAILABLE', message: 'the server is shutting down' }
const maxRevocationBytes = 1 << 20

const revocationBytes = (user: string): number => 100 + 2 * user.length

const roomBytes = ({ rooms }: Session): number => [...rooms.values()].reduce((sum, one) => sum + one.bytes, 0)

type EndpointPorts = QueryPorts & MutationPorts & LinkPorts & Pick<Wiring, 'log' | 'fence'>

export class Endpoint implements SessionHost, QueryListener {
  readonly wiring: EndpointPorts
  readonly api: Api
  readonly authenticate: Authenticate
  readonly log: EndpointLog
  readonly queries: LiveQueries
  readonly validations: Validations
  readonly rooms: RoomLinks
  readonly sessions = new Set<Session>()
  readonly waiting = new Set<Session>()
  mutationBytes = 0
  readonly #telemetry: Telemetry
  readonly #cleanups: (() => void)[] = []
  /** By user, for as long as an earlier authentication can be in progress. */
  readonly #revocations = new Map<string, { readonly ticket: Ticket; ticks: number }>()
  #revocationBytes = 0
  readonly #frames = new ResultFrames()
  #isClosed = false

  constructor(wiring: EndpointPorts, api: Api, authenticate: Authenticate, path: string = defaultPath) {
    const { groups, freshness, registry } = wiring
    for (const { limit } of api.functions.values()) if (limit !== undefined) registry.require(limit)
    this.wiring = wiring
    this.api = { ...api, functions: new Map(api.functions).set(sequenceQuery, sequenceQueryOf(wiring)) }
    this.authenticate = authenticate
    this.log = new EndpointLog(wiring)
    this.validations = new Validations(wiring.store.environment, api.limits.maxBytes / 4)
    this.queries = new LiveQueries(wiring, this.api, this)
    this.rooms = new RoomLinks(wiring, path)
    this.#telemetry = telemetryOf(wiring)
    this.#telemetry.endpoints.add(this)
    this.#cleanups.push(freshness.monitor(groups.all, () => this.#onTick()))
    this.#cleanups.push(groups.all[0].changeStream.follow({ ended: () => this.close() }))
  }

  /** Whether a client waits for it. A simulation must not skip time then. */
  get isBusy(): boolean {
    const isActive = ({ hasAccess, mutations, view, rooms }: Session): boolean =>
      !hasAccess || mutations.open > 0 || view.isWaiting || [...rooms.values()].some(one => one.isWaiting)
    const awaitsResult = ({ view: { subscriptions } }: Session): boolean =>
      [...subscriptions.values()].some(({ query, since }) => query.currentAt < since && !query.keepsTimingOut)
    return (
      this.queries.isBusy ||
      this.rooms.isBusy ||
      [...this.waiting].some(awaitsResult) ||
      [...this.sessions].some(isActive)
    )
  }

  /** Returns why a new connection must go elsewhere, if it must. */
  admit(): Failure | undefined {
    const { maxConnections } = this.api.limits
    const failure: Failure | undefined =
      this.sessions.size < maxConnections
        ? this.#outage()
        : { code: 'LIMIT_EXCEEDED', message: `the server has reached maxConnections (${maxConnections})` }
    if (failure !== undefined) this.report(failure)
    return failure
  }

  open(peer: Peer, handshake: Handshake): Session {
    const session = new Session(this, peer, handshake)
    this.sessions.add(session)
    return session
  }

  revoke(user: string): void {
    if (this.#isClosed) return
    if (!this.#revocations.has(user)) this.#revocationBytes += revocationBytes(user)
    this.#revocations.set(user, { ticket: this.wiring.freshness.now(), ticks: 0 })
    for (const session of this.sessions)
      if (session.caller?.user === user)
        session.close({ code: 'UNAUTHENTICATED', message: 'the server has ended the session' })
    if (this.#revocationBytes <= maxRevocationBytes) return
    // Only the handshakes in progress need the revocations.
    for (const session of this.sessions) if (session.caller === undefined) session.close(handshakeInterrupted)
    this.#revocations.clear()
    this.#revocationBytes = 0
  }

  isRevokedSince(user: string, ticket: Ticket): boolean {
    return (this.#revocations.get(user)?.ticket ?? 0) > ticket
  }

  disconnectAll(failure: Failure = shuttingDown): void {
    for (const session of this.sessions) session.close(failure)
  }

  close(): void {
    this.#isClosed = true
    this.disconnectAll()
    this.queries.close()
    this.#telemetry.endpoints.delete(this)
    for (const cleanup of this.#cleanups.splice(0)) cleanup()
  }

  /** Calls `listener` once a second until the endpoint closes. */
  onTick(listener: () => void): void {
    if (!this.#isClosed) this.#cleanups.push(this.wiring.freshness.monitor([], listener))
  }

  onClose(session: Session, failure: Failure | undefined): void {
    this.sessions.delete(session)
    this.waiting.delete(session)
    if (failure !== undefined) this.report(failure)
  }

  onConfirmed(): void {
    const sessions = [...this.waiting]
    this.waiting.clear()
    for (const session of sessions) session.review()
  }

  onGrowth(): void {
    if (this.queries.bytes > this.api.limits.maxBytes) this.#shed()
  }

  resultFrame(header: ResultHeader, result: Result): Frame {
    this.#telemetry.sentResults += 1
    return this.#frames.frameOf(header, result)
  }

  report({ code, message }: Failure): void {
    this.#telemetry.countDisconnect(code)
    if (code === 'LIMIT_EXCEEDED' || code === 'BAD_REQUEST')
      this.log.warn(`a live connection was refused with ${code}`, message)
  }

  usage(): Usage {
    const all = [...this.sessions].flatMap(({ view: { subscriptions } }) => [...subscriptions.values()])
    return {
      connections: this.sessions.size,
      subscriptions: all.length,
      staleSubscriptions: all.filter(({ isStale }) => isStale).length,
      queries: this.queries.all.size,
      bytes: this.queries.bytes + this.#bufferedBytes(),
    }
  }

  #outage(): Failure | undefined {
    if (this.#isClosed || this.wiring.fence.reason !== undefined) return shuttingDown
    const isIsolated = this.queries.sources.every(({ probe }) => probe.isStale)
    return isIsolated ? { code: 'UNAVAILABLE', message: 'the server cannot reach its cluster' } : undefined
  }

  #onTick(): void {
    this.log.onTick()
    for (const [user, revocation] of this.#revocations) {
      if (++revocation.ticks <= handshakeTicks) continue
      this.#revocations.delete(user)
      this.#revocationBytes -= revocationBytes(user)
    }
    const outage = this.#outage()
    if (outage !== undefined) this.disconnectAll(outage)
    this.queries.onTick()
    this.validations.onTick()
    this.#shed()
    const atMs = Math.max(...this.queries.sources.flatMap(({ probe }) => probe.latest?.requestedMs ?? []))
    const heartbeat = Number.isFinite(atMs)
      ? Buffer.from(encode({ type: 'heartbeat', atMs } satisfies ServerMessage))
      : undefined
    this.waiting.clear()
    for (const session of this.sessions) session.onTick(heartbeat)
  }

  #bufferedBytes(): number {
    let bytes = 0
    for (const session of this.sessions) bytes += session.bufferedBytes
    return bytes
  }

  #shed(): void {
    const { maxBytes } = this.api.limits
    let bufferedBytes = this.#bufferedBytes()
    if (this.queries.bytes + bufferedBytes <= maxBytes) return
    const bySize = Array.from(this.sessions, session => ({
      session,
      bytes: session.view.queryBytes + roomBytes(session) + session.bufferedBytes,
    }))
    for (const { session } of bySize.sort((a, b) => b.bytes - a.bytes)) {
      // The margin keeps the next subscription from causing another sort.
      if (this.queries.bytes + bufferedBytes <= 0.9 * maxBytes) return
      bufferedBytes -= session.bufferedBytes
      session.close({
        code: 'LIMIT_EXCEEDED',
        message: `the server exceeds maxBytes (${maxBytes}), and this connection is its largest`,
      })
    }
  }
}

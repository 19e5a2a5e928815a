/**
 * One page's request to be in one room (SPEC.md). It subscribes to the room's `run`, is in the room while that permits it,
 * and sends the page what it lacks.
 */
import { createHash } from 'node:crypto'
import { EventRate } from '../../browser/event-rate.ts'
import { decode, encode, type Failure, type JoinRequest, type RoomMessage } from '../../browser/protocol.ts'
import type { RoomEvent, RoomPeer } from '../../data/groups/remote/room-protocol.ts'
import type { Schema } from '../../data/model/actors/schema.ts'
import type { Ticket } from '../../data/watch/freshness.ts'
import type { Frame } from '../channel.ts'
import type { LiveCaller } from '../definition.ts'
import type { EndpointLog } from '../endpoint-log.ts'
import type { LiveQuery, Subscriber } from '../live-query.ts'
import type { Api } from '../outcomes.ts'
import { subscriberBytes } from '../queries.ts'
import type { ViewHost, ViewOwner } from '../view.ts'
import { checkedValue, type RoomAdmission, type RoomSchemas } from './definition.ts'
import { snapshotFrame, updateFrame } from './frames.ts'
import type { Occupant, RoomVersion } from './link.ts'
import type { LinkPorts, Place, RoomLinks } from './links.ts'

export interface RoomsHost extends ViewHost {
  readonly wiring: ViewHost['wiring'] & LinkPorts
  readonly api: Api
  readonly log: EndpointLog
  readonly rooms: RoomLinks
}

export interface RoomsOwner extends Omit<ViewOwner, 'view' | 'respond'> {
  readonly host: RoomsHost
}

const unsupported: Failure = {
  code: 'UNAVAILABLE',
  message: 'rooms need cluster version 9: finalize the upgrade of the cluster',
}
const retryTicks = 5
const maxHeldEvents = 20

export class Membership implements Subscriber, Occupant {
  query: LiveQuery
  since: Ticket
  hasNewCaller = false
  /** As the room knows it. */
  peer: RoomPeer
  /** The latest valid state from the page. */
  #state = ''
  readonly #owner: RoomsOwner
  readonly #id: number
  readonly #schemas: RoomSchemas
  readonly #eventRate = new EventRate()
  /** The latest result of `run`. Its profile is encoded. */
  #outcome: { readonly data?: RoomAdmission<string>; readonly error?: Failure } = {}
  #resultVersion = 0
  #stateError: Failure | undefined
  #refusal: Failure | undefined
  #retryTicks = 0
  /** Set while it is in a room. */
  #place: (Place & { readonly key: string }) | undefined
  /** What the page has: a version of the room, or else an error or a stale list. */
  #sent: number | Failure | 'stale' = 'stale'
  /** They wait while it is in a room without access. */
  #events: RoomEvent[] = []
  #isQueued = false
  #isClosed = false

  constructor(owner: RoomsOwner, request: JoinRequest, schemas: RoomSchemas, query: LiveQuery) {
    this.#owner = owner
    this.#id = request.id
    this.#schemas = schemas
    this.query = query
    this.since = owner.host.queries.confirm()
    // [PR5] The other peers see the ID, but cannot claim it.
    const hash = createHash('sha256').update(`${request.secret} ${this.caller.user}`).digest('base64url')
    this.peer = { id: hash.slice(0, 16), generation: request.generation, profile: '', state: '' }
  }

  get caller(): LiveCaller {
    return this.#owner.caller as LiveCaller
  }

  get lane(): number {
    return this.#owner.openedAt
  }

  /** Whether it awaits its first result of `run`. */
  get isWaiting(): boolean {
    return this.#resultVersion === 0 && !this.query.keepsTimingOut
  }

  /** Its share of the memory of the queries. */
  get bytes(): number {
    return subscriberBytes + this.query.bytes / this.query.subscribers.size
  }

  /** A room is not part of the snapshot of its connection. */
  peers(): readonly LiveQuery[] {
    return []
  }

  set(text: string): void {
    const state = this.#checked(this.#schemas.state, text, 'the state')
    this.#stateError = typeof state === 'string' ? undefined : state
    if (typeof state === 'string') this.#state = state
    this.review()
  }

  emit(number: number, text: string): void {
    const { host, channel } = this.#owner
    if (!this.#eventRate.admits(host.wiring.store.environment.nowMs())) return
    const value = this.#checked(this.#schemas.event, text, 'an event')
    if (typeof value !== 'string')
      channel.pushText(encode({ type: 'room', id: this.#id, eventError: value } satisfies RoomMessage))
    else if (this.#place !== undefined && this.#events.length < maxHeldEvents) {
      this.#events.push({ from: this.peer.id, number, value })
      this.review()
    }
  }

  onRun(): void {
    this.hasNewCaller = false
    this.review()
  }

  onTick(): void {
    if (--this.#retryTicks === 0) this.#refusal = undefined
  }

  onRefused(error: unknown): void {
    this.#refusal = this.#owner.host.log.failureOf(error, `room ${this.query.name}`)
    this.#retryTicks = retryTicks
    this.review()
  }

  /** [PR3, PR4] Enters or leaves the room. */
  review(): void {
    const { host, channel } = this.#owner
    const { currentAt, result } = this.query
    if (currentAt < this.since) this.#owner.awaitReadPoint()
    else if (!this.hasNewCaller && result.version !== this.#resultVersion) {
      this.#resultVersion = result.version
      this.#outcome = decode(result.text) as { data?: RoomAdmission<string>; error?: Failure }
    }
    const isInDoubt = host.wiring.freshness.isStale(Math.max(currentAt, this.since))
    const admission = isInDoubt || channel.isSilent || this.#error ? undefined : this.#outcome.data
    if (admission?.key !== this.#place?.key) this.#leave()
    if (admission !== undefined && this.#hasAccess) this.#announce(admission)
    this.onRoomChanged()
  }

  /** [PR9] The frame is built when the page can take it. */
  onRoomChanged(): void {
    if (this.#isQueued || this.#due === this.#sent) return
    this.#isQueued = true
    this.#owner.channel.push(this)
  }

  frame(): Frame | undefined {
    this.#isQueued = false
    if (!this.#owner.checkExpiry() || !this.#hasAccess) return undefined
    const [id, sent, due, version] = [this.#id, this.#sent, this.#due, this.#version]
    if (due === sent) return undefined
    this.#sent = due
    if (version === undefined)
      return encode({ type: 'room', id, ...(typeof due === 'object' ? { error: due } : { isStale: true }) })
    return version.base === sent ? updateFrame(id, version) : snapshotFrame(id, this.peer.id, version)
  }

  close(): void {
    this.#isClosed = true
    this.#leave()
    this.#owner.host.queries.unsubscribe(this)
  }

  /** Without it, the peer keeps its place for a moment, but nothing passes in either direction (LQ29, LQ30). */
  get #hasAccess(): boolean {
    return this.#owner.hasAccess && !this.hasNewCaller && !this.#isClosed
  }

  get #error(): Failure | undefined {
    if (!this.#owner.host.rooms.areSupported) return unsupported
    return this.#outcome.error ?? this.#stateError ?? this.#refusal
  }

  get #version(): RoomVersion | undefined {
    return this.#place?.link.versionFor(this.#place.name, this)
  }

  /** What the page should have. */
  get #due(): number | Failure | 'stale' {
    return this.#version?.number ?? this.#error ?? 'stale'
  }

  #announce({ key, profile }: RoomAdmission<string>): void {
    const [peer, state] = [this.peer, this.#state]
    const isNew = this.#place === undefined || profile !== peer.profile
    if (isNew || state !== peer.state) this.peer = { ...peer, profile, state }
    this.#place ??= { key, ...this.#owner.host.rooms.placeOf(this.query.name, key) }
    const { link, name } = this.#place
    if (isNew) link.enter(name, this)
    else if (this.peer !== peer) link.update(name, this)
    for (const event of this.#events.splice(0)) link.emit(name, this, event)
  }

  #leave(): void {
    this.#place?.link.leave(this.#place.name, this)
    this.#place = undefined
    this.#events = []
    // The next room may have another link, with the same numbers for its versions.
    if (typeof this.#sent === 'number') this.#sent = Number.NaN
  }

  #checked(schema: Schema | undefined, text: string, what: string): string | Failure {
    const { name } = this.query
    try {
      return checkedValue(schema, text, `${what} of ${name}`)
    } catch (error) {
      return this.#owner.host.log.failureOf(error, `room ${name}`)
    }
  }
}

/** The rooms of a client: it joins them on each connection, and sends its own state and events (../live/rooms/SPEC.md). */
import type { Connection } from './connection.ts'
import { EventRate } from './event-rate.ts'
import { randomKey } from './mutations.ts'
import { encode, type Failure, type RoomMessage, roomsRevision } from './protocol.ts'
import type { JoinedRoom, RoomOptions } from './room-types.ts'
import { RoomView } from './room-view.ts'
import { LiveError } from './types.ts'

type Options = RoomOptions<unknown, unknown, unknown>
export type AnyJoinedRoom = JoinedRoom<unknown, unknown, unknown>

class Room {
  readonly id: number
  readonly name: string
  readonly args: string
  readonly secret = randomKey()
  readonly view = new RoomView()
  readonly eventRate = new EventRate()
  /** One for each call of `join` that has not left. */
  readonly users = new Set<Pick<Options, 'onEvent'>>()
  state = ''
  /** The state of the last attempt on this connection. */
  sentState: string | undefined
  /** Whether the server knows it. */
  isJoined = false
  generation = 0
  lastEvent = 0

  constructor(id: number, name: string, args: string) {
    this.id = id
    this.name = name
    this.args = args
  }
}

/** Half of the interval at which servers exchange changes. */
const minPauseMs = 25
/** Keeps a page that moves in many rooms at half of the default `maxMessagesPerSecond`. */
const pausePerMessageMs = 10
const oldServer: Failure = { code: 'UNAVAILABLE', message: 'the server runs a release without rooms' }

export class Rooms {
  readonly #connection: Connection
  readonly #onChange: () => void
  readonly #all = new Map<number, Room>()
  /** While it runs, new states wait. */
  #pause: ReturnType<typeof setTimeout> | undefined
  #lastId = 0

  constructor(connection: Connection, onChange: () => void) {
    this.#connection = connection
    this.#onChange = onChange
  }

  join(name: string, args: string, { state, onEvent }: Options, refusal?: Failure): AnyJoinedRoom {
    const text = encode(state)
    const known = [...this.#all.values()].find(one => one.name === name && one.args === args)
    const room = known ?? new Room(++this.#lastId, name, args)
    const { users, view } = room
    const user = { onEvent }
    if (known === undefined && refusal !== undefined) view.reset(refusal)
    if (users.size === 0) room.state = text
    users.add(user)
    this.#all.set(room.id, room)
    this.#onChange()
    return {
      state: view.observable.state,
      subscribe: view.observable.subscribe,
      set: next => {
        if (!users.has(user)) return
        room.state = encode(next)
        if (this.#pause === undefined) this.#onChange()
      },
      emit: event => {
        if (users.has(user)) this.#emit(room, encode(event))
      },
      leave: () => void (users.delete(user) && this.#onChange()),
    }
  }

  /** Leaves the rooms without users, and returns the number of the others. */
  prune(): number {
    for (const { id, users, isJoined } of this.#all.values()) {
      if (users.size > 0) continue
      this.#all.delete(id)
      if (isJoined) this.#connection.send({ type: 'leave', id })
    }
    return this.#all.size
  }

  /** Only while the connection is authenticated. */
  flush(): void {
    const isPaused = this.#pause !== undefined
    const due = [...this.#all.values()].filter(
      ({ state, sentState }) => sentState === undefined || (state !== sentState && !isPaused),
    )
    for (const room of due) this.#sendState(room)
    if (due.length === 0 || isPaused) return
    const resume = (): void => {
      this.#pause = undefined
      this.#onChange()
    }
    this.#pause = setTimeout(resume, Math.max(minPauseMs, due.length * pausePerMessageMs))
  }

  onMessage(message: RoomMessage): void {
    const room = this.#all.get(message.id)
    if (!room?.isJoined) return
    if (message.eventError !== undefined) reportDropped(message.eventError)
    const events = room.view.apply(message)
    room.view.render(this.#connection.isBehind)
    // As a task of its own, a listener that throws is reported as uncaught, and stops no other one.
    for (const [event, from] of events)
      for (const user of room.users) queueMicrotask(() => room.users.has(user) && user.onEvent?.(event, from))
  }

  onDisconnect(refusal: Failure | undefined): void {
    clearTimeout(this.#pause)
    this.#pause = undefined
    for (const room of this.#all.values()) {
      room.isJoined = false
      room.sentState = undefined
      if (refusal !== undefined) room.view.reset(refusal)
      room.view.isStale = true
    }
    this.render()
  }

  /** Discards what the previous user has seen. */
  clear(): void {
    for (const { view } of this.#all.values()) view.reset()
  }

  render(): void {
    for (const { view } of this.#all.values()) view.render(this.#connection.isBehind)
  }

  #sendState(room: Room): void {
    const connection = this.#connection
    const { id, name, args, secret, state, isJoined } = room
    const generation = isJoined ? room.generation : ++room.generation
    const join = { type: 'join', id, name, args, secret, generation, state } as const
    // [PR11] An earlier server would close the connection, and with it the page's queries.
    const hasRooms = (connection.welcome?.revision ?? 0) >= roomsRevision
    const failure = hasRooms ? connection.request(isJoined ? { type: 'set', id, state } : join) : oldServer
    room.sentState = state
    room.isJoined = failure === undefined
    if (failure === undefined) return
    if (isJoined) connection.send({ type: 'leave', id })
    room.view.reset(failure)
  }

  #emit(room: Room, event: string): void {
    if (!room.isJoined || !room.eventRate.admits(this.#connection.nowMs())) return
    // The receivers see the sender with a state that is at least as recent as the event.
    if (room.state !== room.sentState) this.#sendState(room)
    const failure = this.#connection.request({ type: 'emit', id: room.id, number: ++room.lastEvent, event })
    if (failure !== undefined) reportDropped(failure)
  }
}

function reportDropped(failure: Failure): void {
  console.error('synod: an event of a room was dropped:', new LiveError(failure))
}

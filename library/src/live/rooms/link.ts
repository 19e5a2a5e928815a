/**
 * A process's side of the exchange with the leader of one group (SPEC.md): its own peers, their unsent changes, and a copy of
 * each of their rooms. This is a pure state machine. Its driver alternates between `request` and `onResponse`.
 */
import {
  Backlog,
  type RoomChanges,
  type RoomEvent,
  type RoomPeer,
  type RoomsQuery,
  type RoomsResponse,
} from '../../data/groups/remote/room-protocol.ts'
import { RequestError } from '../outcomes.ts'

/** A peer of this process. */
export interface Occupant {
  /** Its current values. */
  readonly peer: RoomPeer
  /** `versionFor` may have another result. */
  onRoomChanged(): void
  /** It must leave the room. */
  onRefused(error: unknown): void
}

/** The content of a room, until its next change. */
export interface RoomVersion {
  readonly number: number
  /** The version to which `changes` apply. Undefined after a snapshot. */
  readonly base: number | undefined
  readonly changes: RoomChanges
  readonly peers: Map<string, RoomPeer>
}

interface Room {
  readonly occupants: Map<string, Occupant>
  /** Undefined while it awaits a snapshot. */
  version: RoomVersion | undefined
}

/** After this many requests without changes, the other processes have fetched the last one. */
const spreadRequests = 4

export class RoomLink {
  readonly #id: string
  readonly #rooms = new Map<string, Room>()
  #backlog = new Backlog()
  #epoch = 1
  #sequence = 0
  #table: string | undefined
  #isResuming = false
  #lastVersion = 0
  #quietRequests = 0

  constructor(id: string) {
    this.#id = id
  }

  /** Whether it has neither peers nor anything to send. */
  get isFinished(): boolean {
    return this.#rooms.size === 0 && this.#backlog.isEmpty
  }

  /** Whether changes are on their way to any process. A simulation must not skip time then. */
  get isBusy(): boolean {
    const awaitsSnapshot = [...this.#rooms.values()].some(({ version }) => version === undefined)
    return awaitsSnapshot || !this.#backlog.isEmpty || this.#quietRequests < spreadRequests
  }

  /** Adds a peer, or announces its new profile. */
  enter(name: string, occupant: Occupant): void {
    const { peer } = occupant
    const room = this.#rooms.get(name) ?? { occupants: new Map<string, Occupant>(), version: undefined }
    // [PR5] The page has already returned to this process on another connection.
    if (peer.generation < (room.occupants.get(peer.id)?.peer.generation ?? 0)) return
    if (room.occupants.size === 0) this.#backlog.addSnapshot(name, [])
    this.#rooms.set(name, room)
    room.occupants.set(peer.id, occupant)
    this.#backlog.addPeer(name, peer)
    this.#isResuming ||= peer.generation > 1
  }

  update(name: string, occupant: Occupant): void {
    const { id, state } = occupant.peer
    if (this.#roomOf(name, occupant)) this.#backlog.addPeer(name, { id, state })
  }

  emit(name: string, occupant: Occupant, event: RoomEvent): void {
    if (this.#roomOf(name, occupant)) this.#backlog.addEvent(name, event)
  }

  leave(name: string, occupant: Occupant): void {
    const room = this.#roomOf(name, occupant)
    if (room === undefined) return
    room.occupants.delete(occupant.peer.id)
    if (room.occupants.size === 0) this.#rooms.delete(name)
    this.#backlog.addLeave(name, occupant.peer.id)
  }

  /** Undefined unless the copy is current, and the leader has admitted this peer. */
  versionFor(name: string, occupant: Occupant): RoomVersion | undefined {
    const { id, generation } = occupant.peer
    const version = this.#roomOf(name, occupant)?.version
    return version?.peers.get(id)?.generation === generation ? version : undefined
  }

  request(): RoomsQuery {
    const rooms = this.#backlog.take()
    this.#quietRequests = rooms.length > 0 ? 0 : this.#quietRequests + 1
    return {
      type: 'rooms',
      link: this.#id,
      epoch: this.#epoch,
      sequence: this.#sequence,
      table: this.#table,
      isResuming: this.#isResuming,
      rooms,
      hasMore: !this.#backlog.isEmpty,
    }
  }

  /** Undefined if no leader has responded. */
  onResponse(response: RoomsResponse | undefined): void {
    if (response?.status !== 'ok') {
      this.#recover()
      return
    }
    this.#sequence += 1
    this.#table = response.table
    for (const { room, id, reason } of response.refused)
      this.#rooms.get(room)?.occupants.get(id)?.onRefused(new RequestError('LIMIT_EXCEEDED', reason))
    for (const changes of response.items) this.#apply(changes)
  }

  /** The cluster has rejected the request, and would reject it again. */
  onRejected(error: unknown): void {
    for (const { occupants } of this.#rooms.values())
      for (const one of occupants.values()) one.onRefused(error)
  }

  #roomOf(name: string, occupant: Occupant): Room | undefined {
    const room = this.#rooms.get(name)
    return room?.occupants.get(occupant.peer.id) === occupant ? room : undefined
  }

  #apply(changes: RoomChanges): void {
    const room = this.#rooms.get(changes.room)
    const previous = changes.isSnapshot ? undefined : room?.version
    if (room === undefined || (previous === undefined && !changes.isSnapshot)) return
    const peers = previous?.peers ?? new Map<string, RoomPeer>()
    for (const change of changes.peers)
      peers.set(change.id, { ...peers.get(change.id), ...change } as RoomPeer)
    for (const id of changes.left) peers.delete(id)
    room.version = { number: ++this.#lastVersion, base: previous?.number, changes, peers }
    for (const occupant of room.occupants.values()) occupant.onRoomChanged()
  }

  /** [PR6] The only recovery: it sends all peers in a new epoch, and awaits a snapshot of each room. */
  #recover(): void {
    this.#epoch += 1
    this.#sequence = 0
    this.#table = undefined
    this.#backlog = new Backlog()
    this.#isResuming &&= this.#rooms.size > 0
    for (const [name, room] of this.#rooms) {
      const { occupants, version } = room
      this.#backlog.addSnapshot(
        name,
        Array.from(occupants.values(), ({ peer }) => peer),
      )
      room.version = undefined
      if (version === undefined) continue
      this.#isResuming = true
      for (const occupant of occupants.values()) occupant.onRoomChanged()
    }
  }
}

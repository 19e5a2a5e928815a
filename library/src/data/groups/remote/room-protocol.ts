/**
 * The exchange between a process with peers and the leader that holds their rooms (../../../live/rooms/SPEC.md). This is a wire
 * format between releases. States, profiles and events are encoded texts, which only pages decode.
 */
import { getOrCreate } from '@synod/runtime/protocol'

export interface RoomPeer {
  readonly id: string
  /** [PR5] Rises with each connection of its page. */
  readonly generation: number
  readonly profile: string
  readonly state: string
}

/** A whole peer, or the new state of a known one. */
export type PeerChange = RoomPeer | Pick<RoomPeer, 'id' | 'state'>

export interface RoomEvent {
  readonly from: string
  /** Rises with each event of its sender. */
  readonly number: number
  readonly value: string
}

/** The changes of one room. They apply in the order of the fields. */
export interface RoomChanges {
  readonly room: string
  /** In a response, `peers` are all of the room. A request asks for that. */
  readonly isSnapshot: boolean
  readonly peers: readonly PeerChange[]
  readonly events: readonly RoomEvent[]
  readonly left: readonly string[]
}

export interface RoomsQuery {
  readonly type: 'rooms'
  /** Identifies the sender. */
  readonly link: string
  /** Rises with each recovery. */
  readonly epoch: number
  /** Counts the requests of an epoch, from 0. */
  readonly sequence: number
  /** From the previous response in this epoch. */
  readonly table: string | undefined
  /** Whether some of its pages already show a list. */
  readonly isResuming: boolean
  readonly rooms: readonly RoomChanges[]
  /** Further changes did not fit into this request. */
  readonly hasMore: boolean
}

export interface RoomRefusal {
  readonly room: string
  readonly id: string
  readonly reason: string
}

export type RoomsResponse =
  | {
      readonly status: 'ok'
      readonly table: string
      readonly items: readonly RoomChanges[]
      readonly refused: readonly RoomRefusal[]
    }
  | { readonly status: 'gap' }

export const roomLimits = {
  peers: 500,
  /** Of a state, a profile or an event. */
  valueBytes: 1 << 10,
  /** Of all rooms of a group. */
  bytes: 32 << 20,
  /** A message ends with the room that exceeds this size, so that it fits into a frame of a client's socket. */
  messageBytes: 256 << 10,
  /** Of the unsent events of a backlog. Further ones are dropped. */
  eventBytes: 512 << 10,
}

interface Unsent {
  isSnapshot: boolean
  readonly peers: Map<string, PeerChange>
  readonly events: RoomEvent[]
  readonly left: Set<string>
}

/** An estimate of the encoded size of an entry without its values. */
const entryBytes = 50

/** The changes that one side has yet to send to the other. It keeps only the latest state of each peer. */
export class Backlog {
  /** The room that has waited longest is first. */
  readonly #rooms = new Map<string, Unsent>()
  #eventBytes = 0

  get isEmpty(): boolean {
    return this.#rooms.size === 0
  }

  addSnapshot(room: string, peers: Iterable<RoomPeer>): void {
    Object.assign(this.#of(room), { isSnapshot: true }).peers.clear()
    for (const peer of peers) this.addPeer(room, peer)
  }

  addPeer(room: string, change: PeerChange): void {
    const { peers, left } = this.#of(room)
    peers.set(change.id, { ...peers.get(change.id), ...change })
    left.delete(change.id)
  }

  addEvent(room: string, event: RoomEvent): void {
    if (this.#eventBytes > roomLimits.eventBytes) return
    this.#eventBytes += entryBytes + Buffer.byteLength(event.value)
    this.#of(room).events.push(event)
  }

  addLeave(room: string, id: string): void {
    const { peers, left } = this.#of(room)
    peers.delete(id)
    left.add(id)
  }

  /** Removes the changes for one message. */
  take(): RoomChanges[] {
    const taken: RoomChanges[] = []
    let bytes = 0
    for (const [room, { isSnapshot, peers, events, left }] of this.#rooms) {
      if (bytes > roomLimits.messageBytes) break
      this.#rooms.delete(room)
      taken.push({ room, isSnapshot, peers: [...peers.values()], events, left: [...left] })
      const eventBytes = events.reduce((sum, { value }) => sum + entryBytes + Buffer.byteLength(value), 0)
      this.#eventBytes -= eventBytes
      bytes += Buffer.byteLength(room) + eventBytes + entryBytes * (1 + peers.size + left.size)
      for (const peer of peers.values())
        bytes += Buffer.byteLength(peer.state) + ('profile' in peer ? Buffer.byteLength(peer.profile) : 0)
    }
    return taken
  }

  #of(room: string): Unsent {
    return getOrCreate(this.#rooms, room, () => ({
      isSnapshot: false,
      peers: new Map(),
      events: [],
      left: new Set(),
    }))
  }
}

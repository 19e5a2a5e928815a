/**
 * The rooms of a group, in the memory of its leader (../../../live/rooms/SPEC.md). Each process with peers has a link. A peer
 * belongs to one link, and a link receives the changes of the rooms in which it has peers. This is a pure state machine.
 */
import { getOrCreate } from '@synod/runtime/protocol'
import {
  Backlog,
  type PeerChange,
  type RoomChanges,
  type RoomPeer,
  type RoomRefusal,
  type RoomsQuery,
  type RoomsResponse,
  roomLimits,
} from './room-protocol.ts'

interface Link {
  epoch: number
  sequence: number
  silentTicks: number
  readonly entries: Set<Entry>
  /** The peers of earlier epochs that the process has not sent again yet. */
  unconfirmed: Set<Entry>
  readonly backlog: Backlog
}

interface Room {
  readonly name: string
  readonly entries: Map<string, Entry>
  /** With the number of their peers. */
  readonly links: Map<Link, number>
}

interface Entry {
  readonly room: Room
  readonly link: Link
  peer: RoomPeer
}

/** The table counts ticks instead of comparing times, so that a pause of the leader expires no link. */
export const tableTickMs = 250
const leaseTicks = 14
const settleTicks = 4

/** An estimate of its heap. It includes the largest state, so that a change of the state cannot expel a peer. */
function bytesOf(room: string, { profile }: RoomPeer): number {
  return 400 + room.length + Buffer.byteLength(profile) + roomLimits.valueBytes
}

export class RoomTable {
  readonly #id: string
  readonly #links = new Map<string, Link>()
  readonly #rooms = new Map<string, Room>()
  #bytes = 0
  #ticks = 0

  constructor(id: string) {
    this.#id = id
  }

  get isEmpty(): boolean {
    return this.#links.size === 0
  }

  exchange(query: RoomsQuery): RoomsResponse {
    const link = this.#accept(query)
    if (link === undefined) return { status: 'gap' }
    const refused = query.rooms.flatMap(changes => this.#apply(link, changes))
    if (!query.hasMore) for (const entry of link.unconfirmed) this.#remove(entry)
    // [PR7] The other processes may not have found this leader yet, so a snapshot could lack their peers.
    const isWithheld = query.isResuming && this.#ticks < settleTicks
    return { status: 'ok', table: this.#id, items: isWithheld ? [] : link.backlog.take(), refused }
  }

  onTick(): void {
    this.#ticks += 1
    for (const [id, link] of this.#links) {
      if (++link.silentTicks <= leaseTicks) continue
      this.#links.delete(id)
      for (const entry of link.entries) this.#remove(entry)
    }
  }

  /** [PR6] Undefined unless the request starts a later epoch, or is the next one of the current epoch. */
  #accept({ link: id, epoch, sequence, table }: RoomsQuery): Link | undefined {
    const known = this.#links.get(id)
    const isNext = table === this.#id && epoch === known?.epoch && sequence === known.sequence + 1
    if (!isNext && !(sequence === 0 && epoch > (known?.epoch ?? 0))) return undefined
    const link = known ?? { entries: new Set<Entry>(), backlog: new Backlog() }
    const unconfirmed = isNext ? known.unconfirmed : new Set(link.entries)
    const accepted = Object.assign(link, { epoch, sequence, silentTicks: 0, unconfirmed })
    this.#links.set(id, accepted)
    return accepted
  }

  #apply(link: Link, { room: name, isSnapshot, peers, events, left }: RoomChanges): RoomRefusal[] {
    const room = getOrCreate(this.#rooms, name, () => ({ name, entries: new Map(), links: new Map() }))
    const hadPeers = room.links.has(link)
    const isOwn = (id: string): boolean => room.entries.get(id)?.link === link
    const refused: RoomRefusal[] = []
    for (const change of peers) {
      const reason = this.#put(link, room, change)
      if (reason !== undefined) refused.push({ room: name, id: change.id, reason })
    }
    for (const event of events)
      if (isOwn(event.from)) for (const { backlog } of room.links.keys()) backlog.addEvent(name, event)
    for (const id of [...left, ...refused.map(({ id }) => id)])
      if (isOwn(id)) this.#remove(room.entries.get(id) as Entry)
    if (room.links.has(link) && (isSnapshot || !hadPeers))
      link.backlog.addSnapshot(
        name,
        Array.from(room.entries.values(), ({ peer }) => peer),
      )
    if (room.entries.size === 0) this.#rooms.delete(name)
    return refused
  }

  /** [PR10] Returns why it refuses the change. */
  #put(link: Link, room: Room, change: PeerChange): string | undefined {
    const known = room.entries.get(change.id)
    // [PR5] The page has moved on to another connection.
    const isOutdated =
      'profile' in change ? change.generation < (known?.peer.generation ?? 0) : known?.link !== link
    if (isOutdated) return undefined
    const peer = { ...known?.peer, ...change } as RoomPeer
    const bytes = bytesOf(room.name, peer)
    if (known === undefined && room.entries.size >= roomLimits.peers)
      return `the room has reached its limit of ${roomLimits.peers} peers`
    const growth = bytes - (known ? bytesOf(room.name, known.peer) : 0)
    if (this.#bytes + growth > roomLimits.bytes)
      return `the rooms of a replication group have reached their limit of ${roomLimits.bytes} bytes`
    this.#bytes += growth
    if (known?.link === link) {
      known.peer = peer
      link.unconfirmed.delete(known)
    } else {
      if (known !== undefined) detach(known)
      const entry = { room, link, peer }
      room.entries.set(peer.id, entry)
      room.links.set(link, (room.links.get(link) ?? 0) + 1)
      link.entries.add(entry)
    }
    for (const { backlog } of room.links.keys()) backlog.addPeer(room.name, change)
    return undefined
  }

  #remove(entry: Entry): void {
    const { room, peer } = entry
    detach(entry)
    room.entries.delete(peer.id)
    this.#bytes -= bytesOf(room.name, peer)
    for (const { backlog } of room.links.keys()) backlog.addLeave(room.name, peer.id)
    if (room.entries.size === 0) this.#rooms.delete(room.name)
  }
}

function detach(entry: Entry): void {
  const { room, link } = entry
  const count = (room.links.get(link) as number) - 1
  link.entries.delete(entry)
  link.unconfirmed.delete(entry)
  if (count === 0) room.links.delete(link)
  else room.links.set(link, count)
}

/** Encodes the messages that bring a page to a version of its room. The pages of a room share their bytes. */
import { getOrCreate } from '@synod/runtime/protocol'
import type { PeerChange, RoomEvent } from '../../data/groups/remote/room-protocol.ts'
import type { Frame, SharedBody } from '../channel.ts'
import type { RoomVersion } from './link.ts'

/** By the number under which a page has joined. */
const updates = new WeakMap<RoomVersion, { readonly tail: string; readonly frames: Map<number, Buffer> }>()
const snapshots = new WeakMap<RoomVersion, SharedBody>()

/** The values are JSON already. */
function tailOf(peers: readonly PeerChange[], events: readonly RoomEvent[], left: readonly string[]): string {
  const peerTexts = peers.map(
    peer => `[${JSON.stringify(peer.id)},${peer.state}${'profile' in peer ? `,${peer.profile}` : ''}]`,
  )
  const eventTexts = events.map(({ from, number, value }) => `[${JSON.stringify(from)},${number},${value}]`)
  return `"peers":[${peerTexts}],"events":[${eventTexts}],"left":${JSON.stringify(left)}}`
}

/** For a page that has the version `base`. */
export function updateFrame(id: number, version: RoomVersion): Frame {
  const { peers, events, left } = version.changes
  const { tail, frames } = getOrCreate(updates, version, () => ({
    tail: tailOf(peers, events, left),
    frames: new Map(),
  }))
  return getOrCreate(frames, id, () => Buffer.from(`{"type":"room","id":${id},${tail}`))
}

export function snapshotFrame(id: number, self: string, version: RoomVersion): Frame {
  const head = `{"type":"room","id":${id},"self":"${self}",`
  const body = getOrCreate(snapshots, version, () => ({
    bytes: Buffer.from(tailOf([...version.peers.values()], version.changes.events, [])),
    holders: 0,
  }))
  return { head, body, length: head.length + body.bytes.length }
}

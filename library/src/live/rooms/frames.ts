/** Encodes the messages that bring a page to a version of its room. The pages of a room share their bytes. */
import { getOrCreate } from '@synod/runtime/protocol'
import type { PeerChange, RoomEvent } from '../../data/groups/remote/room-protocol.ts'
import type { Frame, SharedBody } from '../channel.ts'
import type { RoomVersion } from './link.ts'

const updates = new WeakMap<RoomVersion, SharedBody>()
const snapshots = new WeakMap<RoomVersion, SharedBody>()

/** The values are JSON already. */
function bodyOf(
  peers: readonly PeerChange[],
  events: readonly RoomEvent[],
  left: readonly string[],
): SharedBody {
  const peerTexts = peers.map(
    peer => `[${JSON.stringify(peer.id)},${peer.state}${'profile' in peer ? `,${peer.profile}` : ''}]`,
  )
  const eventTexts = events.map(({ from, number, value }) => `[${JSON.stringify(from)},${number},${value}]`)
  const text = `"peers":[${peerTexts}],"events":[${eventTexts}],"left":${JSON.stringify(left)}}`
  return { bytes: Buffer.from(text), holders: 0 }
}

/** For a page that has the version `base`. */
export function updateFrame(id: number, version: RoomVersion): Frame {
  const { peers, events, left } = version.changes
  const body = getOrCreate(updates, version, () => bodyOf(peers, events, left))
  return frameOf(`{"type":"room","id":${id},`, body)
}

export function snapshotFrame(id: number, self: string, version: RoomVersion): Frame {
  const body = getOrCreate(snapshots, version, () =>
    bodyOf([...version.peers.values()], version.changes.events, []),
  )
  return frameOf(`{"type":"room","id":${id},"self":"${self}",`, body)
}

function frameOf(head: string, body: SharedBody): Frame {
  return { head, body, length: head.length + body.bytes.length }
}

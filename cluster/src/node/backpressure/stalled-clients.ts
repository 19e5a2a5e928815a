/**
 * Finds clients whose bytes stand still in memory (gateway/SPEC.md, GW21): unread answers, and frames that never become
 * complete. One look per second at all clients costs nothing for clients that read and write.
 */
import type { Room } from './byte-budget.ts'

export const lookMs = 1_000
/** After how many looks a client is disconnected: in any case, and when others need the room. */
const patience = { most: 60, least: 5 } as const

/** One direction of a connection. */
export class Flow {
  bytes = 0
  /** For how many looks nothing has moved. */
  still = 0
  #moves = -1

  /** `moves`: how many frames have gone in this direction. */
  look(bytes: number, moves: number): void {
    this.still = bytes > 0 && moves === this.#moves ? this.still + 1 : 0
    this.bytes = bytes
    this.#moves = moves
  }
}

/** The clients to disconnect. When others need the room, this starts with those that have stood still longest. */
export function stuck<Client>(
  clients: readonly Client[],
  flowOf: (client: Client) => Flow,
  room: Pick<Room, 'bytes' | 'isWanted'>,
): Client[] {
  let bytes = 0
  let longest = 0
  for (const client of clients) {
    const flow = flowOf(client)
    bytes += flow.bytes
    longest = Math.max(longest, flow.still)
  }
  const isCrowded = room.isWanted || bytes > room.bytes
  const most = isCrowded ? Math.min(Math.max(longest, patience.least), patience.most) : patience.most
  return clients.filter(client => flowOf(client).still >= most)
}

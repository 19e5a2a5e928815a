/** A node's sightings of its peers, persisted with its turns, and the peers' testimony about the node. */
import type { NodeId } from '../address.ts'
import { PeerProgressTracker } from '../membership/peer-progress.ts'
import { Witnesses } from '../membership/witnesses.ts'
import type { Sighting } from '../storage/storage.ts'
import type { TurnFrame } from './network.ts'

export class PeersSeen {
  readonly witnesses: Witnesses
  sightings = new PeerProgressTracker(new Map())
  readonly #links = new Map<NodeId, number>()

  constructor(self: NodeId) {
    this.witnesses = new Witnesses(self)
  }

  load(stored: ReadonlyMap<NodeId, Sighting>): void {
    this.clear()
    this.sightings = new PeerProgressTracker(stored)
  }

  clear(): void {
    this.witnesses.clear()
    this.sightings = new PeerProgressTracker(new Map())
    this.#links.clear()
  }

  /** A new life of the peer has opened its link, so the link of the previous life is closed. */
  greeted(peer: NodeId, boot: number): void {
    this.#links.set(peer, Math.max(boot, this.#links.get(peer) ?? 0))
  }

  /** Records a peer's claim. Returns false if it comes from a life that is over. */
  admit(peer: NodeId, { boot, incarnation, turn }: TurnFrame): boolean {
    if (boot < (this.#links.get(peer) ?? 0)) return false
    return this.sightings.claimed(peer, incarnation, turn)
  }
}

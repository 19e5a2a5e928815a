/** [AM8] Tracks each peer's progress: the highest incarnation and durable turn observed, called a sighting. */
import type { NodeId } from '../address.ts'
import type { Sighting } from '../storage/storage.ts'
import { admits, later, observe } from './data-loss-detection.ts'

export class PeerProgressTracker {
  readonly #highest: Map<NodeId, Sighting>
  #unsaved = new Map<NodeId, Sighting>()

  constructor(stored: ReadonlyMap<NodeId, Sighting>) {
    this.#highest = new Map(stored)
  }

  of(peer: NodeId): Sighting | undefined {
    return this.#highest.get(peer)
  }

  copy(): ReadonlyMap<NodeId, Sighting> {
    return new Map(this.#highest)
  }

  /** Records a peer's claim. Returns false if its incarnation is superseded. */
  claimed(peer: NodeId, incarnation: string, turn: number): boolean {
    const highest = this.#highest.get(peer)
    // The fast path: 100,000 calls per second.
    if (highest?.incarnation === incarnation && highest.turn >= turn && highest.hearsay !== true) return true
    if (!admits(highest, incarnation)) return false
    const seen = observe(highest, incarnation, turn)
    if (seen !== undefined && seen !== highest) {
      this.#highest.set(peer, seen)
      this.#unsaved.set(peer, seen)
    }
    return true
  }

  /** [AM14] Adopts other nodes' sightings as hearsay. Returns all sightings, which the caller must persist. */
  learn(reported: ReadonlyMap<NodeId, Sighting>): ReadonlyMap<NodeId, Sighting> {
    for (const [peer, { incarnation, turn }] of reported) {
      const known = this.#highest.get(peer)
      const highest = later(known, { incarnation, turn, hearsay: true })
      if (highest !== undefined) this.#highest.set(peer, highest)
    }
    this.#unsaved.clear()
    return this.copy()
  }

  /** Returns each sighting to persist once; undefined if there are none. */
  takeUnsaved(): ReadonlyMap<NodeId, Sighting> | undefined {
    if (this.#unsaved.size === 0) return undefined
    const unsaved = this.#unsaved
    this.#unsaved = new Map()
    return unsaved
  }
}

/** Lets the runs of one connection continue at the same commit, so that their results form one snapshot (SPEC.md, LQ20). */
import type { LiveQuery } from './live-query.ts'

/** A shared query has other subscribers, which must not wait long for the slow query of one connection. */
const maxWaitMs = 200

export class Rendezvous {
  /** The connections that hold back results. */
  readonly waitingLanes = new Set<number>()
  /** With the function that lets each continue. */
  readonly #arrived = new Map<LiveQuery, () => void>()
  readonly #promote: (query: LiveQuery) => void

  constructor(promote: (query: LiveQuery) => void) {
    this.#promote = promote
  }

  /** Resolves in the same turn as the promises of its peers. Undefined if no connection needs that. */
  meet(query: LiveQuery, onWait: () => void): Promise<void> | undefined {
    if (this.#releasePeersOf(query)) return Promise.resolve()
    if (this.waitingLanes.size === 0) return undefined
    for (const subscriber of query.subscribers) {
      const peers = this.waitingLanes.has(subscriber.lane) ? subscriber.peers() : []
      if (peers.length === 0) continue
      for (const peer of peers) this.#promote(peer)
      onWait()
      return this.#wait(query)
    }
    return undefined
  }

  /** A current result needs no further run, so its peers must not wait for one. */
  onPublished(query: LiveQuery): void {
    if (!query.validity.isOutdated) this.#releasePeersOf(query)
  }

  #wait(query: LiveQuery): Promise<void> {
    return new Promise(resolve => {
      const release = (): void => {
        clearTimeout(timer)
        this.#arrived.delete(query)
        resolve()
      }
      const timer = setTimeout(release, maxWaitMs)
      this.#arrived.set(query, release)
    })
  }

  /** Returns whether the runs of any connection were waiting only for this query. */
  #releasePeersOf({ subscribers }: LiveQuery): boolean {
    if (this.#arrived.size === 0) return false
    const released = Array.from(subscribers, subscriber => subscriber.peers())
      .filter(peers => peers.every(peer => this.#arrived.has(peer)))
      .flat()
    for (const peer of released) this.#arrived.get(peer)?.()
    return released.length > 0
  }
}

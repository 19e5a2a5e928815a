/** [JB79] The callers that wait for the jobs of one chunk share a subscription, because each update has the whole head. */
import type { Row } from '../../data/model/actors/row.ts'
import type { Update } from '../../data/watch/update.ts'

interface Follower {
  onHead(head: Row): void
  onError(error: unknown): void
}

interface SharedWatch {
  readonly followers: Set<Follower>
  readonly controller: AbortController
  head?: Row | undefined
}

type Watch = (chunkKey: string, signal: AbortSignal) => AsyncIterable<Update<object>>

export class ChunkWatches {
  readonly #all = new Map<string, SharedWatch>()

  /** It reports the latest head first, but never before it returns. Returns the function that stops it. */
  follow(chunkKey: string, watch: Watch, follower: Follower): () => void {
    const shared = this.#all.get(chunkKey) ?? this.#open(chunkKey, watch)
    const { followers, controller } = shared
    followers.add(follower)
    queueMicrotask(() => shared.head && followers.has(follower) && follower.onHead(shared.head))
    return () => {
      if (followers.delete(follower) && followers.size === 0) controller.abort()
    }
  }

  #open(chunkKey: string, watch: Watch): SharedWatch {
    const shared: SharedWatch = { followers: new Set(), controller: new AbortController() }
    const { followers, controller } = shared
    const forward = async (): Promise<void> => {
      for await (const { actors } of watch(chunkKey, controller.signal)) {
        shared.head = actors[0] as Row | undefined
        for (const follower of followers) if (shared.head) follower.onHead(shared.head)
      }
    }
    this.#all.set(chunkKey, shared)
    controller.signal.addEventListener('abort', () => this.#all.delete(chunkKey))
    forward().catch((error: unknown) => {
      controller.abort()
      for (const follower of followers) follower.onError(error)
    })
    return shared
  }
}

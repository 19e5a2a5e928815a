/** The replays of suspended runs, so that a run that wakes in this process reads only its new entries. */
import { oldLimitBytes } from '@synod/cluster/node/capacity/heap-limit.ts'
import type { HistoryEntry } from './model/state.ts'
import type { Replay } from './replay.ts'

export interface Loaded {
  readonly replay: Replay
  /** All that it has seen, while the history is short. */
  readonly entries: readonly HistoryEntry[] | undefined
}

/** Estimates of the heap for a suspended function, and for each of its requests. */
const overheadBytes = { run: 8 << 10, request: 500 } as const

export class ReplayCache {
  /** The least recently used first. */
  readonly #runs = new Map<string, { readonly loaded: Loaded; readonly bytes: number }>()
  readonly #maxBytes = oldLimitBytes() / 16
  #bytes = 0

  take(run: string): Loaded | undefined {
    const entry = this.#runs.get(run)
    if (entry === undefined) return undefined
    this.#runs.delete(run)
    this.#bytes -= entry.bytes
    return entry.loaded
  }

  /** `payloadBytes`: of its arguments and history, which the function may hold. */
  put(run: string, loaded: Loaded, payloadBytes: number): void {
    const { pending, compensable } = loaded.replay
    const bytes = payloadBytes + overheadBytes.run + overheadBytes.request * (pending.size + compensable.size)
    this.take(run)
    if (bytes > this.#maxBytes) return
    this.#runs.set(run, { loaded, bytes })
    this.#bytes += bytes
    for (const oldest of this.#bytes > this.#maxBytes ? this.#runs.keys() : []) {
      if (this.#bytes <= this.#maxBytes) break
      this.take(oldest)
    }
  }
}

/**
 * The records of the last seconds, and the requests whose traces are still to be made. All moments here are on the
 * collector's own axis: when it read something, not when that happened.
 */
import type { BlockReader, RecordingEntry, Requested } from '@synod/cluster/edge'

/** Records are decoded when they are needed: as objects, they would take ten times the memory. */
export type Records = Pick<BlockReader, 'records' | 'entries'>

interface Chunk {
  readonly readMs: number
  readonly block: Records
}
export interface Awaited {
  readonly request: Requested
  readonly readMs: number
}

export function endOf({ atMs, tookMs }: Requested): number {
  return atMs + tookMs
}

/** A part of a story may be read one round before its request, and rounds take a little more than two seconds. */
const earlierMs = 3_000

export class Window {
  /** Requests whose traces were not made, because there were too many. */
  dropped = 0
  #chunks: Chunk[] = []
  #awaited: Awaited[] = []
  #size = 0
  readonly #mostRecords: number

  constructor(mostRecords: number) {
    this.#mostRecords = mostRecords
  }

  *entries(): Iterable<RecordingEntry> {
    for (const { block } of this.#chunks) yield* block.entries()
  }

  /** How many records there are. */
  get size(): number {
    return this.#size
  }

  /** The oldest request that waits for its trace was read at this moment. */
  get oldestMs(): number | undefined {
    return oldestOf(this.#awaited)
  }

  /** The same for requests whose callers asked for a trace. */
  get oldestAskedMs(): number | undefined {
    return oldestOf(this.#awaited.filter(({ request }) => request.sampled))
  }

  add(block: Records, readMs: number): void {
    this.#chunks.push({ readMs, block })
    this.#size += block.records
  }

  await(awaited: Awaited): void {
    this.#awaited.push(awaited)
  }

  /** Takes the requests that were read until this moment. */
  take(untilMs: number): readonly Awaited[] {
    const due = this.#awaited.filter(({ readMs }) => readMs <= untilMs)
    if (due.length > 0) this.#awaited = this.#awaited.filter(({ readMs }) => readMs > untilMs)
    return due
  }

  /** Forgets records that no trace needs; if there are still too many, the oldest with their requests. */
  forget(nowMs: number): void {
    const needed = (this.oldestMs ?? nowMs) - earlierMs
    this.#chunks = this.#chunks.filter(chunk => chunk.readMs >= needed || !this.#leave(chunk))
    while (this.#size > this.#mostRecords) {
      const oldest = this.#chunks.shift()
      if (oldest === undefined) return
      this.#leave(oldest)
      this.dropped += this.take(oldest.readMs).length
    }
  }

  #leave({ block }: Chunk): boolean {
    this.#size -= block.records
    return true
  }
}

function oldestOf(awaited: readonly Awaited[]): number | undefined {
  let oldest: number | undefined
  for (const { readMs } of awaited) oldest = Math.min(readMs, oldest ?? readMs)
  return oldest
}

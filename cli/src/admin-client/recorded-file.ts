/** A saved recording: of a cluster (`cluster record`), or of a simulation (`sim --record`). */
import { readFileSync, statSync } from 'node:fs'
import { exitCode, Failure } from '@synod/cluster/process/failure.ts'
import { RequestFinder, type RequestQuery } from '@synod/cluster/recording/find-requests.ts'
import {
  type Block,
  type BlockReader,
  type RecordingEntry,
  RecordingError,
  readBlocks,
} from '@synod/runtime/recording'
import type { Found, Recorded, Span } from './recorded.ts'

const maxBytes = 1 << 30
/** The clocks of the nodes may differ. */
const marginMs = 1_000

export class RecordedFile implements Recorded {
  readonly #blocks: readonly BlockReader[]

  constructor(path: string) {
    this.#blocks = savedBlocks(path)
  }

  get endMs(): number {
    let endMs = 0
    for (const block of this.#blocks) {
      for (const { atMs, tookMs } of block.requests()) endMs = Math.max(endMs, atMs + tookMs)
    }
    return endMs
  }

  find(query: RequestQuery): Promise<Found> {
    const finder = new RequestFinder(query)
    for (const block of this.#blocks) for (const request of block.requests()) finder.see(request)
    return Promise.resolve({ ...finder.result(), missing: [] })
  }

  blocks({ fromMs, toMs }: Span) {
    const blocks = this.#blocks
      .filter(({ beganMs }) => beganMs <= toMs + marginMs)
      .map(block => part(block, fromMs - marginMs, toMs + marginMs))
    return Promise.resolve({ blocks, missing: [] })
  }
}

export function savedBlocks(path: string): readonly BlockReader[] {
  const file = statSync(path)
  if (file.isDirectory()) throw new Failure(`${path}: it is a folder`, exitCode.usage)
  if (file.size > maxBytes) {
    throw new Failure(`${path} exceeds 1 GiB: record a shorter period`, exitCode.usage)
  }
  try {
    return [...readBlocks(readFileSync(path))]
  } catch (error) {
    if (error instanceof RecordingError) throw new Failure(`${path}: ${error.message}`, exitCode.usage)
    throw error
  }
}

/** The entries of a time. A recording of a simulation may last for hours. */
function part(block: BlockReader, fromMs: number, toMs: number): Block {
  const { node, process, sequence, beganMs, monotonicMs, about } = block
  return {
    node,
    process,
    sequence,
    beganMs,
    monotonicMs,
    about,
    *entries(): Iterable<RecordingEntry> {
      for (const entry of block.entries()) if (entry.atMs >= fromMs && entry.atMs <= toMs) yield entry
    },
  }
}

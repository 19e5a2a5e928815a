/** [JB77] An index has one entry for all jobs of a chunk that share a list and a time. Its readers expand that entry. */

import { type Chunk, jobKey } from '../../runs/jobs/model/chunks.ts'
import type { SagaState } from '../../runs/journal/journal.ts'
import { rowKey } from '../model/actors/keys.ts'

export interface ChunkList {
  readonly state: SagaState
  /** When its jobs ended, or started if they have not ended. */
  readonly atMs: number
  readonly positions: readonly number[]
}

/** Several lists can have the same state and time. */
export function listsOf({ startedAtMs, waiting, leases, completions }: Chunk): ChunkList[] {
  const lists: ChunkList[] = [
    ...leases.map(({ positions }) => ({ state: 'running', atMs: startedAtMs, positions }) as const),
    ...completions.map(
      ({ endedAtMs, positions }) => ({ state: 'completed', atMs: endedAtMs, positions }) as const,
    ),
  ]
  if (waiting.length > 0) lists.push({ state: 'waiting', atMs: startedAtMs, positions: waiting })
  return lists
}

const mark = '.~'

/** In place of a row. It sorts directly after the rows of the chunk's jobs. */
export function chunkEntry(chunkKey: string): string {
  return chunkKey + mark
}

/** The inverse of `chunkEntry`. Undefined for a row, which always has a slash. */
export function chunkKeyOfEntry(entry: string): string | undefined {
  return entry.includes('/') ? undefined : entry.slice(0, -mark.length)
}

/** The rows that the matching jobs would have. */
export function jobRows(
  chunkKey: string,
  chunk: Chunk | undefined,
  matches: (list: ChunkList) => boolean,
): string[] {
  if (chunk === undefined) return []
  return listsOf(chunk)
    .filter(matches)
    .flatMap(({ positions }) =>
      positions.map(position => rowKey(chunk.start.type, jobKey(chunkKey, position))),
    )
}

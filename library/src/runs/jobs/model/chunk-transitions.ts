/** The state machine of a chunk (../SPEC.md, JB73 to JB76). Pure: it changes the chunk in place. */
import { type Chunk, type ChunkLease, chunkLimits } from './chunks.ts'

/** The jobs of one lease that have returned. */
export interface ChunkOutcome {
  readonly chunkKey: string
  readonly owner: string
  readonly positions: readonly number[]
  /** By position: the encoded results that are not undefined. */
  readonly results: Readonly<Record<number, string>>
}

/** Returns false, and changes nothing, unless all of these jobs are waiting. */
export function onLease(chunk: Chunk, lease: ChunkLease): boolean {
  const leased = new Set(lease.positions)
  const waiting = chunk.waiting.filter(position => !leased.has(position))
  if (chunk.waiting.length - waiting.length !== lease.positions.length) return false
  chunk.waiting = waiting
  chunk.leases.push(lease)
  return true
}

/**
 * [JB74] The part of an outcome that the chunk can record. One timer ends the retention of all completed jobs, so it accepts
 * completions only for a tenth of that period, or a second, after the first one.
 */
export function recordable(
  chunk: Chunk | undefined,
  outcome: ChunkOutcome,
  wallMs: number,
  retentionMs: number,
): ChunkOutcome {
  const leased = new Set(chunk?.leases.find(({ owner }) => owner === outcome.owner)?.positions)
  const isLate = wallMs - (chunk?.completions[0]?.endedAtMs ?? wallMs) > Math.max(retentionMs / 10, 1_000)
  let length = resultsLength(chunk?.results ?? {})
  const results: Record<number, string> = {}
  const positions = outcome.positions.filter(position => {
    const result = outcome.results[position]
    if (isLate || !leased.delete(position)) return false
    if (result === undefined) return true
    if (length + result.length > chunkLimits.resultsLength) return false
    length += result.length
    results[position] = result
    return true
  })
  return { ...outcome, positions, results }
}

function resultsLength(results: Chunk['results']): number {
  return Object.values(results).reduce((total, { length }) => total + length, 0)
}

/** Returns false, and changes nothing, unless the owner holds the lease of all of these jobs. */
export function onComplete(
  chunk: Chunk,
  { owner, positions, results }: ChunkOutcome,
  wallMs: number,
): boolean {
  const lease = chunk.leases.find(one => one.owner === owner)
  const completed = new Set(positions)
  const running = lease?.positions.filter(position => !completed.has(position)) ?? []
  if (lease === undefined || lease.positions.length - running.length !== positions.length) return false
  lease.positions = running
  if (running.length === 0) chunk.leases = chunk.leases.filter(one => one !== lease)
  chunk.completions.push({ startedAtMs: lease.startedAtMs, endedAtMs: wallMs, positions: [...positions] })
  Object.assign(chunk.results, results)
  return true
}

/** The jobs leave the chunk, whatever their state is. */
export function onRemove(chunk: Chunk, positions: readonly number[]): void {
  const removed = new Set(positions)
  const others = (all: readonly number[]): number[] => all.filter(position => !removed.has(position))
  const without = <Jobs extends { positions: number[] }>(lists: readonly Jobs[]): Jobs[] =>
    lists.map(one => ({ ...one, positions: others(one.positions) })).filter(one => one.positions.length > 0)
  chunk.waiting = others(chunk.waiting)
  chunk.leases = without(chunk.leases)
  chunk.completions = without(chunk.completions)
  for (const position of positions) delete chunk.results[position]
  // The digest of a key can be matched to a guess, such as an email address.
  if (chunk.queueKeys) chunk.queueKeys = chunk.queueKeys.map((key, at) => (removed.has(at) ? '' : key))
}

/** The lease whose end the timer of the chunk marks. */
export function nextLeaseToEnd({ leases }: Chunk): ChunkLease | undefined {
  return leases.filter(({ isExpired }) => !isExpired).sort((a, b) => a.endsAtMs - b.endsAtMs)[0]
}

/** The retention of the completed jobs has ended. */
export function onExpire(chunk: Chunk): void {
  chunk.expired = [...(chunk.expired ?? []), ...chunk.completions.flatMap(({ positions }) => positions)]
  chunk.completions = []
  chunk.results = {}
}

/** Whether no job of the chunk waits or runs. */
export function isSettled({ waiting, leases }: Chunk): boolean {
  return waiting.length + leases.length === 0
}

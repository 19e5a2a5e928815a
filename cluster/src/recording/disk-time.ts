/** Finds the time that a part of the path has spent waiting for commits. */
import type { Committed } from '@synod/runtime/host'
import { roundingMs } from './clock-alignment.ts'
import type { Recording } from './recording.ts'
import type { Segment } from './trace/critical-path.ts'

/**
 * Splits a part of the path at the commits that it waited for, and calls `visit` with each of them. `actor` handled the
 * event with which the part begins, if there is one.
 */
export function withDisk(
  recording: Recording,
  segment: Segment,
  actor: string | undefined,
  visit: (commit: Committed) => void,
): readonly Segment[] {
  if (segment.spent === 'waiting') return [segment]
  const { node, toMs } = segment
  const parts: Segment[] = []
  let { fromMs } = segment
  const commits = [...recording.commitsWithin(node, fromMs, toMs)]
  // A message that left before the end of a commit has not waited for it.
  const lastAwaited = commits.findLastIndex(
    commit =>
      commit.writers.some(writer => `${node}/${writer.actor}` === actor) &&
      recording.at(commit) + commit.tookMs <= toMs + roundingMs,
  )
  for (const [at, commit] of commits.entries()) {
    if (commit.isBackground === true && at > lastAwaited) break
    const beganMs = recording.at(commit)
    const start = Math.max(fromMs, beganMs)
    const end = Math.min(toMs, beganMs + commit.tookMs)
    if (end <= start) continue
    visit(commit)
    if (start > fromMs) parts.push({ ...segment, fromMs, toMs: start })
    parts.push({ fromMs: start, toMs: end, node, spent: 'disk' })
    fromMs = end
  }
  if (fromMs < toMs) parts.push({ ...segment, fromMs })
  return parts
}

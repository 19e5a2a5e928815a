/** Finds the commits that overlap a time range, but began or ended far outside it. */
import type { RecordingEntry } from '@synod/cli/edge'
import { type EventLogNote, entriesOf } from '@synod/cluster/recording'

interface Range {
  readonly fromMs: number
  readonly toMs: number
}

interface NodeSection {
  readonly commits?: { readonly longestMs: number }
  readonly ms?: number
}

export type ReadBlocks = (
  range: Range & { readonly node: string },
) => Promise<Parameters<typeof entriesOf>[0]>

/** The longest commit that is searched for. It is the limit of an injected disk delay with jitter. */
export const maxCommitMs = 120_000

/**
 * A commit is recorded at its end, under the time of its start. `notes`: the event logs from the start of the range on,
 * which show in which second a long commit ended. The caller reads the commits within `marginMs` of the range.
 */
export async function longCommits(
  notes: readonly EventLogNote[],
  range: Range,
  marginMs: number,
  read: ReadBlocks,
): Promise<readonly RecordingEntry[]> {
  const found: RecordingEntry[] = []
  for (const { node, atMs, attributes } of notes) {
    const { commits, ms = 1_000 } = (attributes.node ?? {}) as NodeSection
    // The event log rounds durations to three digits.
    const longestMs = 1.01 * (commits?.longestMs ?? 0)
    const earliestMs = atMs - ms - longestMs
    const mayOverlap = longestMs > marginMs && atMs >= range.fromMs && earliestMs <= range.toMs
    const isInside = earliestMs >= range.fromMs - marginMs && atMs <= range.toMs + marginMs
    if (!mayOverlap || isInside) continue
    const blocks = await read({ node, fromMs: atMs - ms, toMs: atMs })
    for (const entry of entriesOf(blocks, { fromMs: earliestMs, toMs: range.toMs }).entries)
      if (entry.kind === 'committed') found.push(entry)
  }
  return found
}

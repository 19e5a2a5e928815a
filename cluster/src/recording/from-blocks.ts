/** Reads the blocks of all nodes' recordings, in any order, as `readBlocks` of the runtime yields them. */
import type { Block, RecordingEntry, Within } from '@synod/runtime/host'
import type { Json } from '@synod/runtime/protocol'
import type { Clocks } from './clock-alignment.ts'
import { Recording } from './recording.ts'

export function recordingOf(blocks: Iterable<Block>): Recording {
  const { entries, clocks } = entriesOf(blocks)
  return new Recording(entries, clocks)
}

/**
 * The wall clock of a node may be set while it runs. So within one life of its process, only the last block counts: all
 * others are placed before it by the monotonic clock. `within`: only the entries of this time.
 */
export function entriesOf(
  blocks: Iterable<Block>,
  within?: Within,
): {
  readonly entries: Iterable<RecordingEntry>
  readonly clocks: Clocks
} {
  const all = [...blocks]
  const lasts = new Map<string, Block>()
  for (const block of all) {
    const last = lasts.get(block.process)
    if (last === undefined || block.monotonicMs > last.monotonicMs) lasts.set(block.process, block)
  }
  return { entries: placed(all, lasts, within), clocks: clocksOf([...lasts.values()]) }
}

function* placed(
  blocks: readonly Block[],
  lasts: ReadonlyMap<string, Block>,
  within?: Within,
): Iterable<RecordingEntry> {
  for (const block of blocks) {
    const last = lasts.get(block.process) ?? block
    const laterMs = last.beganMs - last.monotonicMs - (block.beganMs - block.monotonicMs)
    if (laterMs === 0) {
      yield* block.entries(within)
      continue
    }
    const own = within && { fromMs: within.fromMs - laterMs, toMs: within.toMs - laterMs }
    for (const entry of block.entries(own)) yield Object.assign(entry, { atMs: entry.atMs + laterMs })
  }
}

/** How far the clocks of the others are ahead, as each node said last. A launcher measures none. */
function clocksOf(blocks: readonly Block[]): Clocks {
  const sorted = blocks.filter(({ node }) => node !== '').sort((one, other) => one.beganMs - other.beganMs)
  // A simulation knows how wrong each clock is, and the reader has corrected its times.
  const exact = Object.fromEntries(sorted.map(({ node }) => [node, { offsetMs: 0 }]))
  return Object.fromEntries(
    sorted.map(({ node, about }) => [
      node,
      about.clockErrorMs === undefined ? offsetsOf(about.clocks) : exact,
    ]),
  )
}

/** A recording may come from anywhere, so nothing is certain of it. */
function offsetsOf(value: Json | undefined): Record<string, { readonly offsetMs: number }> {
  if (typeof value !== 'object' || value === null) return {}
  const offsets: Record<string, { readonly offsetMs: number }> = {}
  for (const [node, clock] of Object.entries(value)) {
    const { offsetMs } = (clock ?? {}) as { readonly offsetMs?: unknown }
    if (typeof offsetMs === 'number') offsets[node] = { offsetMs }
  }
  return offsets
}

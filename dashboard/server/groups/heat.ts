/** How many changes each shard was asked for, over time, from the tapes. */
import type { EventLogNote } from '@synod/cluster/recording'

export interface Heat {
  /** The begin of the first step. */
  readonly fromMs: number
  readonly stepMs: number
  /** By shard: a count for each step, or -1 if no line tells of that time. */
  readonly shards: Readonly<Record<string, readonly number[]>>
}

export const heatSteps = 60

/** `shards`: those of the group. Only leaders count. */
export function heatOf(
  notes: readonly EventLogNote[],
  shards: readonly string[],
  fromMs: number,
  stepMs: number,
): Heat {
  const isRecorded = new Array<boolean>(heatSteps).fill(false)
  const counts = new Map(shards.map(shard => [shard, new Array<number>(heatSteps).fill(0)]))
  for (const { name, atMs, attributes } of notes) {
    const step = Math.floor((atMs - fromMs) / stepMs)
    if ((name !== 'second' && name !== 'more') || step < 0 || step >= heatSteps) continue
    isRecorded[step] = true
    for (const [shard, count] of Object.entries((attributes.changes ?? {}) as Record<string, number>)) {
      const own = counts.get(shard)
      if (own !== undefined) own[step] = (own[step] ?? 0) + count
    }
  }
  const rows = [...counts].map(([shard, row]) => [
    shard,
    row.map((count, step) => (isRecorded[step] ? count : -1)),
  ])
  return { fromMs, stepMs, shards: Object.fromEntries(rows) }
}

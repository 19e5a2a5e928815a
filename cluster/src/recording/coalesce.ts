/** Coalesces marks that would overlap on a timeline, because a busy node commits thousands of times a second. */
import type { ChosenSlot, Fsync } from './time-slice.ts'

/** As fractions of the displayed period. */
const resolution = { fsync: 1 / 500, choice: 1 / 250 }

/** Merges adjacent commits of a replica. `fsyncs` must be sorted by time. */
export function coalesceFsyncs(fsyncs: readonly Fsync[], shownMs: number): readonly Fsync[] {
  const last = new Map<string, number>()
  const merged: Fsync[] = []
  for (const fsync of fsyncs) {
    const lane = `${fsync.node} ${fsync.group}`
    const index = last.get(lane)
    const before = index === undefined ? undefined : merged[index]
    if (
      index === undefined ||
      before === undefined ||
      fsync.fromMs - before.toMs > shownMs * resolution.fsync
    ) {
      last.set(lane, merged.length)
      merged.push(fsync)
      continue
    }
    const toMs = Math.max(before.toMs, fsync.toMs)
    merged[index] = { ...before, toMs, count: before.count + fsync.count }
  }
  return merged
}

/** Keeps the first of a replica's overlapping choices. `choices` must be sorted by time. */
export function coalesceChoices(choices: readonly ChosenSlot[], shownMs: number): readonly ChosenSlot[] {
  const last = new Map<string, number>()
  return choices.filter(({ node, group, atMs }) => {
    const lane = `${node} ${group}`
    if (atMs - (last.get(lane) ?? Number.NEGATIVE_INFINITY) <= shownMs * resolution.choice) return false
    last.set(lane, atMs)
    return true
  })
}

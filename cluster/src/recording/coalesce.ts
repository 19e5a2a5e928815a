/** Busy nodes write thousands of times a second. Marks that nobody could tell apart are told as one. */
import type { Choosing, Fsync } from './time-slice.ts'

/** Shares of the time that is shown. */
const finest = { fsync: 1 / 500, choice: 1 / 250 }

/** `fsyncs`: in the order of time. Those of a group that follow each other closely become one. */
export function joined(fsyncs: readonly Fsync[], shownMs: number): readonly Fsync[] {
  const last = new Map<string, number>()
  const found: Fsync[] = []
  for (const fsync of fsyncs) {
    const lane = `${fsync.node} ${fsync.group}`
    const place = last.get(lane)
    const before = place === undefined ? undefined : found[place]
    if (place === undefined || before === undefined || fsync.fromMs - before.toMs > shownMs * finest.fsync) {
      last.set(lane, found.length)
      found.push(fsync)
      continue
    }
    const toMs = Math.max(before.toMs, fsync.toMs)
    found[place] = { ...before, toMs, count: before.count + fsync.count }
  }
  return found
}

/** `choices`: in the order of time. Of those of a group that lie on each other, the first is left. */
export function apart(choices: readonly Choosing[], shownMs: number): readonly Choosing[] {
  const last = new Map<string, number>()
  return choices.filter(({ node, group, atMs }) => {
    const lane = `${node} ${group}`
    if (atMs - (last.get(lane) ?? Number.NEGATIVE_INFINITY) <= shownMs * finest.choice) return false
    last.set(lane, atMs)
    return true
  })
}

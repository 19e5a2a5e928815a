/**
 * [QU3, RT1] The times of the events that a rate limit still counts, by the clock of a group. An event is recorded with the latest
 * time that it can have, and expires by the earliest, so an uncertain clock only delays the next one. Pure.
 */
import type { ClusterTime } from '../../../data/model/environment.ts'

export type RateLog = readonly (readonly [atMs: number, count: number])[]

/** Events that are closer than a period divided by this share an entry, which has the later time. */
const logEntries = 64

/** The log without expired entries, and with `added` events at the present. */
export function advance(log: RateLog, added: number, perMs: number, now: ClusterTime): RateLog {
  const nowMs = Math.ceil(now.latestMs)
  // The group's clock goes back after a restore.
  const entries = log
    .map(([atMs, count]): [number, number] => [atMs > nowMs + perMs ? nowMs : atMs, count])
    .filter(([atMs]) => atMs + perMs > now.earliestMs)
  if (added <= 0) return entries
  const bucketOf = (atMs: number): number => Math.floor((atMs * logEntries) / perMs)
  const last = entries.at(-1)
  if (last === undefined || bucketOf(last[0]) < bucketOf(nowMs)) return [...entries, [nowMs, added]]
  return entries.with(-1, [Math.max(last[0], nowMs), last[1] + added])
}

/** A bucket prefix of 0.4.0 has no head. These functions infer from its backups what a head would record (HD18). */
import {
  byHistory,
  type Entry,
  formatRanges,
  rangesOf,
  supersededIn,
  timelineIdOf,
} from '../../backup/catalog.ts'
import type { Standing } from '../../backup/head/decision.ts'
import { exitCode, Failure } from '../../process/failure.ts'
import { predatesHeads } from './old-headers.ts'

/** Each head record repeats them. The folder of an older timeline continues as a side timeline. */
const maxTimelines = 16

/** `timeline` is undefined for a cluster that is about to start empty. */
export function standingWithoutHead(
  all: readonly Entry[],
  cluster: string,
  timeline: string | undefined,
): Standing {
  const entries = all.filter(({ begin }) => begin?.cluster === cluster && begin.sequence !== undefined)
  if (supersededIn(entries).has(timeline)) return 'stale'
  const own = entries.filter(entry => [timeline, undefined].includes(timelineIdOf(entry)))
  // A timeline whose writer knew heads would have claimed if it had ever been current.
  const couldNotClaim = own.some(({ begin }) => begin && predatesHeads(begin))
  return couldNotClaim || own.length === entries.length ? 'current' : 'side'
}

/** Undefined unless exactly one timeline is not superseded. */
export function currentTimeline(entries: readonly Entry[]): string | undefined {
  const [only, other] = byHistory(remainingRanges(entries))
  return other === undefined ? only?.at(-1)?.timelineId : undefined
}

/** Oldest first. */
export function formerTimelines(entries: readonly Entry[]): string[] {
  return [...supersededIn(entries), currentTimeline(entries)].flatMap(id => id ?? []).slice(-maxTimelines)
}

export function requireOneTimeline(entries: readonly Entry[], url: string, promoteCommand: string): void {
  const ranges = remainingRanges(entries)
  if (byHistory(ranges).length <= 1) return
  throw new Failure(
    `${url} has backups of several timelines or clusters, and does not record which is current; nothing was changed. ` +
      `Select one: ${promoteCommand}\n${formatRanges(ranges)}`,
    exitCode.usage,
  )
}

function remainingRanges(entries: readonly Entry[]): ReturnType<typeof rangesOf> {
  const superseded = supersededIn(entries)
  return rangesOf(entries.filter(entry => !superseded.has(timelineIdOf(entry))))
}

/** Infers from the times of backups which timelines have been replaced, where no head records it. */
import type { Timeline } from './format.ts'
import { nextSecond } from './time-format.ts'

export interface TimelineBackup {
  /** Of its timeline or original cluster, if known. */
  readonly id: string | undefined
  readonly timeline: Timeline | undefined
  /** Its last restore point. */
  readonly toMs: number
}

/**
 * [HD18] The timelines that had ended when a restore of the same original cluster started. One that continued may be
 * production, and the restore a drill. The times of restore points are rounded up to a second.
 */
export function supersededTimelines(backups: readonly TimelineBackup[]): ReadonlySet<string | undefined> {
  const timelines = new Map(
    backups.flatMap(({ timeline }) => (timeline ? [[timeline.id, timeline] as const] : [])),
  )
  const rootOf = (id: string): string => {
    let root = id
    for (let depth = 0; depth < timelines.size; depth++) {
      const timeline = timelines.get(root)
      root = timeline?.origin ?? timeline?.parent ?? root
    }
    return root
  }
  const endsMs = new Map<string, number>()
  for (const { id, toMs } of backups)
    if (id !== undefined) endsMs.set(id, Math.max(toMs, endsMs.get(id) ?? 0))
  const superseded = new Set<string>()
  for (const [id, endMs] of endsMs) {
    const replaces = ({ id: other, parent, forkedAtMs = 0, startedMs = 0 }: Timeline): boolean =>
      (parent === id && endMs <= forkedAtMs) ||
      (other !== id && endMs <= nextSecond(startedMs) && rootOf(other) === rootOf(id))
    if ([...timelines.values()].some(replaces)) superseded.add(id)
  }
  // Only wrong clocks let timelines replace each other.
  return superseded.size < endsMs.size ? superseded : new Set()
}

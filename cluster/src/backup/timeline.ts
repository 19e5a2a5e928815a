/** The history that a restore starts, and the range of its versions (SPEC.md, BU30 and BU34). */
import { createHash, randomUUID } from 'node:crypto'
import type { NodeId } from '@synod/runtime/protocol'
import type { RestoredTimeline, Takeover } from '../config/history.ts'
import type { Begin, Timeline } from './format.ts'
import type { GroupStates } from './group-states.ts'

export function newTimeline(
  begin: Begin,
  nowMs: number,
  takeover?: Takeover,
  pausesRuns = false,
): RestoredTimeline {
  const id = randomUUID()
  const runPause = pausesRuns ? id : begin.timeline?.runPause
  const rewoundAtMs = takeover?.hasWholeParent ? begin.timeline?.rewoundAtMs : nowMs
  const stamp = new Date(nowMs).toISOString().replace(/[-:]|\.\d+/g, '')
  const parent = begin.timeline?.id ?? begin.clusterId ?? begin.map.id
  const origin = begin.timeline?.origin ?? begin.timeline?.parent
  const { id: first = parent, generation = 0 } = begin.timeline?.lineage ?? {}
  return {
    id,
    name: `restore-${stamp}-${id.slice(0, 4)}`,
    ...(parent !== undefined && { parent }),
    ...(origin !== undefined && { origin }),
    forkedAtMs: begin.madeMs,
    restorePoint: begin.id,
    startedMs: nowMs,
    ...(takeover && { takeover }),
    ...(runPause !== undefined && { runPause }),
    ...(rewoundAtMs !== undefined && { rewoundAtMs }),
    ...(takeover?.isSeamless &&
      first !== undefined && { lineage: { id: first, generation: generation + 1 } }),
  }
}

export function highestVersion({ groups, keys }: GroupStates): number {
  let highest = 0
  for (const { position } of groups.values()) highest = Math.max(highest, position.index)
  for (const entries of keys.values()) for (const { version } of entries) highest = Math.max(highest, version)
  return highest
}

/** More commands than a group sustains, but few enough that the sum of 20 groups' positions is a safe integer. */
const versionsPerMs = 200

/**
 * [BU34] All new versions of the timeline are above this one. The backup cannot tell how far other timelines have counted,
 * but they count more slowly than the clock.
 */
export function versionFloor(highest: number, { id, startedMs }: RestoredTimeline): number {
  const clock = startedMs * versionsPerMs
  if (clock > highest) return clock
  // This clock is behind that of an earlier restore. A random gap separates the timeline from its siblings.
  return highest + 2 ** 36 + createHash('sha256').update(id).digest().readUIntBE(0, 5)
}

/**
 * Every restored store has a sighting of this incarnation of each other member, at turn 0. So a member that starts without
 * the backup counts as one that has lost its disk, and cannot form an empty majority with others like it.
 */
export function firstIncarnation({ id }: Timeline, node: NodeId): string {
  return `1-${createHash('sha256').update(`${id} ${node}`).digest('hex').slice(0, 12)}`
}

/** The progress of the current shard move, according to the map. */
import { type Move, partsOf, type ShardMap } from '@synod/actors'

export interface MoveProgress extends Move {
  /** The share of its range that has arrived, from 0 to 1. */
  readonly done: number
  /** How many moves follow. */
  readonly more: number
  /** The target group has not started yet. */
  readonly waits?: true
}

/** Undefined if no shard moves. */
export function moveProgress(map: ShardMap): MoveProgress | undefined {
  const [move, ...others] = map.moves ?? []
  if (move === undefined) return undefined
  const parts = partsOf(map, move.shard)
  const width = (some: typeof parts) => some.reduce((sum, { from, to }) => sum + to - from, 0)
  const done = width(parts.filter(({ group, source }) => group === move.group && !source)) / width(parts)
  return { ...move, done, more: others.length, ...(map.phases?.[move.group] === 'begins' && { waits: true }) }
}

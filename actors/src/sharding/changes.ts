/** What an order makes of the map (SPEC.md, SH9). */
import { withEnding } from './dynamic-groups.ts'
import type { Change } from './messages.ts'
import { withPiece } from './moves.ts'
import type { ShardMap } from './shard-map.ts'

/** The same map if it has another epoch than the order, or if the order cannot be carried out. */
export function withChange(map: ShardMap, change: Omit<Change, 'type'>): ShardMap {
  const { epoch, groups = {}, nodes, witnesses, keyspaces, moves, piece, ends } = change
  if (map.epoch !== epoch) return map
  if (piece !== undefined) return withPiece(map, piece)
  if (ends !== undefined) return withEnding(map, ends)
  // [SH15] Only the directory can tell the first members of a group that it begins.
  if (Object.keys(groups).some(group => map.phases?.[group] === 'begins')) return map
  const begun = Object.keys(groups).flatMap(group =>
    group in map.groups ? [] : [[group, 'begins'] as const],
  )
  const { balance: before, ...rest } = map
  const { balance = before } = change
  return {
    ...rest,
    epoch: epoch + 1,
    keyspaces: merged(map.keyspaces, keyspaces),
    groups: { ...map.groups, ...groups },
    ...(begun.length > 0 && { phases: { ...map.phases, ...Object.fromEntries(begun) } }),
    ...((map.nodes ?? nodes) && { nodes: merged(map.nodes, nodes) }),
    ...(witnesses && { witnesses }),
    ...(moves && { moves }),
    ...(balance && { balance }),
  }
}

/** Null takes an entry away. */
function merged<Value>(
  entries: Readonly<Record<string, Value>> | undefined,
  changes: Readonly<Record<string, Value | null>> | undefined,
): Record<string, Value> {
  const all = Object.entries({ ...entries, ...changes })
  return Object.fromEntries(all.filter((entry): entry is [string, Value] => entry[1] !== null))
}

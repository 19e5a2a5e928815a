/** Brings the rows of a backup into the groups of a new cluster, whatever groups and shards the old one had (SPEC.md, BU5). */
import {
  addTallies,
  anchorsOf,
  dataGroups,
  type GroupCopy,
  regroupInSteps,
  type ShardMap,
  talliesIn,
  type Walk,
} from '@synod/actors'
import { type GroupStates, openCopy } from './group-states.ts'
import { type RebaseValue, withRebasedClocks } from './rebase-clocks.ts'
import type { Scratch } from './scratch.ts'

/** Returns the data groups of the map. The copies serve no other map afterwards. */
export function* regrouped(
  { begin, groups, places, indexesOf }: GroupStates,
  map: ShardMap,
  carried?: RebaseValue,
  scratch?: Scratch,
): Walk<readonly GroupCopy[]> {
  // Timers are due by the clock of their group.
  const timeMs = Math.max(0, ...Array.from(groups.values(), ({ position }) => position.timeMs))
  const empty = { slot: 0, index: 0, timeMs, digest: 0 }
  const all = new Map(groups)
  const staying = dataGroups(map).map(config => {
    const copy =
      groups.get(config.group) ?? openCopy(map, config.group, empty, scratch?.create(config.group), indexesOf)
    all.set(copy.group, copy)
    return copy
  })
  // [KS4, BU35] Idempotency records move with any range. If another keyspace holds them from now on, they follow its shards.
  const anchors = anchorsOf(map)
  const answers =
    anchors === anchorsOf(begin.map) && begin.map.keyspaces[anchors]?.home === undefined
      ? []
      : places.map(place => ({ ...place, keyspace: anchors }))
  const takers =
    carried && new Map(Array.from(all, ([group, copy]) => [group, withRebasedClocks(copy, carried)]))
  yield* regroupInSteps(takers ?? all, [...places, ...answers], map)
  const [heir] = staying
  for (const copy of all.values())
    if (heir && !staying.includes(copy)) addTallies(heir, talliesIn(copy.store))
  return staying
}

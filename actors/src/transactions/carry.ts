/** Moves shards between copies of groups, by the commands that move them between groups. */
import { nodeId } from '@synod/runtime/protocol'
import { frontDoor } from '../replicated/group.ts'
import type { ReadonlyStore, Store } from '../replicated/state-machine.ts'
import { sumOfTallies } from '../sharding/later-groups.ts'
import { allShards, type NamedShard } from '../sharding/moves.ts'
import type { Assignment, ShardMap, Tallies } from '../sharding/shard-map.ts'
import type { AdoptRows, AssignShards, ReleaseRows } from './commands.ts'
import { type RowPlace, rowsAfter } from './moved-rows.ts'
import { assignmentOf, rowKey, table, talliesIn } from './rows.ts'

export interface ShardCopy {
  readonly group: string
  readonly store: ReadonlyStore
  readonly position: { readonly index: number; readonly timeMs: number }
  apply(command: unknown): void
  /** Changes rows without a command. */
  edit(change: (store: Store) => void): void
}

/**
 * Ranges of keys, each with a group that may have rows of it. A range may be there twice, because the groups of a cut
 * need not have the same epoch. Each key is in one group only.
 */
export type ShardPlaces = readonly NamedShard[]

/**
 * Ends the move in which a consistent cut found the groups, and forgets what the directory had assigned: a new cluster has
 * a map of its own, whose epochs begin at 1. `map`: for groups that have heard nothing yet.
 */
export function endMove(copies: ReadonlyMap<string, ShardCopy>, map: ShardMap): ShardPlaces {
  const all = [...copies.values()].map(copy => [copy, assignmentOf(copy.store)] as const)
  const places = all.flatMap(([{ group }, assignment]) => {
    const { shards = allShards(map).filter(shard => shard.group === group), moving } = assignment ?? {}
    return moving === undefined ? shards : [...shards, { ...moving, group }]
  })
  for (const [copy, { moving } = {}] of all) {
    const to = moving && copies.get(moving.group)
    if (to === undefined || moving?.source.group !== copy.group) continue
    carry(copy, to, moving)
    places.push(moving)
  }
  for (const [copy] of all) forgetMap(copy)
  return places
}

/** Brings each key into the group that has it in this map. `copies`: all groups of both. */
export function regroup(copies: ReadonlyMap<string, ShardCopy>, places: ShardPlaces, map: ShardMap): void {
  const shards = wholeRanges(allShards(map))
  for (const place of wholeRanges(places)) {
    for (const shard of shards) {
      const [from, to] = [Math.max(place.from, shard.from), Math.min(place.to, shard.to)]
      const [giver, taker] = [copies.get(place.group), copies.get(shard.group)]
      if (shard.keyspace !== place.keyspace || from >= to) continue
      if (giver === undefined || taker === undefined || giver === taker) continue
      carry(giver, taker, { ...shard, from, to })
      for (const copy of [giver, taker]) forgetMap(copy)
    }
  }
}

/** Neighbours in one group go together, because each move looks through all rows of the keyspace. */
function wholeRanges(shards: ShardPlaces): ShardPlaces {
  const ranges: NamedShard[] = []
  for (const shard of shards) {
    const last = ranges.at(-1)
    if (last?.keyspace === shard.keyspace && last.group === shard.group && last.to === shard.from)
      ranges[ranges.length - 1] = { ...last, to: shard.to }
    else ranges.push(shard)
  }
  return ranges
}

/** [TX38] For those of a group that ends. */
export function addTallies(copy: ShardCopy, tallies: Tallies): void {
  const sum = Object.entries(sumOfTallies(talliesIn(copy.store), tallies))
  copy.edit(store => {
    for (const [name, tally] of sum) table.tallies(store).put(name, tally)
  })
}

function forgetMap(copy: ShardCopy): void {
  copy.edit(store => {
    store.delete(rowKey.assignment)
    store.delete(rowKey.arrival)
  })
}

function carry(from: ShardCopy, to: ShardCopy, shard: NamedShard): void {
  const epochs = [from, to].map(({ store }) => assignmentOf(store)?.epoch ?? 0)
  const since = 1 + Math.max(...epochs)
  const moving = { ...shard, group: to.group, source: { group: from.group, since } }
  const assignment: Assignment = { epoch: since, shards: [], groups: {}, moving }
  for (const copy of [from, to]) copy.apply({ type: 'assign', assignment } satisfies AssignShards)
  const door = frontDoor(nodeId('backup'), to.group)
  let after: RowPlace | null = null
  let last: RowPlace | null = null
  do {
    from.apply({ type: 'release', since, after, last, to: door } satisfies ReleaseRows)
    const { index: position, timeMs } = from.position
    const portion = rowsAfter(from.store, moving, last)
    to.apply({ type: 'adopt', since, ...portion, position, timeMs } satisfies AdoptRows)
    after = last
    last = portion.last
  } while (last !== null)
}

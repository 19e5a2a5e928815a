/** Random orders for the directory, about shards and groups. */
import {
  allShards,
  type Change,
  dataGroups,
  dynamicGroup,
  mergeAt,
  type ShardMap,
  splitAt,
  unusedGroups,
} from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import type { Random, Simulation } from '@synod/runtime/simulation'
import { votes } from './group-status.ts'

export type Order = Omit<Change, 'type' | 'epoch'>

const maxLaterGroups = 3

/** A shard moves, whole or in part; or is split, or merged; or a group begins or ends. */
export function someReshaping(sim: Simulation, map: ShardMap, random: Random): Order | undefined {
  const all = dataGroups(map)
  const later = all.filter(({ since }) => since !== undefined)
  const shards = allShards(map)
  const guests = shards.filter(shard => later.some(({ group }) => group === shard.group))
  const {
    shard,
    keyspace: name,
    from,
    to,
  } = random.pick(guests.length > 0 && random.chance(0.5) ? guests : shards)
  const keyspace = map.keyspaces[name]
  const at = random.integer(from, to - 1)
  const needless = unusedGroups(map)
  if (keyspace === undefined) return undefined
  // [TX41] The source of a queued move uses a placement index.
  const [queued] = map.moves ?? []
  if (queued && random.chance(0.5)) return { piece: { ...queued, upTo: random.integer(0, 2 ** 32 - 1) } }
  if (needless.length > 0 && random.chance(0.3)) return { ends: random.pick(needless) }
  if (later.length < maxLaterGroups && random.chance(0.2)) return oneMoreGroup(sim, map, random)
  if (random.chance(0.15))
    return {
      keyspaces: { [name]: random.chance(0.5) ? splitAt(name, keyspace, at) : mergeAt(keyspace, from) },
    }
  const { group } = random.pick(later.length > 0 && random.chance(0.4) ? later : all)
  if (random.chance(0.3)) return { moves: [{ shard, group }] }
  return { piece: { shard, group, ...(random.chance(0.3) && { upTo: at }) } }
}

/** On nodes that have their memory, as a node that answers tells of itself. */
function oneMoreGroup(sim: Simulation, map: ShardMap, random: Random): Order | undefined {
  const model = random.pick(dataGroups(map))
  const remembers = (node: NodeId) =>
    sim.status(node) === 'running' &&
    Object.values(map.groups).every(
      ({ group, members }) => !members.includes(node) || votes(sim, node, group),
    )
  const born = random.shuffle(sim.nodes.filter(remembers)).flatMap((node): [NodeId, string][] => {
    const { incarnation } = sim.storage(node).identity() ?? {}
    return incarnation === undefined ? [] : [[node, incarnation]]
  })
  const chosen = born.slice(0, model.members.length)
  const [first, ...others] = chosen.map(([node]) => node)
  if (first === undefined || chosen.length < model.members.length) return undefined
  const group = dynamicGroup(map, model, [first, ...others], Object.fromEntries(chosen))
  return { groups: { [group.group]: group } }
}

/** The goal that an order reaches. */
export function goalOf({ piece, moves, ends, keyspaces, groups = {} }: Order, map: ShardMap): string {
  if (piece !== undefined) return piece.upTo === undefined ? 'shard moves' : 'a piece moves'
  if (moves !== undefined) return 'move queued'
  if (ends !== undefined) return 'group ends'
  if (keyspaces !== undefined) return 'other bounds'
  return Object.keys(groups).every(group => group in map.groups) ? 'members changed' : 'group begins'
}

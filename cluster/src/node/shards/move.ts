/** `POST /admin/move`: a shard is to go to another group, while all serve (SPEC.md, MV1). Any node can be asked. */
import {
  type Change,
  dataGroups,
  familyOf,
  type GroupConfig,
  type Move,
  type ShardMap,
  takesShards,
} from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import type { Context } from 'hono'
import { z } from 'zod'
import { jsonBody } from '../gateway/body.ts'
import { parse } from '../gateway/parse.ts'
import { HttpProblem, notFound, refused } from '../gateway/problem.ts'
import { changeMap, currentMap } from '../members/directory.ts'
import { checkMove } from './move-check.ts'
import { newGroup, partsNamed, refuseFixed, type ShardsPorts, stayingNodes } from './ports.ts'
import { type Sizes, sizesIn } from './survey.ts'

const schema = z.strictObject({ shard: z.string(), group: z.string() })
export type MoveOrder = z.output<typeof schema>
export interface MoveBegun extends MoveOrder {
  /** Of the values that have to move. */
  readonly bytes: number
  /** How many moves come first. */
  readonly after: number
}

/** In place of the name of a group: one begins for the shard. */
const aNewGroup = 'new'
/** Each group is in every assignment, and its members send heartbeats. */
export const maxGroups = 128

/** Answers when the move is in the map, which also shows when it is over. */
export async function moveShard(c: Context, ports: ShardsPorts): Promise<Response> {
  const order = parse(schema, await jsonBody(c))
  await refuseFixed(ports)
  const { map: before } = await currentMap(ports.node, ports.map())
  const parts = partsNamed(before, order.shard).filter(({ group }) => group !== order.group)
  const sources = dataGroups(before).filter(({ group }) => parts.some(part => part.group === group))
  const sizes = await sizesIn(ports.node, sources, c.req.raw.signal)
  let { group } = order
  const { moves = [] } = await changeMap(ports.node, before, map => {
    const isTaken = (move: Move) => move.shard === order.shard && move.group === group
    if (map.moves?.some(isTaken) || partsNamed(map, order.shard).every(isTaken)) return undefined
    const target = targetOf(map, order, ports)
    group = target.group
    return changeFor(map, order.shard, target, sizes, ports)
  })
  const after = Math.max(
    0,
    moves.findIndex(({ shard }) => shard === order.shard),
  )
  return c.json({
    ...order,
    group,
    bytes: Math.round(sizes.bytes.sum(...parts)),
    after,
  } satisfies MoveBegun)
}

function targetOf(map: ShardMap, { shard, group }: MoveOrder, ports: ShardsPorts): GroupConfig {
  if (group === aNewGroup) {
    if (Object.keys(map.groups).length >= maxGroups)
      throw refused(`a cluster can have at most ${maxGroups} groups`)
    const [{ group: like }] = partsNamed(map, shard)
    return newGroup(map, like, freest(map, like, ports), ports)
  }
  if (takesShards(map, group)) return map.groups[group] as GroupConfig
  const known = Object.keys(map.groups).filter(one => takesShards(map, one))
  const detail = `there is no group ${group} for data; known groups: ${known.sort().join(', ')}, or specify ${aNewGroup}`
  throw notFound(detail)
}

/** As many nodes as this group has: those with the fewest groups of its name, and then of all. */
function freest(map: ShardMap, like: string, ports: ShardsPorts): readonly NodeId[] {
  const all = dataGroups(map)
  const kin = all.filter(({ group }) => familyOf(group) === familyOf(like))
  const count = (groups: typeof all, node: NodeId) =>
    groups.filter(({ members }) => members.includes(node)).length
  const isAway = (node: NodeId) => (ports.clusterVersion.incarnations().has(node) ? 0 : 1)
  return stayingNodes(map, ports)
    .toSorted(
      (a, b) => isAway(a) - isAway(b) || count(kin, a) - count(kin, b) || count(all, a) - count(all, b),
    )
    .slice(0, map.groups[like]?.members.length)
}

/** An earlier order for the shard gives its place to this one. */
function changeFor(
  map: ShardMap,
  shard: string,
  target: GroupConfig,
  sizes: Sizes,
  { room }: ShardsPorts,
): Omit<Change, 'type' | 'epoch'> {
  const { group, members } = target
  const parts = partsNamed(map, shard).filter(part => part.group !== group)
  const obstacle = checkMove(members, parts, { ...sizes, map }, room)
  if (obstacle?.lacksCapacity) throw new HttpProblem(obstacle.why, 507, 'insufficient-storage')
  if (obstacle !== undefined) throw refused(obstacle.why)
  const moves = new Map((map.moves ?? []).map(move => [move.shard, move])).set(shard, { shard, group })
  return { moves: [...moves.values()], ...(!(group in map.groups) && { groups: { [group]: target } }) }
}

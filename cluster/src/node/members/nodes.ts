/** `POST /admin/nodes`: a node joins the cluster, or is to leave it. Any node can be asked. */
import { isDeepStrictEqual } from 'node:util'
import { hasLeft, type MapNode, type ShardMap } from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import type { Context } from 'hono'
import { z } from 'zod'
import type { Member } from '../../config/config.ts'
import { jsonBody } from '../gateway/body.ts'
import { parse } from '../gateway/parse.ts'
import { HttpProblem, notFound, refused } from '../gateway/problem.ts'
import { awaitBootstrap } from './await-bootstrap.ts'
import { drainCapacityError } from './capacity-check.ts'
import { changeMap, currentMap, requestDeadline, withDeadline } from './directory.ts'
import { nodesIn } from './map-cache.ts'
import { whyNotLeave } from './next-step.ts'
import type { MembersPorts } from './place.ts'
import { withRole } from './roles.ts'

export const addressSchema = z.strictObject({
  host: z.string(),
  port: z.int(),
  path: z.string().exactOptional(),
  isSecure: z.boolean().exactOptional(),
})
const schema = z.strictObject({
  node: z.string().regex(/^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/),
  /** Where the others reach it. */
  at: addressSchema.exactOptional(),
  leaves: z.boolean().exactOptional(),
  /** The role of a node that joins. Ignored if the map already lists the node. */
  readReplica: z.literal(true).exactOptional(),
  promote: z.literal(true).exactOptional(),
  /** The cluster in the configuration of a node that joins, the id that its data has (LV8), and whether it is a drill (HD35). */
  of: z
    .strictObject({
      cluster: z.string(),
      id: z.string().exactOptional(),
      isDrill: z.literal(true).exactOptional(),
    })
    .exactOptional(),
})
export type NodeOrder = z.output<typeof schema>

/** A cluster of more nodes has not been tried. Those that have left do not count. */
const maxNodes = 16
/** [ME8] The map remembers this many nodes that have left, in case one returns with its data. */
const maxDepartedNodes = 32

export interface NodesPorts extends MembersPorts {
  /** Those that take part. */
  readonly ids: () => readonly NodeId[]
  /** [ME22] A cluster that was created by accident must not admit new nodes. */
  readonly whyNoJoins?: () => string | undefined
  readonly isDrill?: () => boolean
}

type Receiver = NodesPorts & { readonly cluster: string }

export async function changeNode(c: Context, options: Receiver): Promise<Response> {
  const order = parse(schema, await jsonBody(c))
  const refusal = (order.at && options.whyNoJoins?.()) ?? whyStranger(order, options)
  if (refusal !== undefined) throw refused(refusal)
  const replaces = c.req.query('replaced') === 'true'
  return c.json({ node: order.node, ...(await orderNode(order, options, replaces)) })
}

/** [ME9] A node of another cluster would get no link, so the members would wait for it permanently. */
function whyStranger(
  { node, of }: NodeOrder,
  { cluster, clusterVersion, first, isDrill }: Receiver,
): string | undefined {
  if (of === undefined) return undefined
  if (of.cluster !== cluster)
    return `${node} is set up for the cluster ${of.cluster}, and this is ${cluster}: correct the name, or the addresses`
  if (of.isDrill && !isDrill?.())
    return `${node} is a drill, and this cluster is not: give the drill its own members, or remove that option`
  const { identity } = clusterVersion.report()
  if (of.id === undefined || identity === undefined || of.id === identity.id) return undefined
  // [ME21] The stranger may hold the original data, and this request can precede member discovery.
  const caveat = first.length === 1 ? `. If ${first[0]} has lost its disk, keep the folder of ${node}` : ''
  return `${node} has the data of another cluster with this name and secret; correct the addresses, or start it with an empty folder${caveat}`
}

/** Throws `HttpProblem` if it is refused, or has to wait. */
export async function orderNode(
  { node: id, of, readReplica, promote, ...order }: NodeOrder,
  {
    node: unbounded,
    map: cachedMap,
    first,
    clusterVersion,
    isEverywhere,
    isApplication = false,
  }: MembersPorts,
  replaces = false,
): Promise<MapNode | undefined> {
  const deadlineMs = requestDeadline()
  const node = withDeadline(unbounded, deadlineMs)
  if (readReplica && order.at === undefined)
    throw new HttpProblem('only a new node can become a read replica: synod join --read-replica')
  await awaitBootstrap(clusterVersion)
  // This node may have been away, or have an emptied disk.
  const { map: known } = await currentMap(node, cachedMap())
  const ids = nodesIn(known, first)
  if (order.at === undefined && !ids.includes(id as NodeId) && !Object.hasOwn(known.nodes ?? {}, id)) {
    throw notFound(`there is no node ${id}; known nodes: ${ids.toSorted().join(', ')}`)
  }
  const lack =
    order.leaves === true ? await drainCapacityError(id as NodeId, { node, map: known, ids }) : undefined
  if (lack !== undefined) throw new HttpProblem(lack, 507, 'insufficient-storage')
  const { nodes } = await changeMap(
    node,
    known,
    map => {
      const present = map.nodes?.[id as NodeId]
      const refusal = order.at && whyNotIn(id, order.at, present, first, clusterVersion)
      if (refusal !== undefined) throw refused(refusal)
      const role = withRole(map, id as NodeId, { readReplica, promote }, { clusterVersion, isApplication })
      const { isReplaced, ...entry }: MapNode = { ...role, ...order }
      const next: MapNode = (isReplaced || replaces) && entry.leaves ? { ...entry, isReplaced: true } : entry
      if (isDeepStrictEqual({ ...present }, next)) return undefined
      const stays = { groups: map.groups, nodes: { ...map.nodes, [id]: next } }
      const problem =
        order.leaves === true && !next.readReplica
          ? whyNotLeave(ids, stays, isEverywhere)
          : whyNoMore(id, next, ids)
      const both = order.leaves === true && !isEverywhere ? `, or do both with: synod replace ${id}` : ''
      if (problem !== undefined) throw refused(`${problem}${both}`)
      return { nodes: { ...leftLongAgo(map), [id]: next } }
    },
    deadlineMs,
  )
  return nodes?.[id as NodeId]
}

/** [ME13] Stores the verified new address of a member. Returns false if it has to be tried again later. */
export async function recordAddress(
  { id: name, ...at }: Member,
  { node, map, first }: Pick<MembersPorts, 'node' | 'map' | 'first'>,
): Promise<boolean> {
  const id = name as NodeId
  const isFounder = first.includes(id)
  try {
    await changeMap(node, map(), ({ nodes }) => {
      const entry = nodes?.[id]
      if ((entry === undefined && !isFounder) || isDeepStrictEqual(entry?.at, at)) return undefined
      return { nodes: { [id]: { ...entry, at, ...(isFounder && { isFounder }) } } }
    })
    return true
  } catch (error) {
    if (error instanceof HttpProblem && [503, 504].includes(error.status)) return false
    throw error
  }
}

/** What the map forgets, so that it does not grow with each node that ever was. */
function leftLongAgo(map: ShardMap): Readonly<Record<NodeId, null>> {
  const left = Object.entries(map.nodes ?? {}).filter(
    ([id, { at, isFounder }]) => at !== undefined && !isFounder && hasLeft(map, id as NodeId),
  )
  return Object.fromEntries(left.slice(0, -maxDepartedNodes).map(([id]) => [id, null]))
}

function whyNoMore(id: string, { leaves }: MapNode, ids: readonly string[]): string | undefined {
  if (leaves === true || ids.length < maxNodes || ids.includes(id)) return undefined
  return `a cluster can have at most ${maxNodes} nodes: drain one first`
}

function whyNotIn(
  id: string,
  at: NonNullable<NodeOrder['at']>,
  present: MapNode | undefined,
  first: readonly string[],
  clusterVersion: NodesPorts['clusterVersion'],
): string | undefined {
  if (first.includes(id)) return `the cluster was bootstrapped with a node ${id}: choose another name`
  const isMoved = present?.at !== undefined && JSON.stringify(present.at) !== JSON.stringify(at)
  if (isMoved && clusterVersion.incarnations().has(id as NodeId)) {
    return `another ${id} runs at ${present.at?.host}:${present.at?.port}: choose another name, or stop that one`
  }
  return undefined
}

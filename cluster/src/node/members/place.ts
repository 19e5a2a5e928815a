/** `POST /admin/place`: a group goes on under other members, while it serves. Any node can be asked. */
import { setTimeout as pause } from 'node:timers/promises'
import {
  type GroupConfig,
  type GroupStatus,
  replicaAddress,
  type ShardMap,
  successionOf,
  successorOf,
} from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import type { Context } from 'hono'
import { z } from 'zod'
import { listed } from '../../text/format.ts'
import type { ClusterVersion } from '../cluster-version/cluster-version.ts'
import { jsonBody } from '../gateway/body.ts'
import { parse } from '../gateway/parse.ts'
import { HttpProblem, refused } from '../gateway/problem.ts'
import { awaitBootstrap, type VersionView } from './await-bootstrap.ts'
import { type Asking, changeMap, outcomeUnknown, requestDeadline, withDeadline } from './directory.ts'

const schema = z.strictObject({ group: z.string(), members: z.array(z.string()).min(1).max(7) })
export interface PlaceOrder {
  readonly group: string
  readonly members: readonly string[]
}

export interface PlacedGroup extends PlaceOrder {
  readonly leader: string
}

const askMs = 1_000
const lookMs = 25

export interface MembersPorts {
  readonly node: Asking
  /** The latest map that this node knows. */
  readonly map: () => ShardMap
  readonly clusterVersion: VersionView & Pick<ClusterVersion, 'incarnations' | 'storedMapEpochs'>
  /** The nodes with which the cluster began. */
  readonly first: readonly NodeId[]
  /** Whether each node is to have all groups, as the processes of an application do. */
  readonly isEverywhere: boolean
  readonly isApplication?: boolean
}

export async function placeGroup(c: Context, ports: MembersPorts): Promise<Response> {
  return c.json(await place(parse(schema, await jsonBody(c)), ports))
}

/** Resolves when the group is led under its new members. Throws `HttpProblem` with what is wrong, or missing. */
export async function place(order: PlaceOrder, ports: MembersPorts): Promise<PlacedGroup> {
  const deadlineMs = requestDeadline()
  const node = withDeadline(ports.node, deadlineMs)
  await awaitBootstrap(ports.clusterVersion)
  const { groups } = await changeMap(
    node,
    ports.map(),
    map => {
      const next = successor(order, map, ports)
      return next && { groups: { [next.group]: next } }
    },
    deadlineMs,
  )
  const config = groups[order.group] as GroupConfig
  while (performance.now() < deadlineMs) {
    const leader = await leaderOf(node, config)
    if (leader !== undefined) return { group: config.group, members: config.members, leader }
    await pause(lookMs)
  }
  throw outcomeUnknown(`${order.group} has no leader yet`)
}

/** Throws `HttpProblem` if there is no such group. */
export function groupNamed(groups: ShardMap['groups'], group: string): GroupConfig {
  if (Object.hasOwn(groups, group)) return groups[group] as GroupConfig
  throw new HttpProblem(`there is no group ${group}; known groups: ${Object.keys(groups).sort().join(', ')}`)
}

/** Undefined if these are the members already. */
function successor(
  { group, members }: PlaceOrder,
  { groups, phases, nodes }: ShardMap,
  { clusterVersion, isEverywhere }: MembersPorts,
): GroupConfig | undefined {
  const incarnations = clusterVersion.incarnations()
  const config = groupNamed(groups, group)
  if (phases?.[group] === 'begins') throw refused(`${group} has not started yet`)
  const chosen = [...new Set(members)] as NodeId[]
  const learner = chosen.find(node => nodes?.[node]?.readReplica)
  if (learner !== undefined) throw refused(`${learner} is a read replica: first run synod promote ${learner}`)
  if (chosen.length % 2 === 0 && !isEverywhere) {
    throw new HttpProblem(
      `${group}: choose 1, 3, 5 or 7 members; ${chosen.length} tolerate no more failures than one fewer`,
    )
  }
  if (chosen.length === config.members.length && chosen.every(node => config.members.includes(node)))
    return undefined
  // A member that is away may stay. Without its incarnation, it counts as one that may have lost its disk.
  const away = chosen.filter(node => !incarnations.has(node) && !config.members.includes(node))
  if (away.length > 0) {
    throw new HttpProblem(
      `${listed(away)}: unknown or unreachable node; the reachable nodes are ${[...incarnations.keys()].sort().join(', ')}`,
    )
  }
  if (!chosen.some(node => config.members.includes(node))) {
    const present = config.members.toSorted().join(', ')
    throw new HttpProblem(`${group}: keep at least one of its members, which has the data: ${present}`)
  }
  return successorOf(
    config,
    chosen,
    Object.fromEntries([...incarnations].filter(([node]) => chosen.includes(node))),
    groups,
  )
}

async function leaderOf(node: Asking, config: GroupConfig): Promise<NodeId | undefined> {
  for (const member of config.members) {
    const answer = await node.ask(replicaAddress(member, config.group), { type: 'group.status' }, askMs)
    if (answer.outcome !== 'answered') continue
    const { succession = 0, role } = answer.result as GroupStatus
    if (role === 'leader' && succession >= successionOf(config)) return member
  }
  return undefined
}

/** Whether all members of all groups have their state, and nobody needs a former log. */
export async function isQuiet({ node, map }: Pick<MembersPorts, 'node' | 'map'>): Promise<boolean> {
  const changed = Object.values(map().groups).filter(config => successionOf(config) > 0)
  const asked = changed.flatMap(({ group, members }) =>
    members.map(async member => {
      const answer = await node.ask(replicaAddress(member, group), { type: 'group.status' }, askMs)
      // A member that is away may be the one that is to be replaced.
      return answer.outcome !== 'answered' || (answer.result as GroupStatus).changes !== true
    }),
  )
  return (await Promise.all(asked)).every(Boolean)
}

/** `POST /admin/leads`, on any node: transfers a group's leadership to a member, until that member fails (PX29). */
import { setTimeout as pause } from 'node:timers/promises'
import { type GroupQuery, type GroupStatus, replicaAddress, type ShardMap } from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import type { Context } from 'hono'
import { z } from 'zod'
import { jsonBody } from '../gateway/body.ts'
import type { GatewayNode } from '../gateway/node.ts'
import { parse } from '../gateway/parse.ts'
import { HttpProblem, unavailable } from '../gateway/problem.ts'
import { outcomeUnknown, requestDeadline, withDeadline } from '../members/directory.ts'
import { groupNamed } from '../members/place.ts'

const schema = z.strictObject({ group: z.string(), node: z.string() })
export type LeadershipRequest = z.output<typeof schema>
export type LeadershipResult = Pick<GroupStatus, 'group' | 'node' | 'ballot'>

/** An up-to-date member becomes leader within milliseconds. */
const transferTimeoutMs = 3_000
const pollMs = 25
/** [ND14] Slots that an up-to-date member may not have applied yet (PX31, PX32). */
const maxLagSlots = 64

interface Options {
  readonly node: Pick<GatewayNode, 'ask'>
  readonly map: () => ShardMap
  readonly monotonicMs: () => number
}

export async function serveLeadershipTransfer(c: Context, options: Options): Promise<Response> {
  return c.json(await transferLeadership(parse(schema, await jsonBody(c)), options))
}

/** Resolves when the node is the leader. Otherwise throws `HttpProblem` with the cause. */
export async function transferLeadership(
  request: LeadershipRequest,
  { node, map, monotonicMs }: Options,
): Promise<LeadershipResult> {
  const { group } = request
  const to = memberIn(request, map())
  const bounded = withDeadline(node, requestDeadline())
  const ask = async (member: NodeId, query: GroupQuery) => {
    const response = await bounded.ask(replicaAddress(member, group), query, transferTimeoutMs)
    return response.outcome === 'answered' ? (response.result as GroupStatus) : undefined
  }
  const statusOf = (member: NodeId) => ask(member, { type: 'group.status' })
  const until = async (condition: (status: GroupStatus) => boolean | Promise<boolean>) => {
    const deadline = monotonicMs() + transferTimeoutMs
    for (; monotonicMs() < deadline; await pause(pollMs)) {
      const status = await statusOf(to)
      if (status !== undefined && (await condition(status))) return status
    }
    return undefined
  }
  const leader = (await statusOf(to))?.leader
  if (leader === undefined) throw unavailable(`${to} is unreachable`)
  if (leader === null) throw unavailable(`${group} currently has no leader`)
  const caughtUp = await until(async ({ applied }) => {
    const ahead = await statusOf(leader)
    return ahead !== undefined && ahead.chosen - applied <= maxLagSlots
  })
  if (caughtUp === undefined)
    throw unavailable(
      `${to} cannot take over ${group}: it is partitioned, or its log is lagging; see: synod status`,
    )
  await ask(leader, { type: 'group.handOver', to })
  const leading = await until(({ role }) => role === 'leader')
  if (leading === undefined)
    throw outcomeUnknown(
      `${leader} was asked to transfer leadership of ${group}, but ${to} is not the leader yet`,
    )
  return { group, node: to, ballot: leading.ballot }
}

function memberIn({ group, node }: LeadershipRequest, { groups }: ShardMap): NodeId {
  const { members } = groupNamed(groups, group)
  const member = members.find(one => one === node)
  if (member !== undefined) return member
  throw new HttpProblem(
    `${node} is not a member of ${group}; its members are ${members.toSorted().join(', ')}`,
  )
}

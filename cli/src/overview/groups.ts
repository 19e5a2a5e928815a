/** Who leads each group, and which members lack something. */

import type {
  GroupStatusReport,
  MemberStatusReport,
  NodeStatusReport,
} from '@synod/cluster/node/status/node-status.ts'
import type { ClusterAnswers } from './assemble.ts'
import { perSecond, slotsOf } from './figures.ts'
import type { GroupView, NodeView } from './overview.ts'

type Nodes = Readonly<Record<string, Pick<NodeView, 'state'>>>

interface Member extends MemberStatusReport {
  readonly node: string
  readonly slotsPerSecond: number
}

export function groupsOf(
  poll: ClusterAnswers,
  nodes: Nodes,
  answers: readonly NodeStatusReport[],
): Record<string, GroupView> {
  const known = answers[0]?.groups
  if (known === undefined) return unheard(poll)
  return Object.fromEntries(
    known.map((group, place) => [group.group, groupOf(poll, nodes, membersOf(group, answers), group, place)]),
  )
}

function membersOf({ group }: GroupStatusReport, answers: readonly NodeStatusReport[]): Member[] {
  return answers.flatMap(node => {
    const member = node.groups.find(one => one.group === group)?.member
    const slotsPerSecond = perSecond(node, slotsOf(node, group))
    return member === undefined ? [] : [{ ...member, node: node.node, slotsPerSecond }]
  })
}

/** Nobody answers: nobody leads, as far as anybody knows. */
function unheard({ atMs, before }: ClusterAnswers): Record<string, GroupView> {
  const groups = Object.entries(before?.groups ?? {}).map(([name, group]): [string, GroupView] => {
    const { leader, leaderlessSinceMs = atMs, ...rest } = group
    return [name, { ...rest, leaderlessSinceMs, slotsPerSecond: 0 }]
  })
  return Object.fromEntries(groups)
}

function groupOf(
  poll: ClusterAnswers,
  nodes: Nodes,
  heard: readonly Member[],
  { group, members }: GroupStatusReport,
  place: number,
): GroupView {
  const chosen = Math.max(0, ...heard.map(member => member.chosen))
  const behind = heard
    .filter(({ applied }) => applied < chosen)
    .map(({ node, applied }) => [node, chosen - applied])
  const leader = leaderAmong(heard) ?? followed(nodes, heard)
  const { inDoubt = 0, oldestDoubtMs = 0 }: Partial<Member> = leader ?? {}
  const leaderlessSinceMs = leader === undefined ? leaderlessSince(poll, group, heard) : undefined
  return {
    place,
    members,
    ...(leader && { leader: leader.node }),
    ...(leader?.ballot && { ballot: leader.ballot }),
    ...(leaderlessSinceMs === undefined ? {} : { leaderlessSinceMs }),
    chosen,
    behind: Object.fromEntries(behind),
    ...(heard.some(({ changes }) => changes) && { changes: true as const }),
    slotsPerSecond: Math.max(0, ...heard.map(member => member.slotsPerSecond)),
    inDoubt,
    ...(oldestDoubtMs > 0 ? { oldestDoubtMs } : {}),
  }
}

/** Only a node that says so itself. An old leader that is cut off says so for a while, and has the lower ballot. */
function leaderAmong(members: readonly Member[]): Member | undefined {
  const number = ({ ballot }: Member) => Number.parseInt(ballot, 10) || 0
  return members
    .filter(({ role }) => role === 'leader')
    .sort((one, other) => number(other) - number(one) || (other.node > one.node ? 1 : -1))[0]
}

/** A leader that its followers hear, while it is too busy to answer us. */
function followed(nodes: Nodes, members: readonly Member[]): Pick<Member, 'node' | 'ballot'> | undefined {
  const follower = members.find(({ leader, leaderlessForMs }) => {
    return leader !== null && leaderlessForMs === undefined && nodes[leader]?.state === 'silent'
  })
  return follower?.leader ? { node: follower.leader, ballot: follower.ballot } : undefined
}

/** A member may still name a leader that has stepped down, or that is only a candidate. */
function leaderlessSince(
  { atMs, before }: ClusterAnswers,
  group: string,
  heard: readonly Member[],
): number | undefined {
  // In a historical view, the leader may not be recorded.
  if (heard.some(member => member.leader === null && member.leaderlessForMs === undefined)) return undefined
  const times = heard.map(({ leaderlessForMs = 0 }) => leaderlessForMs)
  const reportedMs = times.length === 0 ? atMs : atMs - Math.min(...times)
  return before?.groups[group]?.leaderlessSinceMs ?? reportedMs
}

/** Answers of the nodes n1, n2 and n3, which all take part in one group. */

import type { MemberStatusReport, NodeStatusReport } from '@synod/cluster/node/status/node-status.ts'
import type { ClusterAnswers, PolledNode } from './assemble.ts'

const ids = ['n1', 'n2', 'n3']
const urlOf = (id: string) => `http://${id}`

interface Changes {
  readonly member?: Partial<MemberStatusReport>
  readonly now?: Partial<NodeStatusReport>
}

/** n1 leads. */
export function nodeNow(node: string, { member = {}, now = {} }: Changes = {}): NodeStatusReport {
  const isLeader = node === 'n1'
  const own: MemberStatusReport = {
    role: isLeader ? 'leader' : 'follower',
    leader: 'n1',
    ballot: '1.n1.1-a',
    chosen: 7,
    applied: 7,
    commands: 7,
    keys: 3,
    digests: { 7: 77, 6: 66, 4: 44 },
    inDoubt: 0,
    oldestDoubtMs: 0,
    ...member,
  } as MemberStatusReport
  return {
    cluster: 'shop',
    node,
    ready: true,
    faultsAllowed: true,
    faults: [],
    nodes: ids.map(id => ({ id, url: urlOf(id) })),
    groups: [{ group: 'kv.0', members: ids, member: own }],
    links: Object.fromEntries(ids.filter(id => id !== node).map(id => [id, { rttMs: 0.5 }])),
    second: {},
    ...now,
  }
}

/** `nodes`: the answers; undefined for a node that does not answer. */
export function pollOf(
  nodes: Readonly<Record<string, NodeStatusReport | undefined>>,
  more: Partial<ClusterAnswers> = {},
): ClusterAnswers {
  const responses = Object.entries(nodes).map(([id, now]): PolledNode => {
    return now === undefined
      ? { id, url: urlOf(id), problem: 'does not answer' }
      : { id, url: urlOf(id), now }
  })
  return { atMs: 1_000_000, nodes: responses, ...more }
}

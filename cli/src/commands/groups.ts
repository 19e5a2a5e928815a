/** `cluster groups`: the leader of each group, the progress of its members, and the votes for keys without a log. */

import type { GroupRow } from '@synod/cluster/node/admin/admin.ts'
import { isView, termLabel } from '@synod/cluster/recording/event-log/term-label.ts'
import { answered, askAll, type NodeAnswer, problems } from '../admin-client/ask-nodes.ts'
import { overviewOf } from '../admin-client/observer.ts'
import type { Overview } from '../overview/overview.ts'
import { readReplicaLags } from '../overview/read-replicas.ts'
import { table } from '../program/output.ts'
import { queryCommand } from '../program/query-command.ts'
import { replicaSetTable, replicasOn } from '../program/replica-sets.ts'

interface Group {
  readonly group: string
  readonly leader: string | null
  readonly ballot: string
  readonly chosen: number
  readonly commands: number
  readonly keys: number
  readonly members: readonly string[]
}
type Nodes = readonly NodeAnswer<readonly GroupRow[]>[]
interface Seen {
  readonly nodes: Nodes
  readonly overview: Overview
}

export const groups = queryCommand<object, Seen>({
  examples: ['groups', 'groups --json'],
  async fetch(found) {
    const [nodes, overview] = await Promise.all([
      askAll<readonly GroupRow[]>(found, '/groups'),
      overviewOf(found),
    ])
    return { nodes, overview }
  },
  json: ({ nodes, overview }) =>
    nodes.map(node => {
      const replicas = replicasOn(overview, node.id)
      return { ...node, ...(replicas && { replicas }) }
    }),
  show({ nodes, overview }) {
    const learners = Object.keys(readReplicaLags(overview) ?? {})
    const isLearner = (member: string): boolean => learners.some(id => member.startsWith(`${id}(`))
    const learnerColumn = {
      title: 'read replicas (lag)',
      value: (group: Group): string => group.members.filter(isLearner).join(' '),
    }
    const rows = summarize(nodes)
    const hasViews = rows.some(({ ballot }) => isView(ballot))
    const led = table(rows, [
      { title: 'group', value: group => group.group },
      { title: 'leader', value: group => group.leader ?? 'none' },
      {
        title: hasViews ? 'ballot or view' : 'ballot',
        value: ({ ballot }) => (isView(ballot) ? termLabel(ballot) : ballot),
      },
      { title: 'committed slot', right: true, value: group => group.chosen },
      { title: 'commands', right: true, value: group => group.commands },
      { title: 'keys', right: true, value: group => group.keys },
      {
        title: 'members (lag)',
        value: group => group.members.filter(member => !isLearner(member)).join(' '),
      },
      ...(learners.length > 0 ? [learnerColumn] : []),
    ])
    const sets = replicaSetTable(overview)
    return problems(nodes) + led + (sets === '' ? '' : `\n\n${sets}`)
  },
})

/** Uses the data of the member with the longest chosen log. */
export function summarize(seen: Nodes): Group[] {
  const rows = answered(seen).flatMap(({ id, answer }) => answer.map(row => ({ id, row })))
  const byName = Map.groupBy(rows, ({ row }) => row.group)
  const sorted = [...byName].sort(([a], [b]) => a.localeCompare(b, 'en', { numeric: true }))
  return sorted.map(([group, members]) => {
    const known = members.flatMap(({ row }) => ('problem' in row ? [] : [row]))
    const newest = known.toSorted((a, b) => b.chosen - a.chosen)[0]
    const chosen = newest?.chosen ?? 0
    return {
      group,
      // Only a node that says so itself counts as leader, because the others' belief may be outdated.
      leader: known.find(row => row.role === 'leader')?.node ?? null,
      ballot: newest?.ballot ?? '',
      chosen,
      commands: newest?.commands ?? 0,
      keys: newest?.keys ?? 0,
      members: members.map(({ id, row }) =>
        'problem' in row ? `${id}(${row.problem})` : `${id}(${Math.max(0, chosen - row.applied)})`,
      ),
    }
  })
}

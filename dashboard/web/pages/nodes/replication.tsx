/** The replicas of a node, and its links to the other nodes. */
import type { LinkView, NodeView, Overview } from '@synod/cli/overview'
import { Link } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import { GroupDot } from '../../components/groups.tsx'
import { counted, digits, durationText } from '../../components/numbers.ts'
import { Empty, Head } from '../../components/panel.tsx'
import { type Column, Table } from '../../components/table.tsx'
import { isBroken } from '../live/map/link.tsx'
import { type Part, partsOf } from '../live/map/node-box.tsx'
import { unknown } from './format.ts'
import { GroupLink, ShardsOf } from './group-cells.tsx'

export interface NodeProps {
  readonly id: string
  readonly node: NodeView
  readonly overview: Overview
}

export function NodeLink({ node }: { readonly node: string }): ReactNode {
  return (
    <Link
      to="/nodes/{-$node}"
      params={{ node }}
      search
      className="font-semibold underline underline-offset-2"
    >
      {node}
    </Link>
  )
}

export function Replicas({ id, node, overview }: NodeProps): ReactNode {
  const rows = partsOf(overview, id)
  const isReady = node.state === 'ready'
  const lagOf = ({ name }: Part): string => {
    const group = overview.groups[name]
    if (group === undefined) return unknown
    // The overview omits both the replicas without lag and those that do not report.
    const slots = group.behind[id] ?? (isReady && group.chosen !== undefined ? 0 : undefined)
    return slots === undefined ? 'unknown' : counted(slots, 'slot')
  }
  const columns: readonly Column<Part>[] = [
    {
      head: 'Group',
      cell: ({ name, place, role }) => (
        <span className="flex min-w-20 items-center gap-2 wrap-anywhere">
          <GroupDot place={place} role={role} /> <GroupLink group={name} />
        </span>
      ),
    },
    {
      head: 'Role',
      cell: ({ role, words }) => (isReady ? words || (role === 'votes' ? 'voter' : 'follower') : unknown),
    },
    {
      head: 'Stores',
      cell: ({ name }) => <ShardsOf group={name} overview={overview} />,
      className: 'wrap-anywhere',
    },
    { head: 'Lag', cell: lagOf, align: 'right', className: 'whitespace-nowrap' },
  ]
  return (
    <section>
      <Head title="Replicas" />
      {rows.length === 0 ? (
        <Empty title={isReady ? 'This node hosts no replicas.' : 'No replicas of this node are known.'} />
      ) : (
        <Table label="Replicas" columns={columns} sections={[{ rows }]} idOf={({ name }) => name} />
      )}
    </section>
  )
}

export function Links({ id, overview }: NodeProps): ReactNode {
  const rows = Object.values(overview.links).filter(({ between }) => between.includes(id))
  const peerOf = ({ between: [one, other] }: LinkView): string => (one === id ? other : one)
  const isUp = (link: LinkView): boolean => !isBroken(overview, link)
  const columns: readonly Column<LinkView>[] = [
    { head: 'Peer', cell: link => <NodeLink node={peerOf(link)} /> },
    {
      head: 'State',
      cell: link =>
        isUp(link) ? 'connected' : <span className="text-bad">{link.cut ? 'cut' : 'no response'}</span>,
    },
    {
      head: 'Round trip',
      cell: link => (isUp(link) && link.rttMs !== undefined ? durationText(link.rttMs) : unknown),
      align: 'right',
    },
    {
      head: 'Messages/s',
      cell: link => (isUp(link) ? digits(link.messagesPerSecond) : unknown),
      align: 'right',
    },
  ]
  return (
    <section>
      <Head title="Links" />
      {rows.length === 0 ? (
        <Empty title="This node has no peers." />
      ) : (
        <Table label="Links" columns={columns} sections={[{ rows }]} idOf={peerOf} />
      )}
    </section>
  )
}

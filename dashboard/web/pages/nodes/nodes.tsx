/** The list of nodes, or the page of the node that the URL names. */
import { type NodeView, type Overview, readReplicaText } from '@synod/cli/overview'
import { useParams } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import type { NodeProcess } from '../../../server/nodes/nodes.view.ts'
import { LiveOnly } from '../../components/live-only.tsx'
import { Problem } from '../../components/panel.tsx'
import { type Column, Table } from '../../components/table.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'
import { Placement } from '../live/map/placement.tsx'
import { Activities } from './activities.tsx'
import { bytesText, percentText, unknown, uptimeText } from './format.ts'
import { NodePage, NodeState } from './node.tsx'
import { NodeLink } from './replication.tsx'
import { Tabs } from './tabs.tsx'

export function Nodes(): ReactNode {
  const { node: id } = useParams({ strict: false })
  const news = useView('overview', useTimeSelection().query)
  return (
    <div className="px-6 pt-3 pb-6">
      <ViewBoundary news={news} reading="Loading nodes">
        {overview => {
          const node = Object.entries(overview.nodes).find(([member]) => member === id)?.[1]
          if (id !== undefined && node !== undefined)
            return <NodePage key={id} id={id} node={node} overview={overview} />
          return (
            <>
              {id !== undefined && <Problem title={`${id} is not a member of this cluster.`} />}
              <h1 className="text-title">Nodes</h1>
              <Tabs>
                <NodeList overview={overview} />
              </Tabs>
            </>
          )
        }}
      </ViewBoundary>
    </div>
  )
}

interface Row extends Partial<NodeProcess> {
  readonly id: string
  readonly node: NodeView
}

const wideOnly = 'max-[700px]:hidden'

const roleColumn: Column<Row> = {
  head: 'Role',
  cell: ({ node }) =>
    node.readReplica ? readReplicaText(node.readReplica) : node.change === 'left' ? unknown : 'voter',
}

function NodeList({ overview }: { readonly overview: Overview }): ReactNode {
  const { isLive } = useTimeSelection()
  const news = useView('nodes')
  const columns: readonly Column<Row>[] = [
    { head: 'Node', cell: ({ id }) => <NodeLink node={id} /> },
    { head: 'State', cell: ({ id }) => <NodeState id={id} overview={overview} /> },
    ...(Object.values(overview.nodes).some(node => node.readReplica) ? [roleColumn] : []),
    { head: 'Version', cell: row => row.release ?? unknown, className: wideOnly },
    { head: 'Uptime', cell: row => uptimeText(row.uptimeMs), align: 'right', className: wideOnly },
    { head: 'CPU', cell: row => percentText(row.cpuPercent), align: 'right' },
    { head: 'Memory', cell: row => bytesText(row.rssBytes), align: 'right' },
    { head: 'Stored data', cell: row => bytesText(row.dataBytes), align: 'right', className: wideOnly },
    { head: 'Free disk', cell: row => bytesText(row.freeBytes), align: 'right' },
  ]
  const rows = Object.entries(overview.nodes)
    .map(([id, node]): Row => ({ id, node, ...(isLive && news.value?.[id]?.isResponding && news.value[id]) }))
    .sort((one, other) => one.node.place - other.node.place)
  return (
    <>
      {!isLive && <LiveOnly title="Select a node to see its resource usage at this time." />}
      <ViewBoundary news={news} reading="Loading resource usage">
        {() => <Table label="Nodes" columns={columns} sections={[{ rows }]} idOf={({ id }) => id} />}
      </ViewBoundary>
      <Activities nodes={rows} />
      <h2 className="mt-8 mb-2 font-semibold">Replica placement</h2>
      <Placement overview={overview} />
    </>
  )
}

/** Which process runs which types, and when it was last seen. */
import { printable } from '@synod/cluster/printable'
import type { ReactNode } from 'react'
import type { WorkerRow } from '../../../server/functions/workers.view.ts'
import { durationText } from '../../components/numbers.ts'
import { type Column, Table } from '../../components/table.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'

const columns: readonly Column<WorkerRow>[] = [
  {
    head: 'process',
    cell: ({ name }) => <span className="font-semibold">{printable(name)}</span>,
    by: ({ name }) => name,
    className: 'whitespace-nowrap pr-4',
  },
  {
    head: 'state',
    cell: ({ isGone }) => (isGone ? <span className="text-ink2">gone</span> : 'active'),
    by: ({ isGone }) => Number(isGone),
  },
  {
    head: 'last seen',
    cell: ({ silentMs }) => (silentMs < 1_000 ? 'now' : `${durationText(silentMs - (silentMs % 1_000))} ago`),
    by: ({ silentMs }) => silentMs,
    align: 'right',
    className: 'whitespace-nowrap px-4',
  },
  {
    head: 'types',
    cell: ({ types }) => <div className="py-1 [overflow-wrap:anywhere]">{printable(types)}</div>,
    className: 'w-full min-w-56',
  },
]

export function WorkerTable(): ReactNode {
  const news = useView('workers')
  return (
    <section aria-label="Workers">
      <h2 className="font-semibold">Workers</h2>
      <p className="py-1 text-ink2">
        The members and clients that run work. A process that has gone stays in the list for an hour.
      </p>
      <ViewBoundary news={news} reading="Loading workers">
        {({ workers }) => (
          <div className="relative overflow-x-auto">
            <Table label="Workers" columns={columns} sections={[{ rows: workers }]} idOf={({ id }) => id} />
          </div>
        )}
      </ViewBoundary>
    </section>
  )
}

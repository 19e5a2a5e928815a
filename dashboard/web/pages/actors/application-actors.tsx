/** The number of stored actors of each type. The Data page shows the actors themselves. */
import { Navigate } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import type { ValueOf } from '../../../server/views/index.ts'
import { digits } from '../../components/numbers.ts'
import { Empty } from '../../components/panel.tsx'
import { type Column, Table } from '../../components/table.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'
import { DataLink } from '../data/data-parts.tsx'

const columns: readonly Column<ValueOf<'actorTypes'>['types'][number]>[] = [
  { head: 'type', cell: ({ type }) => <DataLink select={{ type }}>{type}</DataLink>, by: ({ type }) => type },
  {
    head: 'stored actors',
    cell: ({ count, isLowerBound }) => digits(count) + (isLowerBound ? '+' : ''),
    by: ({ count }) => count,
    align: 'right',
  },
]

export function ApplicationActors(): ReactNode {
  const news = useView('actorTypes')
  const [{ actor: row }] = useFilters<'actor'>()
  // The links of earlier releases name an actor by its row.
  const [partition, type, ...rest] = String(row ?? '').split('/')
  if (type !== undefined)
    return (
      <Navigate to="/data" search={(): object => ({ type, key: [partition, ...rest].join('/') })} replace />
    )
  return (
    <ViewBoundary news={news} reading="Loading actor types">
      {({ types }) =>
        types.length === 0 ? (
          <Empty title="No actors are stored.">An actor is listed after its first write.</Empty>
        ) : (
          <div className="wrap-anywhere max-w-xl">
            <Table
              label="Application actors"
              columns={columns}
              sections={[{ rows: types }]}
              idOf={one => one.type}
            />
            <p className="mt-2 text-ink2">
              Select a type to see its states, timers and collections on the Data page.
            </p>
          </div>
        )
      }
    </ViewBoundary>
  )
}

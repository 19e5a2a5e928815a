import { useNavigate } from '@tanstack/react-router'
import { type ReactNode, useState } from 'react'
import type { RequestRow, RequestsView } from '../../../server/requests/requests.view.ts'
import { durationText, timeOfDay } from '../../components/numbers.ts'
import { Empty } from '../../components/panel.tsx'
import { type Column, Table } from '../../components/table.tsx'

interface Row extends RequestRow {
  readonly id: string
  /** How many others had the same title and end, and took less. */
  readonly others: number
}

const columns: readonly Column<Row>[] = [
  {
    head: 'duration',
    cell: ({ tookMs }) => (
      <span className="block w-14 whitespace-nowrap text-right font-semibold">{durationText(tookMs)}</span>
    ),
    by: ({ tookMs }) => tookMs,
    className: 'w-16',
  },
  {
    head: 'request',
    cell: ({ title, kind, others }) => (
      <span className="flex gap-2">
        <span className="truncate" title={title}>
          {title}
        </span>
        {kind !== undefined && kind !== 'call' && <span className="shrink-0 text-ink3">{kind}</span>}
        {others > 0 && <span className="shrink-0 text-ink3">× {others + 1}</span>}
      </span>
    ),
    by: ({ title }) => title,
    className: 'w-full min-w-24 max-w-0',
  },
  {
    head: 'node',
    cell: ({ node }) => <span className="text-ink2">{node}</span>,
    by: ({ node }) => node,
    className: 'max-[480px]:hidden',
  },
  {
    head: 'result',
    cell: ({ ended, hasFailed, isServerError }) => (
      <span
        className={`block min-w-16 leading-4 min-[480px]:whitespace-nowrap ${isServerError ? 'text-bad' : hasFailed ? '' : 'text-ink2'}`}
      >
        {ended}
      </span>
    ),
    by: ({ ended }) => ended,
  },
  {
    head: 'time',
    cell: ({ atMs }) => <span className="text-ink2">{timeOfDay(atMs)}</span>,
    by: ({ atMs }) => atMs,
    align: 'right',
    className: 'w-16',
  },
]

/** Requests that repeat each other are one row, with the slowest of them. */
export function foldedRows(all: readonly Row[]): readonly Row[] {
  return [...Map.groupBy(all, ({ title, ended }) => `${title}\n${ended}`).values()].flatMap(alike => {
    const [slowest] = alike.toSorted((one, other) => other.tookMs - one.tookMs)
    return slowest === undefined ? [] : [{ ...slowest, others: alike.length - 1 }]
  })
}

interface Props {
  readonly view: RequestsView
  /** Lists every request by time, instead of the slowest of each kind by duration. */
  readonly isNewest: boolean
}

export function RequestList({ view: { requests, found, missing, older }, isNewest }: Props): ReactNode {
  const navigate = useNavigate()
  const [chosen, setChosen] = useState<string>()
  const all = Object.entries(requests).map(([id, request]): Row => ({ ...request, id, others: 0 }))
  const rows = isNewest ? all : foldedRows(all)
  const internal = isNewest ? [] : rows.filter(({ kind }) => kind === 'internal')
  const own = { rows: rows.filter(row => !internal.includes(row)), more: isNewest ? 0 : found - all.length }
  if (rows.length === 0) {
    return (
      <Empty title="No matching requests.">
        {older === undefined
          ? 'Widen the time range or lower the minimum duration.'
          : 'Select Older to search further.'}
      </Empty>
    )
  }
  return (
    <>
      {missing.length > 0 && (
        <p className="text-warntext">The list is incomplete: no response from {missing.join(' and ')}.</p>
      )}
      <Table
        label="Requests"
        columns={columns}
        sections={
          internal.length === 0 ? [own] : [own, { title: 'Background requests of Synod', rows: internal }]
        }
        idOf={({ id }) => id}
        sortedBy={{ head: isNewest ? 'time' : 'duration', isDescending: true }}
        chosen={chosen}
        choose={({ id }) => setChosen(id)}
        open={({ trace, atMs }) =>
          void navigate({
            to: '/traces/{-$trace}',
            params: { trace },
            search: ({ at, from, to }) => ({ at, from, to, near: atMs }),
          })
        }
      />
    </>
  )
}

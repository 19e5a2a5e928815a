/** One page of runs as a table, with its filters and bulk commands. */
import { displayedState } from '@synod/cli/overview'
import { printable } from '@synod/cluster/printable'
import { Link } from '@tanstack/react-router'
import { type ReactNode, useState } from 'react'
import { dateTime, durationText } from '../../components/numbers.ts'
import { Empty, Head } from '../../components/panel.tsx'
import { type Column, Table } from '../../components/table.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useWhyNot } from '../../feed/access.ts'
import { useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'
import type { Run } from './bulk.ts'
import { BulkCommands } from './bulk-commands.tsx'
import { RunFilters, useRunFilter } from './run-filters.tsx'
import { link, RunLink, runId, StateSign } from './run-parts.tsx'

const mainColumns: readonly Column<Run>[] = [
  {
    head: 'run',
    className: 'min-w-40 max-w-0',
    cell: run => (
      <RunLink run={run} className="block truncate leading-6 hover:underline">
        <span className="font-semibold">{run.type}</span>{' '}
        <span className="font-code" title={run.key}>
          {printable(run.key)}
        </span>
      </RunLink>
    ),
  },
  {
    head: 'state',
    className: 'w-32',
    cell: run => (
      <span className="flex items-center gap-2">
        <StateSign state={displayedState(run)} /> {displayedState(run)}
      </span>
    ),
  },
  {
    head: 'ended or started',
    className: 'w-36 whitespace-nowrap text-ink2',
    cell: ({ startedAt, endedAt: atMs = startedAt }) => atMs !== undefined && dateTime(atMs),
  },
]

/** The report of a run takes their space. */
const detailColumns: readonly Column<Run>[] = [
  {
    head: 'duration',
    align: 'right',
    className: 'w-20 whitespace-nowrap text-ink2',
    cell: ({ startedAt, endedAt }) =>
      startedAt !== undefined && endedAt !== undefined && durationText(Math.max(0, endedAt - startedAt)),
  },
  {
    head: 'detail',
    className: 'w-2/5 min-w-40 max-w-0 truncate pl-6 text-ink2',
    cell: ({ waitingFor, failure }) => printable(waitingFor ?? failure?.message ?? ''),
  },
]

export function RunList(): ReactNode {
  const [{ run: opened, after }] = useFilters('/workflows')
  const filter = useRunFilter()
  const news = useView('runs', { ...filter, after })
  const { runs = [], next, nowMs = 0 } = news.value ?? {}
  const isReadOnly = useWhyNot() !== undefined
  // The selection holds runs, because rows move. It ends when the filters change.
  const [selection, select] = useState<readonly Run[] | 'all'>([])
  const filterId = JSON.stringify(filter)
  const [selectedUnder, setSelectedUnder] = useState(filterId)
  if (selectedUnder !== filterId) {
    setSelectedUnder(filterId)
    select([])
  }
  const checked =
    selection === 'all' ? runs : selection.map(one => runs.find(run => runId(run) === runId(one)) ?? one)
  const checkbox = (run: Run): ReactNode => {
    const others = checked.filter(one => runId(one) !== runId(run))
    return (
      <input
        type="checkbox"
        className="ml-1 block accent-ink"
        aria-label={`Select ${run.type} ${run.key}`}
        disabled={isReadOnly}
        checked={others.length < checked.length}
        onChange={({ target }) => select(target.checked ? [...others, run] : others)}
      />
    )
  }
  const columns = [
    { head: 'select', cell: checkbox, className: 'w-10' },
    ...mainColumns,
    ...(opened === undefined ? detailColumns : []),
  ]
  const isSearch = filter.prefix !== undefined
  return (
    <section aria-label="Runs">
      <Head title="Runs" aside={isSearch ? 'by type and key' : 'newest first'} />
      <RunFilters {...filter} />
      <BulkCommands
        filter={filter}
        selection={selection === 'all' ? selection : checked}
        listedMs={nowMs}
        select={select}
      />
      <ViewBoundary news={news} reading="Loading runs">
        {() =>
          runs.length > 0 ? (
            <div className={opened === undefined ? '' : 'max-h-60 overflow-y-auto min-[1100px]:max-h-[60vh]'}>
              <Table
                label="Runs"
                columns={columns}
                sections={[{ rows: runs }]}
                idOf={runId}
                chosen={opened}
              />
            </div>
          ) : next === undefined ? (
            <Empty title="No matching runs.">
              Jobs, sagas and workflows are listed until their keys expire.
            </Empty>
          ) : (
            <Empty title="No matching runs so far.">
              Continue on the next page, or enter a longer prefix.
            </Empty>
          )
        }
      </ViewBoundary>
      <p className="flex pt-2 leading-6">
        {after !== undefined && (
          <Link to="/workflows" search={before => ({ ...before, after: undefined })} className={link}>
            {isSearch ? 'First page' : 'Newest runs'}
          </Link>
        )}
        {next !== undefined && (
          <Link to="/workflows" search={before => ({ ...before, after: next })} className={`ml-auto ${link}`}>
            {isSearch ? 'Next page' : 'Older runs'}
          </Link>
        )}
      </p>
    </section>
  )
}

/** The unfinished sagas, parked ones first, and the selected one in full. */
import { type ReactNode, useEffect } from 'react'
import type { ValueOf } from '../../../server/views/index.ts'
import { digits, durationText } from '../../components/numbers.ts'
import { Empty, Problem } from '../../components/panel.tsx'
import { type Column, Table } from '../../components/table.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'
import { parseRunId, runId } from '../workflows/run-parts.tsx'
import { Saga } from './saga.tsx'

type Row = ValueOf<'sagas'>['sagas'][number]

const columns: readonly Column<Row>[] = [
  {
    head: 'key',
    cell: ({ key }) => (
      <span className="block max-w-44 truncate font-code" title={key}>
        {key}
      </span>
    ),
    by: ({ key }) => key,
  },
  { head: 'type', cell: ({ type }) => type, by: ({ type }) => type },
  {
    head: 'state',
    cell: ({ state, isStuck }) => (
      <span className={isStuck ? 'font-semibold text-warntext' : ''}>
        {isStuck && state !== 'parked' ? `${state} (stuck)` : state}
      </span>
    ),
  },
  {
    head: 'waiting for',
    cell: ({ waitingFor }) => (
      <span className="block max-w-80 truncate text-ink2" title={waitingFor}>
        {waitingFor}
      </span>
    ),
  },
  {
    head: 'no progress',
    cell: ({ stalledMs }) => durationText(stalledMs),
    by: ({ stalledMs }) => stalledMs,
    align: 'right',
  },
]

export function Sagas(): ReactNode {
  const [{ saga: selected }, setFilters] = useFilters<'saga'>()
  const news = useView('sagas')
  const first = news.value?.sagas[0]
  // The selection must not follow the order of the list, or a click could reach another saga.
  useEffect(() => {
    if (selected === undefined && first !== undefined) setFilters({ saga: runId(first) })
  }, [selected, first, setFilters])
  return (
    <div className="grid grid-cols-1 gap-9 min-[1100px]:grid-cols-[minmax(0,1fr)_460px]">
      <div className="overflow-x-auto">
        <ViewBoundary news={news} reading="Loading sagas" lines={12}>
          {({ sagas, total, isComplete, warnings }) => (
            <>
              {!isComplete && <Problem title="The list is incomplete.">{warnings.join('; ')}</Problem>}
              {total === 0 ? (
                <Empty title="No unfinished sagas found." />
              ) : (
                <Table
                  label="Unfinished sagas"
                  columns={columns}
                  sections={[{ rows: sagas }]}
                  idOf={runId}
                  chosen={selected}
                  choose={row => setFilters({ saga: runId(row) })}
                />
              )}
              {total > sagas.length && (
                <p className="mt-2 text-ink3">
                  Showing {sagas.length} of {digits(total)}. Find the others by key among the application
                  actors.
                </p>
              )}
            </>
          )}
        </ViewBoundary>
      </div>
      {selected !== undefined && <Selected key={selected} id={String(selected)} />}
    </div>
  )
}

function Selected({ id }: { readonly id: string }): ReactNode {
  const { type, key } = parseRunId(id)
  const news = useView('saga', { type, key })
  return (
    <section aria-label={`${type} ${key}`} className="wrap-anywhere min-w-0">
      <h2 className="font-semibold text-sentence">
        {type} <span className="font-code font-normal">{key}</span>
      </h2>
      <ViewBoundary news={news} reading="Loading the saga">
        {saga => <Saga saga={saga} />}
      </ViewBoundary>
    </section>
  )
}

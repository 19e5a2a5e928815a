/** The actors of an application: its own types and keys, with the state of each. Sagas tell how far they are. */
import { type ReactNode, useMemo } from 'react'
import type { Instance } from '../../../server/actors/instances.view.ts'
import { digits } from '../../components/numbers.ts'
import { Empty } from '../../components/panel.tsx'
import { type Column, Table } from '../../components/table.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'
import { Saga } from './saga.tsx'

type Row = Instance & { readonly id: string }

const columns: readonly Column<Row>[] = [
  {
    head: 'key',
    cell: ({ key }) => <span className="font-code">{key}</span>,
    by: ({ key }) => key,
    className: 'w-48',
  },
  {
    head: 'state',
    cell: ({ state, saga }) => (
      <span
        className={`block max-w-[420px] truncate text-ink2 ${saga === undefined ? 'font-code' : ''}`}
        title={saga?.summary ?? state}
      >
        {saga?.summary ?? state}
      </span>
    ),
  },
  {
    head: 'timers',
    // Those of a saga are its own affair.
    cell: ({ timers, saga }) => (saga === undefined ? Object.keys(timers).join(', ') : ''),
    className: 'w-28',
  },
  {
    head: 'version',
    cell: ({ version }) => version,
    by: ({ version }) => version,
    align: 'right',
    className: 'w-20',
  },
]

export function Instances(): ReactNode {
  const [{ find = '', actor: chosen }, choose] = useFilters<'find' | 'actor'>()
  const news = useView('instances', { find })
  return (
    <>
      <label className="mb-3 flex h-[26px] w-72 items-center rounded-control border border-edge px-2 focus-within:outline-2">
        <input
          type="search"
          aria-label="Find actors by type and key"
          placeholder="rooms/r1"
          className="min-w-0 flex-1 bg-transparent outline-none"
          value={find}
          onChange={({ target }) => choose({ find: target.value === '' ? undefined : target.value })}
        />
      </label>
      <ViewBoundary news={news} reading="Loading actors" lines={12}>
        {({ instances, more }) => (
          <List instances={instances} more={more} chosen={chosen} choose={actor => choose({ actor })} />
        )}
      </ViewBoundary>
    </>
  )
}

interface ListProps {
  readonly instances: Readonly<Record<string, Instance>>
  readonly more: boolean
  readonly chosen: string | undefined
  readonly choose: (id: string) => void
}

function List({ instances, more, chosen, choose }: ListProps): ReactNode {
  const sections = useMemo(() => {
    const rows = Object.entries(instances).map(([id, one]): Row => ({ ...one, id }))
    const types = [...Map.groupBy(rows, ({ type }) => type)]
    return types.map(([type, rows]) => ({ title: <TypeTitle type={type} count={rows.length} />, rows }))
  }, [instances])
  const first = sections[0]?.rows[0]
  if (first === undefined)
    return <Empty title="No matching actors. An actor is listed after its first write." />
  const open = instances[chosen ?? first.id] ?? first
  return (
    <div className="grid grid-cols-1 gap-9 min-[1100px]:grid-cols-[minmax(0,1fr)_400px]">
      <div>
        <Table
          label="Application actors"
          columns={columns}
          sections={sections}
          idOf={({ id }) => id}
          chosen={chosen ?? first.id}
          choose={({ id }) => choose(id)}
        />
        {more && <p className="mt-2 text-ink3">The list is truncated. Filter by a type or key prefix.</p>}
      </div>
      <section aria-label={`${open.type} ${open.key}`} className="min-w-0">
        <h2 className="font-semibold text-sentence">
          {open.type} <span className="font-code font-normal">{open.key}</span>
        </h2>
        <p className="mt-1 text-ink3">Last modified at group version {digits(open.version)}</p>
        {open.saga === undefined &&
          open.scheduled.map(line => (
            <p key={line} className="mt-1 break-words text-ink2">
              {line}
            </p>
          ))}
        {open.saga === undefined ? (
          <pre className="mt-2 overflow-x-auto font-code text-ink2">
            {JSON.stringify(JSON.parse(open.state), null, 2)}
          </pre>
        ) : (
          <Saga saga={open.saga} deadlineMs={open.timers.late} />
        )}
      </section>
    </div>
  )
}

function TypeTitle({ type, count }: { readonly type: string; readonly count: number }): ReactNode {
  return (
    <>
      {type} <span className="font-normal text-ink3">{count}</span>
    </>
  )
}

/** The runtime's actors on one node or on all, the longest wait first, and the selected one in full. */
import { isSlow, longWaitMs } from '@synod/cli/overview'
import { type ReactNode, useMemo, useState } from 'react'
import { LiveOnly } from '../../components/live-only.tsx'
import { counted } from '../../components/numbers.ts'
import { Empty } from '../../components/panel.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'
import { ActorTable, type Row } from './actor-table.tsx'
import { Inspector } from './inspector.tsx'

/** The URL holds the selected actor as `n1/acceptor/orders.0`. */
export function RuntimeActors({ node }: { readonly node: string | undefined }): ReactNode {
  const { query } = useTimeSelection()
  const [{ actor }, setFilters] = useFilters('/nodes/{-$node}')
  const news = useView('actors', query)
  const { value: overview } = useView('overview', query)
  // A single long wait is usual on a busy machine. The health status says which nodes are slow.
  const slowNodes = Object.keys(overview?.nodes ?? {})
    .filter(one => overview && isSlow(overview, one))
    .join()
  const all = useMemo(() => {
    return Object.entries(news.value?.actors ?? {})
      .filter(([, row]) => node === undefined || row.node === node)
      .map(([id, row]): Row => {
        const isLate = row.longestWaitMs > longWaitMs && slowNodes.split(',').includes(row.node)
        return { ...row, id, isLate }
      })
  }, [news.value, node, slowNodes])
  // The order of the table changes all the time, and the actor that is open by default should not.
  const [first, setFirst] = useState<string>()
  if (all.length > 0 && !all.some(({ id }) => id === first))
    setFirst(all.reduce((one, other) => (other.longestWaitMs > one.longestWaitMs ? other : one)).id)
  const [isClosed, setClosed] = useState(false)
  const open = actor ?? (isClosed ? undefined : first)
  const close = () => {
    setClosed(true)
    setFilters({ actor: undefined })
  }
  return (
    <div className="grid grid-cols-1 gap-x-6 gap-y-4 min-[1100px]:grid-cols-[minmax(0,1fr)_424px]">
      <div>
        <ViewBoundary news={news} reading="Loading actors" lines={16}>
          {() => <List all={all} chosen={open} />}
        </ViewBoundary>
      </div>
      <aside className="border-rule2 min-[1100px]:border-l min-[1100px]:pl-5">
        {open !== undefined && <Inspector key={open} id={open} close={close} />}
        {open === undefined && isClosed && (
          <Empty title="No actor selected.">Select an actor to inspect its messages and state.</Empty>
        )}
      </aside>
    </div>
  )
}

function List({
  all,
  chosen,
}: {
  readonly all: readonly Row[]
  readonly chosen: string | undefined
}): ReactNode {
  const { isLive } = useTimeSelection()
  const [{ find = '' }, setFilters] = useFilters('/nodes/{-$node}')
  const words = find.toLowerCase().split(' ')
  const rows = all.filter(row => words.every(word => textOf(row).includes(word)))
  if (all.length === 0)
    return isLive ? (
      <Empty title="The node is not responding." />
    ) : (
      <LiveOnly title="No actor activity was recorded at this time." />
    )
  return (
    <>
      <div className="mb-3 flex flex-wrap items-center gap-x-4 gap-y-2">
        <p className="text-ink2 text-lead">
          <Summary all={all} />
        </p>
        <label className="ml-auto flex h-[26px] w-60 items-center rounded-control border border-edge px-2 focus-within:outline-2">
          <input
            type="search"
            aria-label="Find actors"
            placeholder="type, name, node or error"
            className="min-w-0 flex-1 bg-transparent outline-none"
            value={find}
            onChange={({ target }) => setFilters({ find: target.value === '' ? undefined : target.value })}
          />
          <span className="text-ink3">
            {rows.length} of {all.length}
          </span>
        </label>
      </div>
      <ActorTable rows={rows} chosen={chosen} choose={({ id }) => setFilters({ actor: id })} />
    </>
  )
}

const textOf = ({ id, status, lastError = '', purpose = '' }: Row) =>
  `${id} ${status} ${lastError} ${purpose}`.toLowerCase()

function Summary({ all }: { readonly all: readonly Row[] }): ReactNode {
  const { isLive } = useTimeSelection()
  const nodes = new Set(all.map(({ node }) => node))
  const late = all.filter(({ isLate }) => isLate)
  const [first, ...others] = new Set(late.map(({ node }) => node))
  return (
    <>
      {counted(all.length, 'actor')}
      {!isLive && ' active in the preceding second'}
      {nodes.size > 1 && ` on ${nodes.size} nodes`}.{' '}
      {late.length > 0 && (
        <span className="font-semibold text-warntext">
          {late.length} {late.length === 1 ? 'has' : 'have'} a queue wait above {longWaitMs} ms
          {others.length === 0 && nodes.size > 1 && `, all on ${first}`}.
        </span>
      )}
    </>
  )
}

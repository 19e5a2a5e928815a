/** Every actor of every node, the longest wait first; one of them in full at the right. Of the past, what they did. */
import { isApplication, isSlow, longWaitMs } from '@synod/cluster/overview'
import { Link, useNavigate, useParams } from '@tanstack/react-router'
import { type ReactNode, useMemo, useState } from 'react'
import type { ActorsView } from '../../../server/actors/actors.view.ts'
import { LiveOnly } from '../../components/live-only.tsx'
import { counted } from '../../components/numbers.ts'
import { Empty } from '../../components/panel.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'
import { ActorTable, type Row } from './actor-table.tsx'
import { ApplicationActors } from './application-actors.tsx'
import { Inspector } from './inspector.tsx'
import { Sagas } from './sagas.tsx'

const sections = {
  application: 'Application actors',
  sagas: 'Unfinished sagas',
  nodes: 'Node actors',
} as const

/** An application shows its own actors first. */
export function Actors(): ReactNode {
  const { node } = useParams({ strict: false })
  const { isLive } = useTimeSelection()
  const { value: overview } = useView('overview')
  const [{ of }] = useFilters<'of'>()
  if (overview === undefined || !isApplication(overview)) return <NodesActors />
  const ownSection = of === 'sagas' ? 'sagas' : 'application'
  const section = of === 'nodes' || node !== undefined ? 'nodes' : ownSection
  const content = section === 'sagas' ? <Sagas /> : <ApplicationActors />
  return (
    <>
      <nav aria-label="Sections" className="flex gap-5 px-6 pt-3">
        {Object.entries(sections).map(([name, title]) => (
          <Link
            key={name}
            to="/actors/{-$node}/{-$type}/{-$name}"
            params={{ node: undefined, type: undefined, name: undefined }}
            search={before => ({ ...before, of: name })}
            className={name === section ? 'font-semibold' : 'underline underline-offset-2'}
          >
            {title}
          </Link>
        ))}
      </nav>
      {section !== 'nodes' ? (
        <div className="px-6 pt-3 pb-4">
          <h1 className="mb-3 text-title">{section === 'sagas' ? 'Sagas' : 'Actors'}</h1>
          {isLive ? content : <LiveOnly title="Actor state is available only in the live view." />}
        </div>
      ) : (
        <NodesActors />
      )}
    </>
  )
}

interface Opened {
  readonly node: string
  readonly type: string
  readonly name: string
}

const idOf = ({ node, type, name }: Opened) => `${node}/${type}/${name}`

/** `node`: only of this one. */
function longestWait(view: ActorsView | undefined, node: string | undefined): Opened | undefined {
  const actors = Object.values(view?.actors ?? {}).filter(actor => node === undefined || actor.node === node)
  const [first] = actors.toSorted((one, other) => other.longestWaitMs - one.longestWaitMs)
  return first && { node: first.node, type: first.type, name: first.name }
}

function NodesActors(): ReactNode {
  const { node, type, name } = useParams({ strict: false })
  const { query } = useTimeSelection()
  const news = useView('actors', query)
  const [first, setFirst] = useState<Opened>()
  const longest = useMemo(() => longestWait(news.value, node), [news.value, node])
  // The order of the table changes all the time, and the open actor should not.
  const isGone = first !== undefined && news.value?.actors[idOf(first)] === undefined
  const isOther = first === undefined || isGone || (node !== undefined && first.node !== node)
  if (longest !== undefined && isOther) setFirst(longest)
  const chosen =
    type !== undefined && name !== undefined && node !== undefined ? { node, type, name } : undefined
  const [isClosed, setClosed] = useState(false)
  const open = chosen ?? (isClosed ? undefined : first)
  const navigate = useNavigate()
  const close = () => {
    setClosed(true)
    void navigate({
      to: '/actors/{-$node}/{-$type}/{-$name}',
      params: { node: undefined, type: undefined, name: undefined },
      search: before => before,
    })
  }
  return (
    <div className="grid min-h-full grid-cols-1 min-[1100px]:grid-cols-[minmax(0,1fr)_448px]">
      <div className="px-6 pt-3 pb-4">
        <ViewBoundary news={news} reading="Loading actors" lines={16}>
          {view => (
            <List view={view} node={type === undefined ? node : undefined} chosen={open && idOf(open)} />
          )}
        </ViewBoundary>
      </div>
      <aside className="border-rule2 px-5 pt-3 pb-4 min-[1100px]:border-l">
        {open !== undefined && <Inspector key={idOf(open)} {...open} close={close} />}
        {open === undefined && isClosed && (
          <Empty title="No actor selected.">Select an actor to inspect its messages and state.</Empty>
        )}
      </aside>
    </div>
  )
}

interface Props {
  readonly view: ActorsView
  /** Only those of this node. */
  readonly node: string | undefined
  readonly chosen: string | undefined
}

function List({ view, node, chosen }: Props): ReactNode {
  const navigate = useNavigate()
  const [{ find = '' }, choose] = useFilters<'find'>()
  const { query } = useTimeSelection()
  const { value: overview } = useView('overview', query)
  // A single long wait is usual on a busy machine. The verdict says which nodes are slow.
  const slow = Object.keys(overview?.nodes ?? {}).filter(one => overview && isSlow(overview, one))
  const slowNodes = slow.join()
  const all = useMemo(() => {
    return Object.entries(view.actors).map(([id, actor]): Row => {
      const isLate = actor.longestWaitMs > longWaitMs && slowNodes.split(',').includes(actor.node)
      return { ...actor, id, isLate }
    })
  }, [view, slowNodes])
  const words = [...find.toLowerCase().split(' '), ...(node === undefined ? [] : [node])]
  const rows = all.filter(row => words.every(word => textOf(row).includes(word)))
  if (all.length === 0) {
    return (
      <>
        <h1 className="text-title">Actors</h1>
        <LiveOnly title="No actor activity was recorded at this time." />
      </>
    )
  }
  return (
    <>
      <div className="mb-3 flex flex-wrap items-center gap-x-4 gap-y-2">
        <h1 className="text-title">Actors</h1>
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
            onChange={({ target }) => choose({ find: target.value === '' ? undefined : target.value })}
          />
          <span className="text-ink3">
            {rows.length} of {all.length}
          </span>
        </label>
      </div>
      <ActorTable
        rows={rows}
        chosen={chosen}
        choose={({ node, type, name }) =>
          void navigate({
            to: '/actors/{-$node}/{-$type}/{-$name}',
            params: { node, type, name },
            search: before => before,
          })
        }
      />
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
      {all.length} {isLive ? 'on' : 'active in the preceding second, on'} {counted(nodes.size, 'node')}.{' '}
      {late.length > 0 && (
        <span className="font-semibold text-warntext">
          {late.length} {late.length === 1 ? 'has' : 'have'} a queue wait above {longWaitMs} ms
          {others.length === 0 && nodes.size > 1 && `, all on ${first}`}.
        </span>
      )}
    </>
  )
}

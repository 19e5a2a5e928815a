/** [DB29] The paths of pages that were merged into others. Bookmarks keep their parameters. */
import { Navigate, useParams, useSearch } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import { ViewBoundary } from '../components/view-boundary.tsx'
import { useView } from '../feed/index.ts'
import { showsApplication } from './pages.ts'

export function FromTransactions(): ReactNode {
  const { trace } = useParams({ strict: false })
  const search = { ...useSearch({ strict: false }), ...(trace === undefined && { sort: 'newest' }) }
  return <Navigate to="/traces/{-$trace}" params={{ trace }} search={search} replace />
}

/** The page had three sections. `of` selected one, and an application's own actors were the default. */
export function FromActors(): ReactNode {
  const { node, type, name } = useParams({ strict: false })
  const { of, saga, actor, ...kept }: Record<string, unknown> = useSearch({ strict: false })
  const news = useView('overview')
  const search = (added: object) => (): object => ({ ...kept, ...added })
  const selected = name === undefined ? undefined : `${node}/${type}/${name}`
  const toNodes = (
    <Navigate
      to="/nodes/{-$node}"
      params={{ node }}
      search={search({ tab: 'actors', actor: selected })}
      replace
    />
  )
  if (of === 'nodes' || node !== undefined) return toNodes
  if (of === 'sagas')
    return <Navigate to="/workflows" search={search({ state: 'unfinished', run: saga })} replace />
  // `actor` is a row key, in which the type follows the first part of the actor's key.
  const [partition, actorType, ...rest] = String(actor ?? '').split('/')
  const stored = actorType === undefined ? {} : { type: actorType, key: [partition, ...rest].join('/') }
  return (
    <ViewBoundary news={news} reading="Loading the cluster">
      {overview =>
        showsApplication(overview) ? <Navigate to="/data" search={search(stored)} replace /> : toNodes
      }
    </ViewBoundary>
  )
}

/** A warning above the page while a data source is unreachable, because an empty list would suggest that nothing happened. */
import { isAside } from '@synod/cli/overview'
import { Link } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import { Sign } from '../components/sign.tsx'
import { useSilence, useView } from '../feed/index.ts'
import { useTimeSelection } from '../time-selection/selection.ts'

const list = new Intl.ListFormat('en-GB')

/** `hasHeadline`: the page's health status already reports the present, and a notice would move the map. */
export function SourceNotice({ hasHeadline }: { readonly hasHeadline: boolean }): ReactNode {
  const { isLive, query } = useTimeSelection()
  const silence = useSilence()
  const { value: overview } = useView('overview')
  const { problem } = useView('overview', query)
  if (problem !== undefined) return <Notice>The cluster status is unavailable: {problem}.</Notice>
  if (hasHeadline && isLive && overview !== undefined) return null
  if (silence !== undefined)
    return <Notice>The dashboard server is unreachable, so this page is out of date. Reconnecting.</Notice>
  if (overview === undefined || overview.recorded !== undefined) return null
  const members = Object.entries(overview.nodes).filter(([, node]) => !isAside(node))
  const absent = members.filter(([, { state }]) => state !== 'ready').map(([id]) => id)
  if (absent.length === 0) return null
  return (
    <Notice>
      No current data from {absent.length === members.length ? 'any node' : list.format(absent)}. This page
      may be incomplete or out of date.{' '}
      <Link
        to="/nodes/{-$node}"
        params={{ node: undefined }}
        className="font-semibold underline underline-offset-2"
      >
        Show nodes
      </Link>
    </Notice>
  )
}

function Notice({ children }: { readonly children: ReactNode }): ReactNode {
  return (
    <div
      role="status"
      aria-label="Data sources"
      className="flex shrink-0 items-center gap-2 bg-warnwash px-6 py-1.5"
    >
      <Sign level="warn" />
      <p>{children}</p>
    </div>
  )
}

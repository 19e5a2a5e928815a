/** The functions of an application, and the processes that run them. */

import { isApplication } from '@synod/cluster/overview'
import { memo, type ReactNode } from 'react'
import { LiveOnly } from '../../components/live-only.tsx'
import { Empty } from '../../components/panel.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'
import { FunctionTable } from './function-table.tsx'
import { WorkerTable } from './worker-table.tsx'

export function Functions(): ReactNode {
  return (
    <div className="px-6 pt-3 pb-4">
      <h1 className="sr-only">Functions</h1>
      <Content />
    </div>
  )
}

function Content(): ReactNode {
  const { isLive } = useTimeSelection()
  const news = useView('overview')
  if (news.value === undefined)
    return (
      <ViewBoundary news={news} reading="Loading functions">
        {() => null}
      </ViewBoundary>
    )
  if (!isLive || news.value.recorded !== undefined)
    return <LiveOnly title="Functions are available only in the live view." />
  if (!isApplication(news.value))
    return (
      <Empty title="No application found in this cluster.">
        Methods, queries, mutations and jobs run in applications that use the library.
      </Empty>
    )
  return <Application />
}

/** Memoized, because the overview changes four times a second. */
const Application = memo(
  (): ReactNode => (
    <div className="flex flex-col gap-6">
      <FunctionTable />
      <WorkerTable />
    </div>
  ),
)

/** [DB17] The queues of an application, its runs, and the report of the selected run. */
import { isApplication } from '@synod/cluster/overview'
import { memo, type ReactNode } from 'react'
import { LiveOnly } from '../../components/live-only.tsx'
import { Empty } from '../../components/panel.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'
import { Queues } from './queues.tsx'
import { RunList } from './run-list.tsx'
import { RunReport } from './run-report.tsx'

export function Workflows(): ReactNode {
  return (
    <div className="px-6 pt-3 pb-4">
      <h1 className="sr-only">Workflows</h1>
      <Content />
    </div>
  )
}

function Content(): ReactNode {
  const { isLive } = useTimeSelection()
  const news = useView('overview')
  if (news.value === undefined)
    return (
      <ViewBoundary news={news} reading="Loading workflows">
        {() => null}
      </ViewBoundary>
    )
  if (!isLive || news.value.recorded !== undefined)
    return <LiveOnly title="Queues and runs are available only in the live view." />
  if (!isApplication(news.value))
    return (
      <Empty title="No application found in this cluster.">
        Workflows, sagas and queues run in applications that use the library.
      </Empty>
    )
  return <Application />
}

/** Memoized, because the overview changes four times a second. */
const Application = memo((): ReactNode => {
  const [{ run }] = useFilters<'run'>()
  return (
    <>
      <Queues />
      <div
        className={`mt-6 grid grid-cols-1 gap-x-9 gap-y-6 ${run === undefined ? '' : 'min-[1100px]:grid-cols-[520px_minmax(0,1fr)]'}`}
      >
        <RunList />
        {run !== undefined && <RunReport key={run} id={String(run)} />}
      </div>
    </>
  )
})

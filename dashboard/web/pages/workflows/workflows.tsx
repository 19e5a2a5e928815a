import { memo, type ReactNode } from 'react'
import { LiveOnlyPage } from '../../components/live-only.tsx'
import { Empty } from '../../components/panel.tsx'
import { useFilters } from '../../hooks/filters.ts'
import { Queues } from './queues.tsx'
import { RunList } from './run-list.tsx'
import { RunReport } from './run-report.tsx'

export function Workflows(): ReactNode {
  return (
    <LiveOnlyPage name="Workflows" unavailable="Queues and runs are available only in the live view.">
      {hasApplication =>
        hasApplication ? (
          <Application />
        ) : (
          <Empty title="No application found in this cluster.">
            Workflows, sagas and queues run in applications that use the library.
          </Empty>
        )
      }
    </LiveOnlyPage>
  )
}

/** Memoized, because the overview changes four times a second. */
const Application = memo((): ReactNode => {
  const [{ run }] = useFilters('/workflows')
  return (
    <>
      <Queues />
      <div
        className={`mt-6 grid grid-cols-1 gap-x-9 gap-y-6 ${run === undefined ? '' : 'min-[1100px]:grid-cols-[520px_minmax(0,1fr)]'}`}
      >
        <RunList />
        {run !== undefined && <RunReport key={run} id={run} />}
      </div>
    </>
  )
})

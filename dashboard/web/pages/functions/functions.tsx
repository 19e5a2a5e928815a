/** The functions of an application, and the processes that run them. */

import { memo, type ReactNode } from 'react'
import { LiveOnlyPage } from '../../components/live-only.tsx'
import { Empty } from '../../components/panel.tsx'
import { FunctionTable } from './function-table.tsx'
import { WorkerTable } from './worker-table.tsx'

export function Functions(): ReactNode {
  return (
    <LiveOnlyPage name="Functions" unavailable="Functions are available only in the live view.">
      {hasApplication =>
        hasApplication ? (
          <Application />
        ) : (
          <Empty title="No application found in this cluster.">
            Methods, queries, mutations and jobs run in applications that use the library.
          </Empty>
        )
      }
    </LiveOnlyPage>
  )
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

import type { ReactNode } from 'react'
import { LiveOnly } from '../../components/live-only.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'
import { LogGrid, type LogProps } from './log-grid.tsx'
import { SlotDetail } from './slot-detail.tsx'

export function Log({ group, view, slot }: Omit<LogProps, 'log'>): ReactNode {
  const { query } = useTimeSelection()
  const news = useView('log', { group, ...query, ...(slot !== undefined && { slot }) })
  return (
    <section aria-label={`Log of ${group}`} className="@container mt-5 min-h-60">
      <ViewBoundary news={news} reading={`Loading the log of ${group}`} lines={6}>
        {log =>
          Object.keys(log.replicas).length === 0 ? (
            <LiveOnly title="No log state was recorded at this time." />
          ) : (
            <>
              <LogGrid group={group} view={view} log={log} slot={slot} />
              {slot !== undefined && <SlotDetail group={group} slot={slot} log={log} view={view} />}
            </>
          )
        }
      </ViewBoundary>
    </section>
  )
}

/** The log of a group: a row for each replica, a column for each slot; a chosen slot in full below. */
import type { GroupView } from '@synod/cli/overview'
import type { ReactNode } from 'react'
import { LiveOnly } from '../../components/live-only.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'
import { LogGrid } from './log-grid.tsx'
import { SlotDetail } from './slot-detail.tsx'

interface Props {
  readonly group: string
  readonly view: GroupView
  readonly slot: number | undefined
}

export function Log({ group, view, slot }: Props): ReactNode {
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
              <LogGrid group={group} members={view.members} place={view.place} log={log} slot={slot} />
              {slot !== undefined && (
                <SlotDetail group={group} slot={slot} log={log} members={view.members} />
              )}
            </>
          )
        }
      </ViewBoundary>
    </section>
  )
}

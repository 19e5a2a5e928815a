/** The incident history, newest first, beside the report of the selected incident. */
import { Link } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import type { IncidentsView } from '../../../server/incidents/incidents.view.ts'
import { dateTime } from '../../components/numbers.ts'
import { Empty, Head } from '../../components/panel.tsx'
import { Sign } from '../../components/sign.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'
import { IncidentReport } from './incident-report.tsx'

export function Incidents(): ReactNode {
  const [{ incident: at }] = useFilters('/incidents')
  const news = useView('incidents', { at })
  return (
    <div className="px-6 pt-3 pb-4 [overflow-wrap:anywhere]">
      <h1 className="sr-only">Incidents</h1>
      <ViewBoundary news={news} reading="Loading incidents">
        {view => (
          <>
            {view.warning !== undefined && (
              <p role="status" className="flex items-center gap-2 pb-3 text-warntext">
                <Sign level="warn" /> {view.warning}
              </p>
            )}
            <div className="grid grid-cols-1 gap-x-11 gap-y-6 min-[900px]:grid-cols-[360px_minmax(0,1fr)]">
              <History view={view} />
              {view.selected !== undefined ? (
                <IncidentReport incident={view.selected} />
              ) : (
                at !== undefined && <Empty title="This incident is not in the history." />
              )}
            </div>
          </>
        )}
      </ViewBoundary>
    </div>
  )
}

function History({ view: { incidents, selected, retention } }: { readonly view: IncidentsView }): ReactNode {
  const rows = Object.values(incidents).sort((one, other) => other.fromMs - one.fromMs)
  return (
    <section aria-label="Incident history">
      <Head title="Incident history" aside={`last ${retention.days} days, up to ${retention.maxIncidents}`} />
      {rows.length === 0 && (
        <Empty title="No incidents recorded.">
          Node failures, partitions, outages and server errors appear here.
        </Empty>
      )}
      <ul className="max-h-52 overflow-y-auto min-[900px]:max-h-[65vh]">
        {rows.map(({ fromMs, title, cause, isOutage, isOngoing }) => (
          <li key={fromMs} className="border-rule border-b">
            <Link
              to="/incidents"
              search={before => ({ ...before, incident: fromMs })}
              className={`block border-l-2 p-2 hover:bg-wash ${fromMs === selected?.fromMs ? 'border-ink bg-wash' : 'border-transparent'}`}
            >
              <span className="flex items-center gap-2 font-semibold">
                <Sign level={isOutage ? 'bad' : 'warn'} /> {title}
                {isOngoing && <span className="ml-auto shrink-0">ongoing</span>}
              </span>
              <span className="block text-ink2">{dateTime(fromMs)}</span>
              <span className="block truncate text-ink2">{cause}</span>
            </Link>
          </li>
        ))}
      </ul>
    </section>
  )
}

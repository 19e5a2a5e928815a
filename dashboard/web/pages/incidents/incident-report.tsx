/** One incident: when it happened, its cause and impact, and where to investigate further. */
import { Link } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import type { Entry, FailureCounts, Incident } from '../../../server/incidents/incident.ts'
import type { IncidentSummary } from '../../../server/incidents/incidents.view.ts'
import { dateTime, digits, durationText, timeOfDay } from '../../components/numbers.ts'
import { Fact } from '../../components/panel.tsx'
import { maxWindowMs } from '../../time-selection/selection.ts'

const marginMs = 2_000
const link = 'underline underline-offset-2'
const failures: Readonly<Record<keyof FailureCounts, string>> = {
  unavailable: 'unavailable: no changes were applied',
  overloaded: 'rejected by admission control: no changes were applied',
  unknown: 'with an unknown outcome: may have taken effect',
  gone: 'abandoned by the client: may have taken effect',
  interrupted: 'in flight on a node that crashed: may have taken effect, or been retried',
}

export function IncidentReport({ incident }: { readonly incident: Incident & IncidentSummary }): ReactNode {
  const { title, fromMs, seenMs, causes, events, eventCount, longestOutage, isUnconfirmed } = incident
  const range = rangeOf(fromMs, seenMs)
  return (
    <section aria-label="Incident report" className="min-w-0">
      <div className="flex flex-wrap items-baseline gap-x-5 gap-y-1 pb-2">
        <h2 className="mr-auto font-semibold text-sentence">{title}</h2>
        <Link to="/score" search={range} className={link}>
          Open timeline
        </Link>
        <Link to="/traces/{-$trace}" search={{ ...range, only: 'failed' }} className={link}>
          Open failed requests
        </Link>
        <Link to="/" search={range} className={link}>
          Open event history
        </Link>
      </div>
      <dl>
        <Fact name="Start">{dateTime(fromMs)}</Fact>
        <Fact name="End">{endText(incident)}</Fact>
        {incident.isOutage && !isUnconfirmed && longestOutage !== undefined && (
          <Fact name="Longest outage">
            <Link to="/score" search={rangeOf(longestOutage.fromMs, longestOutage.toMs)} className={link}>
              {dateTime(longestOutage.fromMs)}, for {durationText(longestOutage.toMs - longestOutage.fromMs)}
            </Link>
          </Fact>
        )}
        <Fact name="Cause">
          {causes.length === 0 ? (
            'Unknown: no node failure, partition or injected fault was recorded.'
          ) : (
            <Entries entries={causes} />
          )}
        </Fact>
        <Fact name="Affected groups">
          <Groups incident={incident} />
        </Fact>
        <Fact name="Longest wait">{incident.longestWait ?? 'No wait of a second or more was recorded'}</Fact>
        <Fact name="Failed requests">
          <Failures incident={incident} />
        </Fact>
        {incident.traces !== undefined && incident.traces.length > 0 && (
          <Fact name="Example traces">
            {incident.traces.map(({ id, atMs, text }) => (
              <Link
                key={`${id} ${atMs}`}
                to="/traces/{-$trace}"
                params={{ trace: id }}
                search={{ at: atMs }}
                className={`block min-h-6 ${link}`}
              >
                {text}
              </Link>
            ))}
          </Fact>
        )}
        <Fact name="Events">
          {eventCount === 0 && 'None recorded.'}
          {eventCount > events.length && (
            <p className="text-ink2">
              The first and last {events.length / 2} of {digits(eventCount)}.
            </p>
          )}
          <Entries entries={events} />
        </Fact>
      </dl>
      <p className="text-ink2">
        A stall or host failure is dated from the node’s last record, up to a second early.
      </p>
    </section>
  )
}

function rangeOf(fromMs: number, toMs: number): { readonly from: number; readonly to: number } {
  const from = Math.floor(fromMs - marginMs)
  return { from, to: Math.min(Math.ceil(toMs + marginMs), from + maxWindowMs) }
}

function Groups({ incident: { groups, isUnconfirmed } }: { readonly incident: Incident }): ReactNode {
  if (isUnconfirmed === true) return 'Unknown: either all nodes are down, or the dashboard cannot reach them.'
  return (
    <>
      {Object.keys(groups).length === 0 && 'None recorded.'}
      {[...Map.groupBy(Object.entries(groups), ([, ms]) => impactText(ms))].map(([impact, alike]) => (
        <p key={impact}>
          {alike.map(([group]) => group).join(', ')} <span className="ml-2 text-ink2">{impact}</span>
        </p>
      ))}
    </>
  )
}

function endText({ fromMs, toMs, seenMs, isEndUnknown }: Incident): string {
  if (toMs === undefined) return `Ongoing as of ${dateTime(seenMs)}`
  if (isEndUnknown === true) return `Unknown: last seen ongoing at ${dateTime(toMs)}`
  return `${dateTime(toMs)}, after ${durationText(toMs - fromMs)}`
}

function impactText(unavailableMs: number): string {
  return unavailableMs === 0
    ? 'a replica was down or disconnected'
    : `unavailable for at least ${durationText(unavailableMs)}`
}

function Failures({ incident }: { readonly incident: Incident & IncidentSummary }): ReactNode {
  const { failed, unrecorded } = incident
  const kinds = (Object.keys(failures) as (keyof FailureCounts)[]).filter(kind => failed[kind] > 0)
  return (
    <>
      <p className="font-semibold">{incident.failures}</p>
      {kinds.map(kind => (
        <p key={kind}>
          {digits(failed[kind])} {failures[kind]}
        </p>
      ))}
      {unrecorded.length > 0 && (
        <p className="text-ink2">
          Requests to {unrecorded.join(', ')} were not recorded for part of this period.
        </p>
      )}
    </>
  )
}

function Entries({ entries }: { readonly entries: readonly Entry[] }): ReactNode {
  return entries.map(({ atMs, text }) => (
    <p key={`${atMs} ${text}`} className="flex gap-3">
      <time className="shrink-0 text-ink2" dateTime={new Date(atMs).toISOString()} title={dateTime(atMs)}>
        {timeOfDay(atMs)}
      </time>
      {text}
    </p>
  ))
}

import { Link } from '@tanstack/react-router'
import { type ReactNode, useMemo, useState } from 'react'
import type { EventKind, EventView } from '../../../server/history/events.ts'
import type { PastView } from '../../../server/history/past.view.ts'
import { EventLine } from '../../components/event.tsx'
import { counted, timeOfDay } from '../../components/numbers.ts'
import { Empty, Head, Loading } from '../../components/panel.tsx'
import type { Option } from '../../components/sentence.tsx'
import { Sign } from '../../components/sign.tsx'
import { useView } from '../../feed/index.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'
import { DeathLine } from './takeover/death-line.tsx'
import { type Death, deathsIn } from './takeover/deaths.ts'

const hourMs = 3_600_000
const toleranceMs = 100
const maxOutages = 3
const kinds: readonly Option<EventKind | 'all'>[] = [
  { value: 'all', words: 'All events' },
  { value: 'failures', words: 'Failures' },
  { value: 'leaders', words: 'Leader changes' },
  { value: 'recoveries', words: 'Recoveries' },
  { value: 'others', words: 'Other events' },
]

/** The takeover's entry already reports these leader changes. */
function isPartOfTakeover({ mark, atMs, leader }: EventView, { heirs, fromMs, toMs }: Death): boolean {
  if (mark !== 'leads' || atMs < fromMs - toleranceMs || atMs > toMs + toleranceMs) return false
  return leader !== undefined && heirs.includes(leader)
}

/** The events of the last hour, or of the hour before the selected time, newest first. */
export function EventHistory(): ReactNode {
  const { at, from, to } = useTimeSelection()
  const untilMs = at ?? from
  // The range includes the selected time.
  const query =
    from !== undefined && to !== undefined
      ? { from, to }
      : untilMs === undefined
        ? { win: hourMs }
        : { from: untilMs - hourMs, to: untilMs + 1 }
  const [kind, setKind] = useState<EventKind | 'all'>('all')
  const [search, setSearch] = useState('')
  const isFiltered = kind !== 'all' || search !== ''
  const { value } = useView('past', {
    ...query,
    ...(kind !== 'all' && { kind }),
    ...(search !== '' && { search }),
  })
  const deaths = useMemo(
    () => (value === undefined || isFiltered ? [] : deathsIn(value)),
    [value, isFiltered],
  )
  const lines = [
    ...deaths.map(death => ({ id: `death ${death.fromMs}`, atMs: death.toMs, death })),
    ...Object.entries(value?.events ?? {}).flatMap(([id, event]) =>
      deaths.some(death => isPartOfTakeover(event, death)) ? [] : [{ id, atMs: event.atMs, event }],
    ),
  ].toSorted((one, other) => other.atMs - one.atMs)
  return (
    <section aria-label="Event history" className="flex min-h-0 flex-col">
      <Head
        title="Event history"
        aside={from !== undefined ? 'in this range' : untilMs === undefined ? 'last hour' : 'preceding hour'}
      />
      <div className="flex items-center gap-4 pt-1.5">
        {/* Native, because `Choice` would add 48 KB to the first page load. */}
        <select
          aria-label="Event type"
          value={kind}
          onChange={({ target }) => setKind(target.value as typeof kind)}
          className="h-[26px] rounded-control border border-edge bg-paper px-1"
        >
          {kinds.map(({ value, words }) => (
            <option key={value} value={value}>
              {words}
            </option>
          ))}
        </select>
        <input
          type="text"
          aria-label="Filter events"
          placeholder="Filter by node, group or text"
          maxLength={200}
          value={search}
          onChange={({ target }) => setSearch(target.value)}
          className="h-[26px] min-w-0 flex-1 rounded-control border border-edge bg-transparent px-2"
        />
      </div>
      <Outages outages={value?.outages} />
      <ul className="max-h-96 min-h-0 overflow-y-auto pt-1 min-[1210px]:max-h-none min-[1210px]:flex-1 min-[1210px]:basis-0">
        {lines.map(line => (
          <li key={line.id}>
            {'event' in line ? (
              <ExpandableEvent event={line.event} places={value?.groups ?? {}} />
            ) : (
              value !== undefined && <DeathLine death={line.death} past={value} />
            )}
          </li>
        ))}
        {value?.omittedEvents !== undefined && (
          <li className="py-1 text-ink2">
            {counted(value.omittedEvents, 'earlier event')} not shown. Use a filter, or select the oldest
            event.
          </li>
        )}
      </ul>
      {value === undefined && <Loading reading="Loading recordings" />}
      {value !== undefined && lines.length === 0 && (
        <Empty title={isFiltered ? 'No matching events.' : 'No events.'} />
      )}
    </section>
  )
}

/** Pinned above the events, so that neither a filter nor newer events hide them. */
function Outages({ outages = {} }: { readonly outages: PastView['outages'] }): ReactNode {
  const all = Object.values(outages).sort((one, other) => other.fromMs - one.fromMs)
  return (
    <>
      {all.slice(0, maxOutages).map(({ fromMs, outageFromMs = fromMs, title, cause, isOngoing }) => (
        <Link
          key={fromMs}
          to="/incidents"
          search={{ incident: fromMs }}
          title={cause}
          className="flex items-center gap-3 border-rule border-b py-1 hover:bg-wash"
        >
          <span className="w-14 shrink-0 text-ink2">{timeOfDay(outageFromMs)}</span>
          <Sign level="bad" />
          <span className="font-semibold underline underline-offset-2">{title}</span>
          <span className="ml-auto text-ink2">{isOngoing ? 'ongoing' : 'resolved'}</span>
        </Link>
      ))}
      {all.length > maxOutages && (
        <Link to="/incidents" className="py-1 underline underline-offset-2">
          {counted(all.length - maxOutages, 'earlier outage')}
        </Link>
      )}
    </>
  )
}

function ExpandableEvent({
  event,
  places,
}: {
  readonly event: EventView
  readonly places: PastView['groups']
}): ReactNode {
  const [isOpen, setOpen] = useState(false)
  return (
    <>
      <EventLine event={event} places={places} />
      {event.parts !== undefined && (
        <details
          onToggle={({ currentTarget }) => setOpen(currentTarget.open)}
          className="ml-2 border-rule2 border-l pl-3"
        >
          <summary className="cursor-pointer py-1 text-ink2">{counted(event.parts.length, 'event')}</summary>
          {isOpen &&
            event.parts
              .toReversed()
              .map(part => <EventLine key={`${part.atMs} ${part.text}`} event={part} places={places} />)}
        </details>
      )}
    </>
  )
}

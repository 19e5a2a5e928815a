/** What happened: the time, the mark of the score, the event in words, and why. A click shows the moment. */
import type { ReactNode } from 'react'
import type { EventView, Mark } from '../../server/history/events.ts'
import { useTimeSelection } from '../time-selection/selection.ts'
import { lookOf } from './groups.tsx'
import { timeOfDay } from './numbers.ts'

interface Props {
  readonly event: EventView
  /** By group. */
  readonly places: Readonly<Record<string, { readonly place: number }>>
}

export function EventLine({ event, places }: Props): ReactNode {
  const { show } = useTimeSelection()
  const { atMs, text, why, times, fromMs } = event
  return (
    <button
      type="button"
      className="flex min-h-[26px] w-full items-start gap-3 py-1 text-left hover:bg-wash"
      title={why === undefined ? text : `${text}: ${why}`}
      onClick={() => show({ at: Math.round(atMs) })}
    >
      <time className="w-14 shrink-0 text-ink2" dateTime={new Date(atMs).toISOString()}>
        {timeOfDay(atMs)}
      </time>
      <EventMark event={event} places={places} />
      <span className="min-w-0">
        {text}
        {times !== undefined && fromMs !== undefined && (
          <span className="ml-2 text-ink2">
            {times} times since {timeOfDay(fromMs)}
          </span>
        )}
        {why !== undefined && <span className="ml-3 text-ink3">{why}</span>}
      </span>
    </button>
  )
}

const shapes: Readonly<Record<Exclude<Mark, 'leads'>, string>> = {
  'gave up': 'M3 7h7M10.5 2v10',
  ended: 'm3 3 8 8m0-8-8 8',
  paused: 'M2 12 12 2M2 7l5-5m0 10 5-5',
  cut: 'M4.5 2v10M9.5 2v10',
  fault: 'M2 7h10',
  back: 'M2 7.5 5.5 11 12 3.5',
  note: 'M7 6v2',
}
const red: ReadonlySet<Mark> = new Set(['gave up', 'ended', 'cut', 'fault'])
const maxDots = 2

function EventMark({ event: { mark, groups = [] }, places }: Props): ReactNode {
  const dots = mark === 'leads' ? groups.slice(0, maxDots) : []
  return (
    <svg width="14" height="14" viewBox="0 0 14 14" aria-hidden="true" className="mt-0.5 shrink-0">
      {mark === 'leads' ? (
        dots.map((group, index) => (
          <circle
            key={group}
            cx={dots.length === 1 ? 7 : 4 + 6 * index}
            cy="7"
            r="3.5"
            fill={lookOf(places[group]?.place ?? 0).colour}
          />
        ))
      ) : (
        <path
          d={shapes[mark]}
          fill="none"
          strokeWidth="2"
          stroke={red.has(mark) ? 'var(--bad)' : 'var(--ink2)'}
        />
      )}
    </svg>
  )
}

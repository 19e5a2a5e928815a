/** Requests, found by a sentence; one of them as a waterfall, with everything that happened meanwhile. */
import { useParams } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import { Button } from '../../components/button.tsx'
import { counted, durationText, timeOfDay } from '../../components/numbers.ts'
import { Choice, Sentence } from '../../components/sentence.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'
import { maxWindowMs, useTimeSelection } from '../../time-selection/selection.ts'
import { RequestDots } from './request-dots.tsx'
import { RequestList } from './request-list.tsx'
import { RunWaterfall, Waterfall } from './waterfall.tsx'

const kinds = [
  { value: 'all', words: 'All requests' },
  { value: 'failed', words: 'Failed requests' },
] as const
const times = [60_000, 300_000, 900_000, 3_600_000, 86_400_000]
const durations = [0, 10, 50, 100, 500, 1_000]
const usual = { last: 300_000, over: 0 }

const lasting = (ms: number) =>
  ms >= 86_400_000 ? 'day' : ms >= 3_600_000 ? 'hour' : ms === 60_000 ? 'minute' : `${ms / 60_000} minutes`

function numberOf(text: string | undefined, known: readonly number[], fallback: number): number {
  return known.find(one => one === Number(text)) ?? fallback
}

export function Traces(): ReactNode {
  const { trace } = useParams({ strict: false })
  const { isLive, query, from, to } = useTimeSelection()
  const [{ only, last, over, near, about, type, scope }, choose] = useFilters<
    'only' | 'last' | 'over' | 'near' | 'about' | 'type' | 'scope'
  >()
  const key = String(about ?? '')
  const isFailed = only === 'failed'
  const lastMs = numberOf(last, times, usual.last)
  const slowerThanMs = isFailed ? 0 : numberOf(over, durations, usual.over)
  const isRange = from !== undefined && to !== undefined
  const time = isRange
    ? { at: to, lastMs: Math.min(Math.max(to - from, 1_000), maxWindowMs) }
    : { ...query, lastMs }
  const news = useView('requests', {
    ...time,
    slowerThanMs,
    ...(isFailed && { only: 'failed' }),
    ...(key !== '' && { about: key, type: String(type ?? '') || undefined }),
  })
  const rows = Object.values(news.value?.requests ?? {}).sort((one, other) => other.tookMs - one.tookMs)
  const isRun = trace !== undefined && scope === 'run'
  const shown = trace ?? rows[0]?.trace
  return (
    <div className="px-6 pt-3 pb-4">
      <div className="flex flex-wrap items-baseline gap-x-3 pb-2">
        <h1 className="sr-only">Traces</h1>
        <Sentence>
          <Choice
            label="Request filter"
            value={isFailed ? 'failed' : 'all'}
            options={kinds}
            choose={value => choose({ only: value === 'all' ? undefined : value })}
          />{' '}
          {isRange ? (
            `from ${timeOfDay(from)} to ${timeOfDay(to)}`
          ) : (
            <>
              in the last{' '}
              <Choice
                label="Time range"
                value={lastMs}
                options={times.map(value => ({ value, words: lasting(value) }))}
                choose={value => choose({ last: value === usual.last ? undefined : String(value) })}
              />
              {isLive ? '' : ` before ${timeOfDay(query.at ?? 0)}`}
            </>
          )}
          {!isFailed && (
            <>
              {' '}
              with{' '}
              <Choice
                label="Duration"
                value={slowerThanMs}
                options={durations.map(value => ({
                  value,
                  words: value === 0 ? 'any duration' : `a duration above ${durationText(value)}`,
                }))}
                choose={value => choose({ over: value === usual.over ? undefined : String(value) })}
              />
            </>
          )}
        </Sentence>
        {key !== '' && (
          <span className="wrap-anywhere">
            for {String(type ?? 'key')} <span className="font-code">{key}</span>{' '}
            <Button onClick={() => choose({ about: undefined, type: undefined })}>Show all keys</Button>
          </span>
        )}
        <span className="text-ink2">{news.value && counted(news.value.found, 'request')}</span>
      </div>
      <Losses />
      <div className="grid grid-cols-1 gap-x-11 gap-y-6 min-[1100px]:grid-cols-[464px_minmax(0,1fr)]">
        <div className="relative min-w-0 overflow-x-auto">
          <ViewBoundary news={news} reading="Loading requests" lines={14}>
            {view => <RequestList view={view} chosen={shown} opened={trace} />}
          </ViewBoundary>
        </div>
        <div className="min-w-0 border-rule min-[1100px]:-ml-5 min-[1100px]:border-l min-[1100px]:pl-5">
          {isRun && <RunWaterfall id={trace} />}
          {shown !== undefined && !isRun && (
            <Waterfall
              key={shown}
              id={shown}
              near={rows.find(row => row.trace === shown)?.atMs ?? (Number(near) || undefined)}
            />
          )}
        </div>
      </div>
      <RequestDots chosen={shown} rows={rows} />
    </div>
  )
}

/** Renders nothing while every request has its complete trace. */
function Losses(): ReactNode {
  const { value } = useView('traceLosses', {})
  if (value === undefined) return null
  const losses: readonly (readonly [count: number, noun: string, text: string])[] = [
    ...Object.entries(value.incomplete).map(
      ([why, count]) => [count, 'incomplete trace', `(${why})`] as const,
    ),
    [value.lostSpans, 'span', 'that the OTLP backend did not get or rejected'],
    [value.missedBlocks, 'block', 'of requests overwritten or erased before tracing'],
    [value.unstored, 'request', 'above the rate at which the built-in store keeps all traces'],
    [value.dropped, 'failed or sampled request', 'not stored'],
  ]
  const parts = losses.flatMap(([count, noun, text]) => (count > 0 ? `${counted(count, noun)} ${text}` : []))
  if (parts.length === 0) return null
  return (
    <p role="status" aria-label="Trace losses" className="pb-2 text-ink2">
      Since the dashboard started: {parts.join('; ')}.
    </p>
  )
}

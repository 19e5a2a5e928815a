/** The list of requests beside the open transactions, or the trace that the URL names. */
import { useParams } from '@tanstack/react-router'
import { type ReactNode, useState } from 'react'
import { Button } from '../../components/button.tsx'
import { counted, durationText, timeOfDay } from '../../components/numbers.ts'
import { OrderButton } from '../../components/order-button.tsx'
import { Choice, Sentence } from '../../components/sentence.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'
import { maxWindowMs, useTimeSelection } from '../../time-selection/selection.ts'
import { RequestTracePage } from '../request-trace/page.tsx'
import { OpenTransactions } from './open-transactions.tsx'
import { RequestDots } from './request-dots.tsx'
import { RequestList } from './request-list.tsx'
import { RunWaterfall } from './waterfall.tsx'

const kinds = [
  { value: 'all', words: 'All requests' },
  { value: 'failed', words: 'Failed requests' },
] as const
const orders = [
  { value: 'slowest', words: 'slowest first' },
  { value: 'newest', words: 'newest first' },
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
  const [{ scope }] = useFilters<'scope'>()
  if (trace === undefined) return <Requests />
  return scope === 'run' ? <RunWaterfall id={trace} /> : <RequestTracePage id={trace} />
}

function Requests(): ReactNode {
  const { isLive, query, from, to } = useTimeSelection()
  const [{ only, last, over, about, type, sort, function: named }, choose] = useFilters<
    'only' | 'last' | 'over' | 'about' | 'type' | 'sort' | 'function'
  >()
  const key = String(about ?? '')
  const functionName = String(named ?? '')
  const isFailed = only === 'failed'
  const lastMs = numberOf(last, times, usual.last)
  const slowerThanMs = isFailed ? 0 : numberOf(over, durations, usual.over)
  const isRange = from !== undefined && to !== undefined
  const time = isRange
    ? { at: to, lastMs: Math.min(Math.max(to - from, 1_000), maxWindowMs) }
    : { ...query, lastMs }
  const isNewest = sort === 'newest'
  const filter = {
    ...time,
    slowerThanMs,
    ...(isFailed && { only: 'failed' as const }),
    ...(isNewest && { order: 'newest' as const }),
    ...(functionName !== '' && { function: functionName }),
    ...(key !== '' && { about: key, type: String(type ?? '') || undefined }),
  }
  const [cursors, setCursors] = useCursors(JSON.stringify(filter))
  const news = useView('requests', { ...filter, before: cursors.at(-1) })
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
          {', '}
          <Choice
            label="Sort"
            value={isNewest ? 'newest' : 'slowest'}
            options={orders}
            choose={sort => choose({ sort })}
          />
        </Sentence>
        {functionName !== '' && (
          <span className="wrap-anywhere">
            of the function <span className="font-code">{functionName}</span>{' '}
            <Button onClick={() => choose({ function: undefined })}>Show all functions</Button>
          </span>
        )}
        {key !== '' && (
          <span className="wrap-anywhere">
            for {String(type ?? 'key')} <span className="font-code">{key}</span>{' '}
            <Button onClick={() => choose({ about: undefined, type: undefined })}>Show all keys</Button>
          </span>
        )}
        <span className="text-ink2">{news.value && !isNewest && counted(news.value.found, 'request')}</span>
        <div className="ml-auto flex flex-row-reverse gap-4">
          <OrderButton />
        </div>
      </div>
      <Losses />
      <div className="grid grid-cols-1 gap-x-11 gap-y-6 min-[1100px]:grid-cols-[minmax(0,1fr)_380px]">
        <div className="relative min-w-0 overflow-x-auto">
          <ViewBoundary news={news} reading="Loading requests" lines={14}>
            {view => <RequestList key={sort} view={view} isNewest={isNewest} />}
          </ViewBoundary>
          {isNewest && <Pager cursors={cursors} older={news.value?.older} setCursors={setCursors} />}
        </div>
        <OpenTransactions />
      </div>
      <RequestDots />
    </div>
  )
}

type Cursors = readonly string[]

/** The cursors of the pages after the first, up to the current one. A different `query` starts at the first page. */
function useCursors(query: string): readonly [Cursors, (cursors: Cursors) => void] {
  const [state, setState] = useState({ query, cursors: [] as Cursors })
  if (state.query !== query) setState({ query, cursors: [] })
  return [state.cursors, cursors => setState({ query, cursors })]
}

interface PagerProps {
  readonly cursors: Cursors
  readonly older: string | undefined
  readonly setCursors: (cursors: Cursors) => void
}

function Pager({ cursors, older, setCursors }: PagerProps): ReactNode {
  return (
    <nav aria-label="Pagination" className="flex items-center gap-2 pt-3">
      <Button disabled={cursors.length === 0} onClick={() => setCursors([])}>
        Newest
      </Button>
      <Button disabled={cursors.length === 0} onClick={() => setCursors(cursors.slice(0, -1))}>
        Newer
      </Button>
      <Button
        disabled={older === undefined}
        onClick={() => older !== undefined && setCursors([...cursors, older])}
      >
        Older
      </Button>
      <span className="text-ink2">Page {cursors.length + 1}</span>
    </nav>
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

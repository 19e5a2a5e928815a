/** The list of requests beside the open transactions, or the trace that the URL names. */
import { useParams } from '@tanstack/react-router'
import type { ReactNode } from 'react'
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
const times = [60_000, 300_000, 600_000, 900_000, 3_600_000, 86_400_000]
const durations = [0, 10, 50, 100, 500, 1_000]
const usual = { last: 300_000, over: 0 }

const lasting = (ms: number) =>
  ms >= 86_400_000 ? 'day' : ms >= 3_600_000 ? 'hour' : ms === 60_000 ? 'minute' : `${ms / 60_000} minutes`

export function Traces(): ReactNode {
  const { trace } = useParams({ strict: false })
  const [{ scope }] = useFilters('/traces/{-$trace}')
  if (trace === undefined) return <Requests />
  return scope === 'run' ? <RunWaterfall id={trace} /> : <RequestTracePage id={trace} />
}

function Requests(): ReactNode {
  const { isLive, query, from, to } = useTimeSelection()
  const [filters, setFilters] = useFilters('/traces/{-$trace}')
  const { only, last, over, about: key, type, sort, function: functionName, cursors } = filters
  const choose: typeof setFilters = changed => setFilters({ ...changed, page: undefined, cursors: undefined })
  const isFailed = only === 'failed'
  const lastMs = times.find(ms => ms === last) ?? usual.last
  const slowerThanMs = isFailed ? 0 : (durations.find(ms => ms === over) ?? usual.over)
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
    function: functionName,
    ...(key !== undefined && { about: key, type }),
  }
  const news = useView('requests', { ...filter, before: isNewest ? cursors?.at(-1) : undefined })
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
                choose={value => choose({ last: value === usual.last ? undefined : value })}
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
                choose={value => choose({ over: value === usual.over ? undefined : value })}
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
        {functionName !== undefined && (
          <span className="wrap-anywhere">
            of the function <span className="font-code">{functionName}</span>{' '}
            <Button onClick={() => choose({ function: undefined })}>Show all functions</Button>
          </span>
        )}
        {key !== undefined && (
          <span className="wrap-anywhere">
            for {type ?? 'key'} <span className="font-code">{key}</span>{' '}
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
          {isNewest && <Pager older={news.value?.older} />}
        </div>
        <OpenTransactions />
      </div>
      <RequestDots />
    </div>
  )
}

/** Limits the length of the URL. After this many pages, Newer returns to the first one. */
const maxCursors = 50

/** The URL holds the cursors of the pages up to the current one, so that Back returns to the same page. */
function Pager({ older }: { readonly older: string | undefined }): ReactNode {
  const [{ cursors = [], page: given = 2 }, setFilters] = useFilters('/traces/{-$trace}')
  const page = cursors.length === 0 ? 1 : given
  const setCursors = (next: readonly string[]): void =>
    setFilters({
      cursors: next.slice(-maxCursors),
      page: next.length === 0 ? undefined : page + next.length - cursors.length,
    })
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
      <span className="text-ink2">Page {page}</span>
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

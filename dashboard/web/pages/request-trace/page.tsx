/** `/traces/:id`: one request, from its arrival until the last group has the decision, and its spans. */
import { useNavigate } from '@tanstack/react-router'
import { type ReactNode, useEffect, useRef, useState } from 'react'
import type { RequestTrace as TraceView } from '../../../shared/request-trace/request-trace.ts'
import { Loading } from '../../components/panel.tsx'
import { useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'
import { visited } from '../../hooks/visited.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'
import { Waterfall } from '../traces/waterfall.tsx'
import { Head } from './head.tsx'
import { Narrative } from './narrative.tsx'
import { Picture } from './picture.tsx'

export function RequestTracePage({ id }: { readonly id: string }): ReactNode {
  const near = useInitialTime(id)
  const { value, problem } = useView('story', near === undefined ? { id } : { id, near })
  const trace = useLast(id, value)
  useTraceTime(id, value)
  const isLoaded = trace !== undefined
  useEffect(() => {
    if (isLoaded) visited('story')
  }, [isLoaded])
  if (trace === undefined) {
    return (
      <div className="px-6 py-3">
        <h1 className="text-title">Request trace</h1>
        {problem === undefined ? (
          <Loading reading="Loading recordings" lines={8} />
        ) : (
          // The trace store keeps the spans for longer than the nodes keep their recordings.
          <Waterfall id={id} near={near} />
        )}
      </div>
    )
  }
  return (
    <div className="px-6 pt-2.5 pb-4">
      <Head trace={trace} problem={problem} />
      <div className="mt-1 grid grid-cols-1 gap-x-9 gap-y-6 min-[1100px]:grid-cols-[minmax(0,1fr)_284px]">
        <Picture trace={trace} />
        <div className="relative pt-3 min-[1100px]:before:absolute min-[1100px]:before:inset-y-0 min-[1100px]:before:-left-[18px] min-[1100px]:before:border-rule min-[1100px]:before:border-l">
          <Narrative trace={trace} />
        </div>
      </div>
      {trace.ending !== 'running' && (
        <Waterfall id={isSpanId(id) ? id : trace.traceId} near={Math.floor(trace.beganAt)} />
      )}
    </div>
  )
}

/** It selects one of several requests with the same trace ID. */
function isSpanId(id: string): boolean {
  return /^[\da-f]{16}$/.test(id)
}

/** Redirects a finished transaction to its trace ID, which stays valid longer. Keeps the last value meanwhile. */
function useLast(id: string, value: TraceView | undefined): TraceView | undefined {
  const navigate = useNavigate()
  const last = useRef<TraceView>(undefined)
  if (value !== undefined) last.current = value
  const isOver = value !== undefined && value.ending !== 'running' && id.includes(':')
  const finalId = isOver ? value.traceId : undefined
  useEffect(() => {
    if (finalId === undefined) return
    void navigate({
      to: '/traces/{-$trace}',
      params: { trace: finalId },
      replace: true,
      search: ({ win, at }) => ({ win, at }),
      state: true,
    })
  }, [finalId, navigate])
  return value ?? (last.current?.traceId === id ? last.current : undefined)
}

/** The time in the URL when the trace was opened. Selecting another time does not reload the trace. */
function useInitialTime(id: string): number | undefined {
  const selection = useTimeSelection()
  const [{ near }] = useFilters('/traces/{-$trace}')
  const at = near ?? selection.at
  const [first, keep] = useState({ id, at })
  if (first.id !== id) keep({ id, at })
  return first.id === id ? first.at : at
}

/**
 * Selects the trace's time, unless the URL has one. A failure always selects its time, so that the header shows the status
 * that explains it. The user did not choose the time, so other pages go live again.
 */
function useTraceTime(id: string, trace: TraceView | undefined): void {
  const { isLive } = useTimeSelection()
  const navigate = useNavigate()
  const shown = useRef('')
  useEffect(() => {
    const hasFailed = ['not carried out', 'unknown', 'gone', 'failed'].includes(trace?.ending ?? '')
    if (trace === undefined || shown.current === `${id} ${hasFailed}`) return
    shown.current = `${id} ${hasFailed}`
    if (!isLive && !hasFailed) return
    // A request may begin before the fault that fails it.
    const at = trace.beganAt + (hasFailed ? trace.tookMs : 0)
    void navigate({
      to: '.',
      search: (before: object) => ({ ...before, from: undefined, to: undefined, at: Math.round(at) }),
      state: { isOfStory: true },
      replace: true,
    })
  }, [id, trace, isLive, navigate])
}

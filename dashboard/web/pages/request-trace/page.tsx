/** `/transactions/:id`: the story of one request, from its arrival until its last group has heard the decision. */
import { useNavigate, useParams } from '@tanstack/react-router'
import { type ReactNode, useEffect, useRef, useState } from 'react'
import type { Story as StoryView } from '../../../shared/request-trace/request-trace.ts'
import { Loading, Problem } from '../../components/panel.tsx'
import { useView } from '../../feed/index.ts'
import { visited } from '../../hooks/visited.ts'
import { useMoment } from '../../time-selection/selection.ts'
import { Head } from './head.tsx'
import { Telling } from './narrative.tsx'
import { Picture } from './picture.tsx'

export function Story(): ReactNode {
  const { id = '' } = useParams({ strict: false })
  const near = useFirstMoment(id)
  const { value, problem } = useView('story', near === undefined ? { id } : { id, near })
  const story = useLast(id, value)
  useOwnMoment(id, value?.beganAt)
  const isTold = story !== undefined
  useEffect(() => {
    if (isTold) visited('story')
  }, [isTold])
  if (story === undefined) {
    return (
      <div className="px-6 py-3">
        <h1 className="text-title">Request trace</h1>
        {problem === undefined ? (
          <Loading reading="Loading recordings" lines={8} />
        ) : (
          <Problem title="This request trace is unavailable.">{problem}</Problem>
        )}
      </div>
    )
  }
  return (
    <div className="px-6 pt-2.5">
      <Head story={story} problem={problem} />
      <div className="mt-1 grid grid-cols-1 gap-x-9 gap-y-6 min-[1100px]:grid-cols-[minmax(0,1fr)_284px]">
        <Picture story={story} />
        <div className="relative pt-3 min-[1100px]:before:absolute min-[1100px]:before:inset-y-0 min-[1100px]:before:-left-[18px] min-[1100px]:before:border-rule min-[1100px]:before:border-l">
          <Telling story={story} />
        </div>
      </div>
    </div>
  )
}

/** A transaction that has ended is found by its trace for longer. Until that is read, the page stays as it is. */
function useLast(id: string, value: StoryView | undefined): StoryView | undefined {
  const navigate = useNavigate()
  const last = useRef<StoryView>(undefined)
  if (value !== undefined) last.current = value
  const isOver = value !== undefined && value.ending !== 'running' && id.includes(':')
  const trace = isOver ? value.traceId : undefined
  useEffect(() => {
    if (trace === undefined) return
    void navigate({
      to: '/transactions/$id',
      params: { id: trace },
      replace: true,
      search: ({ win, at }) => ({ win, at }),
      state: true,
    })
  }, [trace, navigate])
  return value ?? (last.current?.traceId === id ? last.current : undefined)
}

/** The moment with which the address came. The reader may look at others without reading the story again. */
function useFirstMoment(id: string): number | undefined {
  const { at } = useMoment()
  const [first, keep] = useState({ id, at })
  if (first.id !== id) keep({ id, at })
  return first.id === id ? first.at : at
}

/**
 * The page shows the moment of its story, unless the address names another one. Nobody has chosen that moment, so other
 * pages go back to the present.
 */
function useOwnMoment(id: string, beganAt: number | undefined): void {
  const { isLive } = useMoment()
  const navigate = useNavigate()
  const shown = useRef('')
  useEffect(() => {
    if (beganAt === undefined || shown.current === id) return
    shown.current = id
    if (!isLive) return
    void navigate({
      to: '.',
      search: (before: object) => ({ ...before, at: Math.round(beganAt) }),
      state: { isOfStory: true },
      replace: true,
    })
  }, [id, beganAt, isLive, navigate])
}

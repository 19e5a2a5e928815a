/**
 * Around every page: where one can go, how the cluster is, and the score at the floor. In a window too low for all of
 * them, as at 200 % zoom, they scroll together.
 */
import { Outlet, useRouterState } from '@tanstack/react-router'
import { type ReactNode, useEffect } from 'react'
import type { PastView } from '../../server/history/past.view.ts'
import { counted, timeOfDay } from '../components/numbers.ts'
import { Reports } from '../components/report.tsx'
import { useSilence, useView } from '../feed/index.ts'
import { maxDetailedNodes } from '../pages/live/map/geometry.ts'
import { deathsIn, deathWords } from '../pages/live/takeover/deaths.ts'
import { TimelineProvider, useTimeline } from '../timeline/context.tsx'
import { Timeline } from '../timeline/timeline.tsx'
import { Header } from './header.tsx'
import { RunNotice } from './saga-notice.tsx'
import { SourceNotice } from './source-notice.tsx'

/** Nobody should take the past for the present. A story has a time of its own. */
function PastNote(): ReactNode {
  const { selection, goLive, past } = useTimeline()
  const { isLive, at, from, to } = selection
  const isOfStory = useRouterState({ select: ({ location }) => location.state.isOfStory === true })
  const { value: overview } = useView('overview')
  const shownMs = at ?? from
  if (isLive || isOfStory || shownMs === undefined || overview?.recorded !== undefined) return null
  return (
    <div role="status" className="flex h-8 shrink-0 items-center gap-3 bg-ink px-6 text-paper">
      <span>
        Showing{' '}
        <span className="font-semibold">
          {to === undefined || to - shownMs < 1_000
            ? timeOfDay(shownMs)
            : `${timeOfDay(shownMs)} to ${timeOfDay(to)}`}
        </span>
      </span>
      <button type="button" className="shrink-0 font-semibold underline underline-offset-2" onClick={goLive}>
        Go live
      </button>
      {to !== undefined && past !== undefined && (
        <span className="ml-auto truncate">{whatHappened(past, shownMs, to)}</span>
      )}
    </div>
  )
}

/** The events of a range, with what became of leaders that died. */
function whatHappened(past: PastView, fromMs: number, toMs: number): string {
  const isInside = (atMs: number) => atMs >= fromMs && atMs <= toMs
  const deaths = deathsIn(past).filter(death => isInside(death.fromMs))
  const events = Object.values(past.events).filter(({ atMs }) => isInside(atMs))
  if (events.length === 0) return 'No events in this range.'
  const words = deaths.length > 0 ? deaths.map(deathWords) : [`${events.at(-1)?.text}.`]
  const more = events.length - 1
  return `${words.join(' ')}${more > 0 && deaths.length === 0 ? ` And ${counted(more, 'more event')}.` : ''}`
}

/** The tab of the browser says how the cluster is, too. */
function useTab(): void {
  const { value } = useView('overview')
  const silence = useSilence()
  const { level, headline } = value?.verdict ?? { level: 'fine', headline: '' }
  const isLost = silence !== undefined
  const words = isLost ? 'Disconnected' : headline.replace(/\.$/, '')
  const colour = isLost ? tabColours.warn : tabColours[level]
  useEffect(() => {
    document.title = words === '' ? 'Synod' : `${words} · Synod`
    const icon = document.querySelector<HTMLLinkElement>('link[rel=icon]')
    const sign = level === 'fine' && !isLost ? 'M4 8.5 7 11.5 12.5 5' : 'M8 3.5v6M8 11v2'
    const drawing = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16"><rect width="16" height="16" rx="2" fill="${colour}"/><path d="${sign}" fill="none" stroke="white" stroke-width="2"/></svg>`
    if (icon !== null) icon.href = `data:image/svg+xml,${encodeURIComponent(drawing)}`
  }, [words, colour, level, isLost])
}

/** The same in both schemes, because the browser chooses the ground. */
const tabColours = { fine: '#4a545a', warn: '#c5871b', bad: '#c2300f' } as const

export function Shell(): ReactNode {
  useTab()
  const nodeCount = Object.keys(useView('overview').value?.nodes ?? {}).length
  const path = useRouterState({ select: ({ location }) => location.pathname })
  return (
    <div className="flex h-full min-w-80 flex-col [@media(max-height:500px)]:h-auto [@media(max-height:500px)]:min-h-full">
      <Reports>
        <TimelineProvider>
          <Header />
          <PastNote />
          {path !== '/lab' && <SourceNotice hasHeadline={path === '/'} />}
          <RunNotice />
          <main className="min-h-0 flex-1 overflow-y-auto">
            <Outlet />
          </main>
          {/* Two runs on one page would raise the question which is real. */}
          {path !== '/lab' && <Timeline isTall={path === '/' && nodeCount <= maxDetailedNodes} />}
        </TimelineProvider>
      </Reports>
    </div>
  )
}

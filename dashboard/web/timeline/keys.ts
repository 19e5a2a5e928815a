import { useKeys } from '../keys/keys.ts'
import { useTimeline } from './context.tsx'

const zoomStep = 1.5

export function useTimelineKeys(): void {
  const { past, selection, edgeMs, isFollowing, goLive, zoom } = useTimeline()
  const isLive = selection.isLive && isFollowing
  const shownMs = selection.at ?? selection.from ?? edgeMs()
  const events = Object.values(past?.events ?? {}).map(({ atMs }) => atMs)
  const show = (at: number | undefined) => {
    if (at !== undefined) selection.show({ at })
  }
  useKeys([
    {
      key: ' ',
      words: 'pause the timeline, or go live',
      act: () => (isLive ? show(Math.round(edgeMs())) : goLive()),
    },
    { key: 'ArrowLeft', words: 'previous event', act: () => show(events.findLast(atMs => atMs < shownMs)) },
    { key: 'ArrowRight', words: 'next event', act: () => show(events.find(atMs => atMs > shownMs)) },
    { key: '+', words: 'zoom in', act: () => zoom(1 / zoomStep, shownMs) },
    { key: '-', words: 'zoom out', act: () => zoom(zoomStep, shownMs) },
  ])
}

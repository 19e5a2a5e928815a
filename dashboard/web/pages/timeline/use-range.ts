import { useEffect, useState } from 'react'
import { useTimeline } from '../../timeline/context.tsx'
import type { Span } from '../../timeline/spans.ts'
import { closeTo, deathsIn } from '../live/takeover/deaths.ts'
import { idleRange, type RangeQuery, rangeOf, zoomedRange } from './range.ts'

export interface Range extends Span {
  /** The page is live, and the cluster is idle. */
  readonly isQuiet: boolean
  readonly zoom: (atMs: number, factor: number) => void
  readonly move: (byMs: number) => void
  readonly choose: (range: Span) => void
}

/** The URL is updated once the wheel has stopped. */
const debounceMs = 300
const spanOf = ({ from, to }: RangeQuery): Span => ({ fromMs: from, toMs: to })
const exact = (ms: number) => Math.round(ms * 1_000) / 1_000

export function useRange(): Range {
  const { selection, edgeMs, past } = useTimeline()
  const { at, from, to, show } = selection
  const [pending, setPending] = useState<Span>()
  const key = `${at} ${from} ${to}`
  const [seen, setSeen] = useState(key)
  if (seen !== key) {
    setSeen(key)
    setPending(undefined)
  }
  useEffect(() => {
    if (pending === undefined) return
    const timer = setTimeout(() => show({ from: pending.fromMs, to: pending.toMs }, false), debounceMs)
    return () => clearTimeout(timer)
  }, [pending, show])
  const selected = rangeOf(selection, edgeMs())
  const quiet = selection.isLive && past !== undefined ? idleRange(past, selected) : undefined
  const death = past && deathsIn(past).at(-1)
  // An idle cluster shows its last activity or crash.
  const last =
    quiet !== undefined && death !== undefined && death.fromMs > quiet.fromMs ? spanOf(closeTo(death)) : quiet
  const range = pending ?? last ?? selected
  const { fromMs, toMs } = range
  return {
    fromMs,
    toMs,
    isQuiet: quiet !== undefined,
    zoom(atMs, factor) {
      const next = zoomedRange(range, atMs, factor)
      setPending({ fromMs: exact(next.fromMs), toMs: exact(next.toMs) })
    },
    move: byMs => setPending({ fromMs: exact(fromMs + byMs), toMs: exact(toMs + byMs) }),
    choose: next => show({ from: exact(next.fromMs), to: exact(next.toMs) }),
  }
}

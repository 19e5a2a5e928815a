import { useEffect, useState } from 'react'
import { useScore } from '../../timeline/context.tsx'
import type { Span } from '../../timeline/spans.ts'
import { closeTo, deathsIn } from '../live/takeover/deaths.ts'
import { quietRange, rangeOf, zoomedRange } from './range.ts'

export interface Range extends Span {
  /** The page is live, and no request is served now. */
  readonly isQuiet: boolean
  readonly zoom: (atMs: number, factor: number) => void
  readonly move: (byMs: number) => void
  readonly choose: (range: Span) => void
}

/** The address gets the range when the wheel has come to rest. */
const settledMs = 300
const spanOf = ({ from, to }: { readonly from: number; readonly to: number }): Span => ({
  fromMs: from,
  toMs: to,
})
const exact = (ms: number) => Math.round(ms * 1_000) / 1_000

export function useRange(): Range {
  const { moment, edgeMs, past } = useScore()
  const { at, from, to, show } = moment
  const [turned, turn] = useState<Span>()
  const key = `${at} ${from} ${to}`
  const [seen, setSeen] = useState(key)
  if (seen !== key) {
    setSeen(key)
    turn(undefined)
  }
  useEffect(() => {
    if (turned === undefined) return
    const timer = setTimeout(() => show({ from: turned.fromMs, to: turned.toMs }, false), settledMs)
    return () => clearTimeout(timer)
  }, [turned, show])
  const usual = rangeOf(moment, edgeMs())
  const quiet = moment.isLive && past !== undefined ? quietRange(past, usual) : undefined
  const death = past && deathsIn(past).at(-1)
  // At rest, the page shows the last thing that is worth a look.
  const last =
    quiet !== undefined && death !== undefined && death.fromMs > quiet.fromMs ? spanOf(closeTo(death)) : quiet
  const range = turned ?? last ?? usual
  const { fromMs, toMs } = range
  return {
    fromMs,
    toMs,
    isQuiet: quiet !== undefined,
    zoom(atMs, factor) {
      const next = zoomedRange(range, atMs, factor)
      turn({ fromMs: exact(next.fromMs), toMs: exact(next.toMs) })
    },
    move: byMs => turn({ fromMs: exact(fromMs + byMs), toMs: exact(toMs + byMs) }),
    choose: next => show({ from: exact(next.fromMs), to: exact(next.toMs) }),
  }
}

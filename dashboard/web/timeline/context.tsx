/** The part of time that the score shows, and what is known about it. The page's own rows share its axis. */
import {
  createContext,
  type ReactNode,
  useCallback,
  useContext,
  useEffect,
  useMemo,
  useRef,
  useState,
} from 'react'
import type { PastView } from '../../server/history/past.view.ts'
import { useSilence, useView } from '../feed/index.ts'
import { longestWindowMs, type Moment, shortestWindowMs, useMoment } from '../time-selection/selection.ts'
import { askedFor } from './asked.ts'
import { type Axis, zoomed } from './axis.ts'
import { ClusterClock } from './clock.ts'

export interface Score {
  readonly axis: Axis
  /** Undefined until it was read for the first time. */
  readonly past: PastView | undefined
  /** Why it cannot be read now. */
  readonly problem: string | undefined
  readonly moment: Moment
  /** The right edge moves with the present. */
  readonly isFollowing: boolean
  /** By the cluster's clock. */
  readonly nowMs: () => number
  /** The time at the right edge. */
  readonly edgeMs: () => number
  readonly setWidth: (width: number) => void
  /** The place for rows of the page. */
  readonly slot: HTMLElement | null
  readonly setSlot: (slot: HTMLElement | null) => void
  readonly goLive: () => void
  /** `atMs` stays where it is. */
  readonly zoom: (factor: number, atMs?: number) => void
  readonly move: (byMs: number) => void
}

/** News of the last second are on their way, so the score ends here. */
const behindMs = 1_000
const settledMs = 300

const Context = createContext<Score | undefined>(undefined)

export function useScore(): Score {
  const score = useContext(Context)
  if (score === undefined) throw new Error('this component must be inside a timeline provider')
  return score
}

export function ScoreProvider({ children }: { readonly children: ReactNode }): ReactNode {
  const moment = useMoment()
  const [clock] = useState(() => new ClusterClock())
  const [width, setWidth] = useState(1_000)
  const [slot, setSlot] = useState<HTMLElement | null>(null)
  const { windowMs, widen } = useWindow(moment)
  const presentMs = useCallback(() => clock.nowMs - behindMs, [clock])
  const { heldMs, hold } = useHeld(moment, windowMs, presentMs)
  const { value, problem } = useView('past', askedFor(windowMs, heldMs))
  // While another part is read, the last one stays.
  const last = useRef<PastView>(undefined)
  if (value !== undefined && value !== last.current) {
    last.current = value
    if (heldMs === undefined) clock.hear(value.nowMs)
  }
  const silence = useSilence()
  const rightMs = useRight(heldMs, windowMs, presentMs)
  const axis = useMemo(() => ({ rightMs, windowMs, width }), [rightMs, windowMs, width])
  const past = last.current
  const edgeMs = useCallback(() => heldMs ?? presentMs(), [heldMs, presentMs])
  // biome-ignore lint/correctness/useExhaustiveDependencies: while nothing is heard, time passes all the same
  const score = useMemo((): Score => {
    return {
      axis,
      past,
      problem,
      moment,
      isFollowing: heldMs === undefined,
      nowMs: () => clock.nowMs,
      edgeMs,
      setWidth,
      slot,
      setSlot,
      goLive() {
        hold(undefined)
        if (!moment.isLive) moment.goLive()
      },
      zoom(factor, atMs = edgeMs()) {
        const next = Math.min(Math.max(windowMs * factor, shortestWindowMs), longestWindowMs)
        const toMs = edgeMs()
        widen(next)
        if (heldMs !== undefined) hold(zoomed({ fromMs: toMs - windowMs, toMs }, atMs, next).toMs)
      },
      move: byMs => hold(edgeMs() + byMs),
    }
  }, [silence, axis, past, slot, problem, moment, heldMs, hold, windowMs, widen, clock, edgeMs])
  return <Context value={score}>{children}</Context>
}

/** The address gets the width when zooming has come to rest. */
function useWindow(moment: Moment): {
  readonly windowMs: number
  readonly widen: (windowMs: number) => void
} {
  const [zoomedMs, widen] = useState<number>()
  const [keptMs, setKept] = useState(moment.windowMs)
  const { widen: keep } = moment
  if (moment.windowMs !== keptMs) {
    setKept(moment.windowMs)
    widen(undefined)
  }
  useEffect(() => {
    if (zoomedMs === undefined) return
    const timer = setTimeout(() => keep(zoomedMs), settledMs)
    return () => clearTimeout(timer)
  }, [zoomedMs, keep])
  return { windowMs: zoomedMs ?? moment.windowMs, widen }
}

/** The right edge of a score that does not follow the present. A moment that the page shows is always in sight. */
function useHeld(moment: Moment, windowMs: number, presentMs: () => number) {
  const { at, from = at, to = at } = moment
  const shown = `${from} ${to}`
  const [seen, setSeen] = useState('undefined undefined')
  const [heldMs, setHeld] = useState<number>()
  if (shown !== seen) {
    setSeen(shown)
    if (from === undefined || to === undefined) setHeld(undefined)
    else {
      const rightMs = heldMs ?? presentMs()
      const isInSight = from >= rightMs - windowMs && to <= rightMs
      setHeld(isInSight ? rightMs : Math.min(presentMs(), (from + to + windowMs) / 2))
    }
  }
  const hold = useCallback(
    (toMs: number | undefined) => {
      // Moved back to the present, a live page follows it again.
      const isPresent = toMs !== undefined && toMs >= presentMs()
      setHeld(isPresent ? (moment.isLive ? undefined : presentMs()) : toMs)
    },
    [moment.isLive, presentMs],
  )
  return { heldMs, hold }
}

/** Where pixel 0 is. Everything is drawn again only once in the time that crosses the window. */
function useRight(heldMs: number | undefined, windowMs: number, presentMs: () => number): number {
  const [epochMs, begin] = useState(presentMs)
  if (heldMs !== undefined) return heldMs
  const edgeMs = presentMs()
  if (edgeMs - epochMs > windowMs || edgeMs < epochMs) begin(edgeMs)
  return epochMs
}

/** The timeline's visible range and its history. A page's own rows share the axis. */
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
import {
  maxWindowMs,
  minWindowMs,
  type TimeSelection,
  useTimeSelection,
} from '../time-selection/selection.ts'
import { historyQueryFor } from './asked.ts'
import { type Axis, zoomed } from './axis.ts'
import { ClusterClock } from './clock.ts'

export interface TimelineState {
  readonly axis: Axis
  /** Undefined until the history has loaded. */
  readonly past: PastView | undefined
  /** Why the history cannot be read now. */
  readonly problem: string | undefined
  readonly selection: TimeSelection
  /** The right edge moves with the present. */
  readonly isFollowing: boolean
  /** By the cluster's clock. */
  readonly nowMs: () => number
  /** The time at the right edge. */
  readonly edgeMs: () => number
  readonly setWidth: (width: number) => void
  /** The portal target for the page's rows. */
  readonly slot: HTMLElement | null
  readonly setSlot: (slot: HTMLElement | null) => void
  readonly goLive: () => void
  /** `atMs` stays where it is. */
  readonly zoom: (factor: number, atMs?: number) => void
  readonly move: (byMs: number) => void
}

/** The data of the last second is still in flight, so the timeline ends before it. */
const behindMs = 1_000
const debounceMs = 300

const Context = createContext<TimelineState | undefined>(undefined)

export function useTimeline(): TimelineState {
  const timeline = useContext(Context)
  if (timeline === undefined) throw new Error('this component must be inside a timeline provider')
  return timeline
}

export function TimelineProvider({ children }: { readonly children: ReactNode }): ReactNode {
  const selection = useTimeSelection()
  const [clock] = useState(() => new ClusterClock())
  const [width, setWidth] = useState(1_000)
  const [slot, setSlot] = useState<HTMLElement | null>(null)
  const { windowMs, widen } = useWindow(selection)
  const presentMs = useCallback(() => clock.nowMs - behindMs, [clock])
  const { heldMs, hold } = useHeld(selection, windowMs, presentMs)
  const { value, problem } = useView('past', historyQueryFor(windowMs, heldMs))
  // The previous range stays visible while the next one loads.
  const last = useRef<PastView>(undefined)
  if (value !== undefined && value !== last.current) {
    last.current = value
    if (heldMs === undefined) clock.synchronize(value.nowMs)
  }
  const silence = useSilence()
  const rightMs = useRight(heldMs, windowMs, presentMs)
  const axis = useMemo(() => ({ rightMs, windowMs, width }), [rightMs, windowMs, width])
  const past = last.current
  const edgeMs = useCallback(() => heldMs ?? presentMs(), [heldMs, presentMs])
  // biome-ignore lint/correctness/useExhaustiveDependencies: time passes even while no updates arrive
  const timeline = useMemo((): TimelineState => {
    return {
      axis,
      past,
      problem,
      selection,
      isFollowing: heldMs === undefined,
      nowMs: () => clock.nowMs,
      edgeMs,
      setWidth,
      slot,
      setSlot,
      goLive() {
        hold(undefined)
        if (!selection.isLive) selection.goLive()
      },
      zoom(factor, atMs = edgeMs()) {
        const next = Math.min(Math.max(windowMs * factor, minWindowMs), maxWindowMs)
        const toMs = edgeMs()
        widen(next)
        if (heldMs !== undefined) hold(zoomed({ fromMs: toMs - windowMs, toMs }, atMs, next).toMs)
      },
      move: byMs => hold(edgeMs() + byMs),
    }
  }, [silence, axis, past, slot, problem, selection, heldMs, hold, windowMs, widen, clock, edgeMs])
  return <Context value={timeline}>{children}</Context>
}

/** Writes the width to the URL once zooming has stopped. */
function useWindow(selection: TimeSelection): {
  readonly windowMs: number
  readonly widen: (windowMs: number) => void
} {
  const [zoomedMs, widen] = useState<number>()
  const [previousWindowMs, setPreviousWindowMs] = useState(selection.windowMs)
  const { widen: keep } = selection
  if (selection.windowMs !== previousWindowMs) {
    setPreviousWindowMs(selection.windowMs)
    widen(undefined)
  }
  useEffect(() => {
    if (zoomedMs === undefined) return
    const timer = setTimeout(() => keep(zoomedMs), debounceMs)
    return () => clearTimeout(timer)
  }, [zoomedMs, keep])
  return { windowMs: zoomedMs ?? selection.windowMs, widen }
}

/** The right edge of a paused timeline. It moves to keep the selection visible. */
function useHeld(selection: TimeSelection, windowMs: number, presentMs: () => number) {
  const { at, from = at, to = at } = selection
  const shown = `${from} ${to}`
  const [seen, setSeen] = useState('undefined undefined')
  const [heldMs, setHeld] = useState<number>()
  if (shown !== seen) {
    setSeen(shown)
    if (from === undefined || to === undefined) setHeld(undefined)
    else {
      const rightMs = heldMs ?? presentMs()
      const isVisible = from >= rightMs - windowMs && to <= rightMs
      setHeld(isVisible ? rightMs : Math.min(presentMs(), (from + to + windowMs) / 2))
    }
  }
  const hold = useCallback(
    (toMs: number | undefined) => {
      // A live page that is panned back to the present follows it again.
      const isPresent = toMs !== undefined && toMs >= presentMs()
      setHeld(isPresent ? (selection.isLive ? undefined : presentMs()) : toMs)
    },
    [selection.isLive, presentMs],
  )
  return { heldMs, hold }
}

/** The time at pixel 0. It changes, which redraws everything, only once per window width. */
function useRight(heldMs: number | undefined, windowMs: number, presentMs: () => number): number {
  const [epochMs, setEpoch] = useState(presentMs)
  if (heldMs !== undefined) return heldMs
  const edgeMs = presentMs()
  if (edgeMs - epochMs > windowMs || edgeMs < epochMs) setEpoch(edgeMs)
  return epochMs
}

/** `/score`: a time slice of the timeline, with the nodes' messages and fsyncs. */
import { type MessageKind, messageKinds, type TimeSlice } from '@synod/cluster/recording'
import { type ReactNode, useEffect, useMemo, useRef } from 'react'
import type { PastView } from '../../../server/history/past.view.ts'
import type { TimeSliceView } from '../../../server/history/time-slice.view.ts'
import { inDisplayOrder } from '../../components/display-order.ts'
import { durationText, exactTime, timeOfDay } from '../../components/numbers.ts'
import { OrderButton } from '../../components/order-button.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'
import { visited } from '../../hooks/visited.ts'
import { useTimeline } from '../../timeline/context.tsx'
import { Filters } from './filters.tsx'
import { takeOverIn, takeOversIn, takeOverText } from './landmarks.ts'
import { Legend } from './legend.tsx'
import { Picture } from './picture.tsx'
import { type RangeQuery, sliceQueryFor } from './range.ts'
import { defaultLanes } from './scene.ts'
import { type Range, useRange } from './use-range.ts'

const defaultKinds: readonly MessageKind[] = ['replication', 'elections', 'groups']
/** A longer range shows only the groups of its takeover by default. */
const longRangeMs = 300

export function TimelinePage(): ReactNode {
  const { selection } = useTimeline()
  const past = usePast()
  const range = useRange()
  const [filters, choose] = useFilters('/score')
  const { fromMs, toMs } = range
  const takeOvers = useMemo(() => (past === undefined ? [] : takeOversIn(past)), [past])
  const shown = takeOverIn(takeOvers, fromMs, toMs)
  const isDeath = shown?.isDeath === true
  useEffect(() => {
    if (isDeath) visited('takeover')
  }, [isDeath])
  const all = useMemo(() => inDisplayOrder(past?.groups ?? {}), [past?.groups])
  const query = sliceQueryFor(range)
  const isLong = toMs - fromMs > longRangeMs
  const defaultGroups = shown !== undefined && isLong && query !== undefined ? shown.groups : all
  const names = (filters.groups ?? defaultGroups).join()
  const groups = useMemo(() => all.filter(group => names.split(',').includes(group)), [all, names])
  const kinds = kindsIn(filters.kinds)
  return (
    <div className="px-6 pt-3">
      <div className="flex flex-wrap items-baseline gap-x-4">
        <h1 className="text-title">{shown === undefined ? 'Messages between nodes' : takeOverText(shown)}</h1>
        <span className="whitespace-nowrap text-ink2 text-lead">
          {selection.isLive && !range.isQuiet
            ? 'just now'
            : toMs - fromMs < 2_000
              ? exactTime(fromMs)
              : timeOfDay(fromMs)}
          , {durationText(toMs - fromMs)}
        </span>
        <Filters
          all={all}
          places={past?.groups ?? {}}
          groups={groups}
          kinds={kinds}
          choose={chosen => choose({ groups, kinds, ...chosen })}
        />
      </div>
      {range.isQuiet && (
        <div className="mt-2 flex flex-wrap items-center gap-3">
          <p className="text-ink2">The cluster is idle now. The diagram updates with the next write.</p>
          <OrderButton />
        </div>
      )}
      {past !== undefined && query !== undefined && (
        <Messages
          query={query}
          kinds={kinds}
          groups={groups}
          isChosen={filters.groups !== undefined}
          range={range}
        />
      )}
      {past !== undefined && query === undefined && (
        <Picture past={past} slice={emptySlice(past)} range={range} groups={groups} />
      )}
      <Legend
        groups={groups}
        vrGroups={past?.vrGroups ?? []}
        hasVotes={past?.replicaSets !== undefined}
        takeOvers={takeOvers}
        show={range.choose}
      />
    </div>
  )
}

/** The replica sets of quorum keyspaces get lanes, as groups do. */
function usePast(): PastView | undefined {
  const { past } = useTimeline()
  return useMemo(() => {
    if (past?.replicaSets === undefined) return past
    return { ...past, groups: { ...past.groups, ...past.replicaSets } }
  }, [past])
}

function kindsIn(names: readonly string[] = []): readonly MessageKind[] {
  const chosen = messageKinds.filter(kind => names.includes(kind))
  return chosen.length === 0 ? defaultKinds : chosen
}

/** A long range shows only leadership and events. */
function emptySlice({ nodes }: PastView): TimeSlice {
  return {
    messages: [],
    fsyncs: [],
    choices: [],
    quorums: [],
    oneIn: 1,
    leftOut: 0,
    unsent: 0,
    recorded: Object.keys(nodes),
    errorMs: 0,
  }
}

interface Shown {
  readonly slice: TimeSliceView
  readonly range: Range
}

interface MessagesProps {
  readonly query: RangeQuery
  readonly kinds: readonly MessageKind[]
  readonly groups: readonly string[]
  /** The user has chosen the groups. */
  readonly isChosen: boolean
  readonly range: Range
}

function Messages({ query, kinds, groups, isChosen, range }: MessagesProps): ReactNode {
  const { selection } = useTimeline()
  const past = usePast()
  const news = useView('closeup', { ...query, kinds: [...kinds], groups: [...groups] })
  const last = useRef<Shown>(undefined)
  if (news.value !== undefined) last.current = { slice: news.value, range }
  // The previous slice stays visible while the next one loads.
  const previous = news.value === undefined && news.problem === undefined ? last.current : undefined
  const shown = previous?.slice ?? news.value
  const lanes = useMemo(
    () => (isChosen || shown === undefined ? groups : defaultLanes(shown, groups)),
    [isChosen, shown, groups],
  )
  return (
    <ViewBoundary
      news={previous === undefined ? news : { value: previous.slice }}
      reading="Loading recordings"
      lines={12}
    >
      {slice =>
        past !== undefined && (
          <Picture
            past={past}
            slice={slice}
            range={selection.isLive && previous !== undefined ? previous.range : range}
            groups={lanes}
          />
        )
      }
    </ViewBoundary>
  )
}

/** The score from close: what the nodes said to each other, and what their disks did. */
import { type Closeup, type MessageKind, messageKinds } from '@synod/cluster/recording'
import { type ReactNode, useEffect, useMemo, useRef } from 'react'
import type { PastView } from '../../../server/history/past.view.ts'
import type { CloseupView } from '../../../server/history/time-slice.view.ts'
import { durationText, exactTime, timeOfDay } from '../../components/numbers.ts'
import { OrderButton } from '../../components/order-button.tsx'
import { Seen } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'
import { visited } from '../../hooks/visited.ts'
import { useScore } from '../../timeline/context.tsx'
import { Filters } from './filters.tsx'
import { takeOverIn, takeOversIn, takeOverWords } from './landmarks.ts'
import { Legend } from './legend.tsx'
import { Picture } from './picture.tsx'
import { askedAround } from './range.ts'
import { usualLanes } from './scene.ts'
import { type Range, useRange } from './use-range.ts'

const usualKinds: readonly MessageKind[] = ['replication', 'elections', 'groups']
/** Of a longer time, the groups that it is about are enough. */
const manyMs = 300

export function ScorePage(): ReactNode {
  const { moment } = useScore()
  const past = usePast()
  const range = useRange()
  const [filters, choose] = useFilters<'groups' | 'kinds'>()
  const { fromMs, toMs } = range
  const takeOvers = useMemo(() => (past === undefined ? [] : takeOversIn(past)), [past])
  const shown = takeOverIn(takeOvers, fromMs, toMs)
  const isDeath = shown?.isDeath === true
  useEffect(() => {
    if (isDeath) visited('takeover')
  }, [isDeath])
  const all = useMemo(() => {
    const groups = past?.groups ?? {}
    return Object.keys(groups).sort((one, other) => (groups[one]?.place ?? 0) - (groups[other]?.place ?? 0))
  }, [past?.groups])
  const asked = askedAround(range)
  const isLong = toMs - fromMs > manyMs
  const usual = shown !== undefined && isLong && asked !== undefined ? shown.groups : all
  const chosen = filters.groups?.split(',')
  const names = (chosen ?? usual).join()
  const groups = useMemo(() => all.filter(group => names.split(',').includes(group)), [all, names])
  const kinds = kindsIn(filters.kinds)
  return (
    <div className="px-6 pt-3">
      <div className="flex flex-wrap items-baseline gap-x-4">
        <h1 className="text-title">
          {shown === undefined ? 'Messages between nodes' : takeOverWords(shown)}
        </h1>
        <span className="whitespace-nowrap text-ink2 text-lead">
          {moment.isLive && !range.isQuiet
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
          choose={({ groups: next = groups, kinds: nextKinds = kinds }) =>
            choose({ groups: next.join(), kinds: nextKinds.join() })
          }
        />
      </div>
      {range.isQuiet && (
        <div className="mt-2 flex flex-wrap items-center gap-3">
          <p className="text-ink2">The cluster is idle. Place an order to see a consensus round.</p>
          <OrderButton />
        </div>
      )}
      {past !== undefined && asked !== undefined && (
        <Messages
          asked={asked}
          kinds={kinds}
          groups={groups}
          isChosen={filters.groups !== undefined}
          range={range}
        />
      )}
      {past !== undefined && asked === undefined && (
        <Picture past={past} closeup={nothingRead(past)} range={range} groups={groups} />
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

/** Keys without a log have lanes as groups do. */
function usePast(): PastView | undefined {
  const { past } = useScore()
  return useMemo(() => {
    if (past?.replicaSets === undefined) return past
    return { ...past, groups: { ...past.groups, ...past.replicaSets } }
  }, [past])
}

/** Anybody may have typed the address. */
function kindsIn(text: string | undefined): readonly MessageKind[] {
  const chosen = messageKinds.filter(kind => text?.split(',').includes(kind))
  return chosen.length === 0 ? usualKinds : chosen
}

/** Of a long time, only leads and events are shown. */
function nothingRead({ nodes }: PastView): Closeup {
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
  readonly closeup: CloseupView
  readonly range: Range
}

interface MessagesProps {
  readonly asked: { readonly from: number; readonly to: number }
  readonly kinds: readonly MessageKind[]
  readonly groups: readonly string[]
  /** A reader has chosen the groups. */
  readonly isChosen: boolean
  readonly range: Range
}

function Messages({ asked, kinds, groups, isChosen, range }: MessagesProps): ReactNode {
  const { moment } = useScore()
  const past = usePast()
  const news = useView('closeup', { ...asked, kinds: [...kinds], groups: [...groups] })
  const last = useRef<Shown>(undefined)
  if (news.value !== undefined) last.current = { closeup: news.value, range }
  // While another time is read, the last one stays.
  const kept = news.value === undefined && news.problem === undefined ? last.current : undefined
  const shown = kept?.closeup ?? news.value
  const lanes = useMemo(
    () => (isChosen || shown === undefined ? groups : usualLanes(shown, groups)),
    [isChosen, shown, groups],
  )
  return (
    <Seen news={kept === undefined ? news : { value: kept.closeup }} reading="Loading recordings" lines={12}>
      {closeup =>
        past !== undefined && (
          <Picture
            past={past}
            closeup={closeup}
            range={moment.isLive && kept !== undefined ? kept.range : range}
            groups={lanes}
          />
        )
      }
    </Seen>
  )
}

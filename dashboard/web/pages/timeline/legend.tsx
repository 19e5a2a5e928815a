/** The diagram's legend, and links to recent takeovers. */
import type { ReactNode } from 'react'
import { Explained } from '../../components/explained.tsx'
import { timeOfDay } from '../../components/numbers.ts'
import { Arrow } from '../../marks/arrow.tsx'
import { Chosen, Fsync } from '../../marks/disk.tsx'
import type { Span } from '../../timeline/spans.ts'
import { type TakeOver, takeOverText } from './landmarks.ts'
import { maxRangeMs } from './range.ts'

interface Props {
  /** The groups that are shown. */
  readonly groups: readonly string[]
  readonly vrGroups: readonly string[]
  /** The cluster has quorum keyspaces, whose coordinators count votes. */
  readonly hasVotes: boolean
  readonly takeOvers: readonly TakeOver[]
  readonly show: (range: Span) => void
}

const maxTakeOvers = 2
const [from, to] = [
  { x: 1, y: 12 },
  { x: 28, y: 4 },
]
const blue = 'var(--g1)'
const chosenLabel = 'committed by a majority'
const marks: readonly (readonly [string, ReactNode])[] = [
  ['leader', <path key="" d="M0 8h28" stroke="var(--ink2)" strokeWidth="3" />],
  ['accept, accepted', <Arrow key="" from={from} to={to} colour={blue} />],
  ['election', <Arrow key="" from={from} to={to} colour={blue} isDashed />],
  ['cross-group', <Arrow key="" from={from} to={to} colour="var(--ink)" />],
  ['lost', <Arrow key="" from={from} to={{ x: 40, y: 1 }} colour={blue} end="lost" />],
  ['fsync: durable on completion', <Fsync key="" fromX={2} toX={26} y={8} colour={blue} isFaint />],
  [chosenLabel, <Chosen key="" x={14} y={8} colour={blue} />],
]

const vrLabels: Readonly<Record<string, string>> = {
  'accept, accepted': 'prepareOp, prepareOk',
  election: 'view change',
}

export function Legend({ groups, vrGroups, hasVotes, takeOvers, show }: Props): ReactNode {
  const vrCount = groups.filter(group => vrGroups.includes(group)).length
  const labelOf = (paxos: string): string => {
    const vr = vrLabels[paxos]
    if (vr === undefined || vrCount === 0) return paxos
    return vrCount === groups.length ? vr : `${paxos} / ${vr}`
  }
  return (
    <div className="flex flex-wrap items-center gap-x-5 gap-y-1 py-3 text-ink2">
      {marks.map(([label, mark]) => (
        <span key={label} className="flex items-center gap-2 text-label">
          <svg width="30" height="16" fill="none" aria-hidden="true" className="overflow-visible">
            {mark}
          </svg>
          <span>
            <Explained text={labelOf(label)} />
          </span>
          {label === chosenLabel && hasVotes && ' or quorum'}
        </span>
      ))}
      <span className="ml-auto flex gap-4">
        {takeOvers.slice(-maxTakeOvers).map(takeOver => (
          <button
            key={takeOver.toMs}
            type="button"
            className="underline underline-offset-2 hover:text-ink"
            onClick={() => show(withMargin(takeOver))}
          >
            {timeOfDay(takeOver.toMs)} {takeOverText(takeOver)}
          </button>
        ))}
      </span>
    </div>
  )
}

function withMargin({ fromMs, toMs }: Span): Span {
  return { fromMs: Math.max(fromMs - 20, toMs - maxRangeMs + 40), toMs: toMs + 40 }
}

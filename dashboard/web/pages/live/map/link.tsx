/** A link between two nodes: a strand for each group that uses it, its round trip and rate, and its faults. */
import type { LinkView, Overview } from '@synod/cli/overview'
import type { ReactNode } from 'react'
import { lookOf } from '../../../components/groups.tsx'
import { Menu } from '../../../components/menu.tsx'
import { digits, durationText, wholeSeconds } from '../../../components/numbers.ts'
import { useWhyNoFault } from '../../../feed/access.ts'
import { useSmoothed } from '../../../hooks/smoothed.ts'
import { between } from '../../../marks/arrow.tsx'
import { type Bundle, type LineSegment, moved, type Point, strandWidth } from './geometry.ts'
import { linkItems } from './items.ts'
import type { Strand } from './strands.ts'

export interface DrawnLink {
  /** `n1-n2`. */
  readonly name: string
  readonly link: LinkView
  readonly strands: readonly Strand[]
  readonly bundle: Bundle
  /** There is no room for figures. */
  readonly isBare: boolean
}

interface Props extends DrawnLink {
  readonly overview: Overview
}

/** Half of the gap in a link that is cut or silent, with words in it or without. */
const gaps = { words: 34, bare: 4 }

/** Also if neither end answers, so that nobody knows. */
export function isBroken({ nodes }: Overview, { cut, silent, between }: LinkView): boolean {
  return cut !== undefined || silent === true || between.every(id => nodes[id]?.state === 'silent')
}

export function LinkLines(
  props: Props & { readonly isCrossed: boolean; readonly isCompact: boolean },
): ReactNode {
  const { overview, link, strands, bundle, isCrossed, isCompact } = props
  if (isBroken(overview, link)) return <Broken {...props} />
  const dash = isCrossed ? '3 4' : undefined
  const [line] = bundle.lines
  if (strands.length === 0) {
    const className = isCompact ? 'stroke-rule' : 'stroke-rule2'
    return line && <Line line={line} className={className} strokeDasharray={dash} />
  }
  if (isCompact) {
    const width = Math.max(1.5, strandWidth(link.messagesPerSecond) / 2)
    return line && <Line line={line} className="stroke-ink3" strokeWidth={width} strokeDasharray={dash} />
  }
  return strands.map(({ group, place, messagesPerSecond }, index) => {
    const line = bundle.lines[index]
    const { colour, isStriped } = lookOf(place)
    const width = strandWidth(messagesPerSecond)
    return (
      line && (
        <g key={group}>
          <Line line={line} stroke={colour} strokeWidth={width} strokeDasharray={dash} />
          {isStriped && width > 2 && <Line line={line} className="stroke-paper" strokeWidth={width / 3} />}
        </g>
      )
    )
  })
}

function Line({
  line: [from, to],
  ...rest
}: React.SVGProps<SVGLineElement> & { readonly line: LineSegment }) {
  return <line x1={from.x} y1={from.y} x2={to.x} y2={to.y} {...rest} />
}

function Broken({ link, bundle, isBare }: DrawnLink): ReactNode {
  const halfGap = isBare ? gaps.bare : gaps.words
  const { lines, middle, along, outward, halfWidth } = bundle
  const bars = { both: [-1, 1], first: [-1], second: [1] }[link.cut ?? 'both']
  return (
    <>
      {lines.map(([from, to]) => {
        const centre = lines.length === 1 ? middle : between(from, to, 0.5)
        const key = `${from.x} ${from.y}`
        return (
          <g key={key} className="stroke-rule2" strokeWidth="1.5" strokeDasharray="3 4">
            <Line line={[from, moved(centre, along, -halfGap)]} />
            <Line line={[moved(centre, along, halfGap), to]} />
          </g>
        )
      })}
      {link.cut !== undefined &&
        bars.map(end => {
          const foot = moved(middle, along, end * halfGap)
          const reach = halfWidth + Math.min(12, halfGap + 3)
          const bar = [moved(foot, outward, reach), moved(foot, outward, -reach)] as const
          return <Line key={end} line={bar} className="stroke-bad" strokeWidth="2.5" />
        })}
    </>
  )
}

const beside = 10
/** Beside a steep link, the lower left corner of the map belongs to the buttons. */
const raisedBy = 36

export function LinkLabel({ overview, link, bundle, isBare }: Props): ReactNode {
  const why = useWhyNoFault(overview.faultsAllowed)
  const { middle, along, outward, halfWidth } = bundle
  const hasTrouble = isBroken(overview, link)
  const raised = moved(middle, along, -raisedBy * along.y)
  const isOnLink = hasTrouble || isBare
  const at = isOnLink ? middle : moved(raised, outward, halfWidth + beside)
  return (
    <Menu
      label={`Link between ${link.between.join(' and ')}`}
      items={linkItems(overview, link)}
      why={why}
      style={{ left: at.x, top: at.y, transform: `translate(${isOnLink ? '-50%, -50%' : shift(outward)})` }}
      className={`group absolute whitespace-nowrap px-1 leading-4 hover:bg-wash ${isBare ? 'hover:z-1 focus-visible:z-1' : ''}`}
    >
      {isBare ? (
        <span className="flex min-h-6 min-w-4 items-center">
          <span className="hidden bg-wash group-hover:block group-focus-visible:block">
            {link.between.join('–')}{' '}
            {hasTrouble ? <Trouble link={link} atMs={overview.atMs} /> : <Rates link={link} isWide />}
          </span>
        </span>
      ) : hasTrouble ? (
        <Trouble link={link} atMs={overview.atMs} />
      ) : (
        <Rates link={link} isWide={Math.abs(outward.y) > 0.9} />
      )}
    </Menu>
  )
}

/** Moves the label away from the strands. */
function shift({ x, y }: Point): string {
  const part = (value: number) => `${Math.round((value - 1) * 50)}%`
  return `${part(Math.abs(x) < 0.3 ? 0 : Math.sign(x))}, ${part(Math.abs(y) < 0.3 ? 0 : Math.sign(y))}`
}

const jumpMs = 10

function Rates({ link, isWide }: { readonly link: LinkView; readonly isWide: boolean }): ReactNode {
  const smoothedMs = useSmoothed(link.rttMs ?? 0)
  // An average would show round trips that no message had, for seconds after a delay starts or ends.
  const rttMs = Math.abs(smoothedMs - (link.rttMs ?? 0)) > jumpMs ? (link.rttMs ?? 0) : smoothedMs
  const impairment = impairmentText(link)
  const messages = useSmoothed(link.messagesPerSecond)
  return (
    <>
      {link.rttMs !== undefined && (
        <span className={`font-semibold ${link.isDelayed ? 'text-warntext' : ''}`}>
          {durationText(rttMs)}
        </span>
      )}
      <span className={`text-ink2 ${isWide || impairment !== '' ? 'ml-2' : 'block'}`}>
        {digits(messages)} msg/s
      </span>
      {impairment !== '' && (
        <span className={`block font-semibold ${link.loss ? 'text-bad' : 'text-warntext'}`}>
          {impairment}
        </span>
      )}
    </>
  )
}

/** `30% lost toward n3`. Empty if no fault drops messages, or affects only some types. */
export function impairmentText({ loss = {}, faultyTypes = [] }: LinkView): string {
  const byShare = Map.groupBy(Object.entries(loss), ([, share]) => Number((share * 100).toPrecision(3)))
  const losses = [...byShare].map(([percent, receivers]) =>
    receivers.length === 2 ? `${percent}% lost` : `${percent}% lost toward ${receivers[0]?.[0]}`,
  )
  return [...losses, ...faultyTypes.map(type => `fault on ${type}`)].join(', ')
}

export function Trouble({ link, atMs }: { readonly link: LinkView; readonly atMs: number }): ReactNode {
  const since = link.sinceMs === undefined ? '' : wholeSeconds(atMs - link.sinceMs)
  if (link.cut === undefined) return <span className="text-ink2">no response</span>
  return (
    <span className="block text-center text-bad">
      <span className="block font-semibold">
        {link.cut === 'both' ? 'cut' : `cut toward ${link.between[link.cut === 'first' ? 0 : 1]}`}
      </span>
      {since}
    </span>
  )
}

/** The nodes and their links. Whoever draws a line across a link cuts it. */
import { isAside, type LinkView, type Overview } from '@synod/cli/overview'
import type { OrderOutcome } from '@synod/cli/workloads'
import { type ReactNode, useRef, useState } from 'react'
import { inDisplayOrder } from '../../../components/display-order.ts'
import { useReport } from '../../../components/report.tsx'
import { useWhyNoFault } from '../../../feed/access.ts'
import { act } from '../../../feed/index.ts'
import { useSize } from '../../../hooks/size.ts'
import { useKeys } from '../../../keys/keys.ts'
import { partitions } from './cut.ts'
import { type Bundle, bundle, cross, type Point, places, type Size } from './geometry.ts'
import { type DrawnLink, LinkLabel, LinkLines } from './link.tsx'
import { NodeBox, nodeSize } from './node-box.tsx'
import { strandsOf } from './strands.ts'
import { Travelling } from './travelling.tsx'

interface Props {
  readonly overview: Overview
  /** Compact nodes, and one line for each link. */
  readonly isSmall?: boolean
  /** Its messages travel over the map, once. */
  readonly order?: OrderOutcome | undefined
}

const figuresWidth = 110

/** On a phone, the nodes would hide the figures of the link between them. */
function isHidden({ lines: [line] }: Bundle, node: Size): boolean {
  if (line === undefined) return false
  const [from, to] = line
  return Math.abs(to.y - from.y) < node.height && Math.abs(to.x - from.x) < node.width + figuresWidth
}

export function ClusterMap({ overview, isSmall = false, order }: Props): ReactNode {
  const [place, size] = useSize()
  const node = nodeSize(overview, isSmall, size)
  const drawn = drawnOf(overview, size, node, isSmall)
  const pen = usePen(drawn, useWhyNoFault(overview.faultsAllowed) === undefined)
  return (
    <div
      ref={place}
      className={`relative select-none ${isSmall ? 'h-[400px] touch-pan-y min-[560px]:h-[324px]' : 'h-full min-h-[300px] touch-none'}`}
      {...pen.handlers}
    >
      <svg className="absolute inset-0 size-full overflow-visible" aria-hidden="true">
        {drawn.links.map(link => (
          <LinkLines
            key={link.name}
            {...link}
            overview={overview}
            isCompact={isSmall}
            isCrossed={pen.crossed.has(link.name)}
          />
        ))}
        {order !== undefined && (
          <Travelling
            key={order.trace}
            order={order}
            links={drawn.links}
            nodeSize={node}
            words={isSmall ? underMap : below}
          />
        )}
        {pen.line.length > 1 && (
          <polyline
            points={pen.line.map(({ x, y }) => `${x},${y}`).join(' ')}
            className="fill-none stroke-bad"
            strokeWidth="2"
          />
        )}
      </svg>
      {drawn.links.map(link => (
        <LinkLabel key={link.name} {...link} overview={overview} />
      ))}
      {drawn.nodes.map(({ id, at }) => (
        <NodeBox key={id} overview={overview} id={id} at={at} size={node} isSmall={isSmall} />
      ))}
    </div>
  )
}

/** Where the sentences about an order stand: under a small map, or below its last link. */
const underMap = { transform: 'translate(calc(100% - 280px), calc(100% + 4px))' }
const below = { transform: 'translate(calc(100% - 280px), calc(100% - 72px))' }

interface Drawn {
  readonly nodes: readonly { readonly id: string; readonly at: Point }[]
  readonly links: readonly DrawnLink[]
}

function drawnOf(overview: Overview, size: Size, node: Size, isSmall: boolean): Drawn {
  const ids = inDisplayOrder(overview.nodes)
  const middle = { x: size.width / 2, y: size.height / 2 }
  const at = places(ids.length, size, node)
  const placeOf = (id: string) => at[ids.indexOf(id)] ?? middle
  const isWhole = ([, { between }]: [string, LinkView]) =>
    !between.some(id => isAside(overview.nodes[id] ?? { state: 'silent' }))
  const links = Object.entries(overview.links)
    .filter(isWhole)
    .map(([name, link]): DrawnLink => {
      const [one, other] = link.between
      const strands = strandsOf(overview, link)
      const count = isSmall ? 1 : Math.max(1, strands.length)
      // Links between opposite nodes all cross at the centre.
      const isOpposite = isSmall && 2 * Math.abs(ids.indexOf(one) - ids.indexOf(other)) === ids.length
      const lines = bundle(placeOf(one), placeOf(other), count, middle, isOpposite ? 0.37 : 0.5)
      return { name, link, strands, bundle: lines, isBare: isSmall || isHidden(lines, node) }
    })
  return { nodes: ids.map(id => ({ id, at: placeOf(id) })), links }
}

/** A line that is drawn with the pointer, and the links that it crosses. Esc gives it up. */
function usePen({ nodes, links }: Drawn, canCut: boolean) {
  const report = useReport()
  const [line, setLine] = useState<readonly Point[]>([])
  // On a busy machine, the pointer moves several times before the page is drawn again.
  const latest = useRef(line)
  const draw = (points: readonly Point[]) => {
    latest.current = points
    setLine(points)
  }
  const crossedBy = (points: readonly Point[]) => links.filter(({ bundle }) => isCrossedBy(bundle, points))
  const up = () => {
    const cut = crossedBy(latest.current).map(({ link }) => link.between)
    draw([])
    if (cut.length === 0) return
    const ids = nodes.map(({ id }) => id)
    for (const order of partitions(ids, cut)) report(() => act('POST', '/api/faults', order))
  }
  useKeys(
    line.length === 0 ? [] : [{ key: 'Escape', words: 'cancel drawing a partition', act: () => draw([]) }],
  )
  const handlers = {
    onPointerDown: (event: React.PointerEvent<HTMLElement>) => {
      const { target, currentTarget } = event
      // Menus of the map stand elsewhere in the page, and React tells their events to the map, too.
      const isOnMap = target instanceof Element && currentTarget.contains(target)
      if (!canCut || !isOnMap || target.closest('button, a') !== null || event.button !== 0) return
      event.currentTarget.setPointerCapture(event.pointerId)
      draw([pointIn(event)])
    },
    onPointerMove: (event: React.PointerEvent<HTMLElement>) => {
      if (latest.current.length > 0) draw([...latest.current, pointIn(event)])
    },
    onPointerUp: up,
    onPointerCancel: () => draw([]),
  }
  return { line, crossed: new Set(crossedBy(line).map(({ name }) => name)), handlers }
}

function pointIn({ currentTarget, clientX, clientY }: React.PointerEvent<HTMLElement>): Point {
  const { left, top } = currentTarget.getBoundingClientRect()
  return { x: clientX - left, y: clientY - top }
}

function isCrossedBy({ lines }: Bundle, drawn: readonly Point[]): boolean {
  const strand = lines[Math.floor(lines.length / 2)]
  if (strand === undefined) return false
  return drawn.some((point, place) => {
    const before = drawn[place - 1]
    return before !== undefined && cross(strand, [before, point])
  })
}

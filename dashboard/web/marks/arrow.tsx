/** A message: an arrow from the moment and lane where it left to those where it arrived. */
import type { ReactNode } from 'react'

export interface Point {
  readonly x: number
  readonly y: number
}

interface Props {
  readonly from: Point
  readonly to: Point
  readonly colour: string
  /** Nobody waited for it. */
  readonly isFaint?: boolean
  /** Of an election. */
  readonly isDashed?: boolean
  /** `lost`: it ends on its way. `unheard`: nobody recorded its arrival. */
  readonly end?: 'arrived' | 'lost' | 'unheard'
}

const head = { length: 8, width: 6 }
/** How far the line of a message goes that did not arrive. */
const lostShare = 0.6

export function Arrow({ from, to, colour, isFaint, isDashed, end = 'arrived' }: Props): ReactNode {
  const tip = end === 'arrived' ? to : between(from, to, lostShare)
  const { line, triangle } = arrowOf(from, tip, end === 'arrived')
  return (
    <g opacity={isFaint ? 0.6 : 1}>
      <path
        d={line}
        stroke={colour}
        strokeWidth={isFaint ? 1 : 1.75}
        strokeDasharray={end === 'unheard' ? '1 3' : isDashed ? '4 3' : undefined}
        fill="none"
      />
      {end === 'arrived' && <path d={triangle} fill={colour} />}
      {end === 'lost' && <Cross at={tip} />}
    </g>
  )
}

/** Something ended here that should not have. */
export function Cross({ at: { x, y } }: { readonly at: Point }): ReactNode {
  return <path d={`M${x - 4} ${y - 4}l8 8m0-8l-8 8`} stroke="var(--bad)" strokeWidth="2" fill="none" />
}

export function between(from: Point, to: Point, share: number): Point {
  return { x: from.x + (to.x - from.x) * share, y: from.y + (to.y - from.y) * share }
}

/** The line ends where the head begins, so that the tip is sharp. */
export function arrowOf(from: Point, to: Point, hasHead = true): { line: string; triangle: string } {
  const shape = shapeOf(from, to, hasHead)
  if (shape === undefined) return { line: '', triangle: '' }
  return {
    line: `M${text(from)}L${text(shape.base)}`,
    triangle: `M${[to, ...shape.corners].map(text).join('L')}Z`,
  }
}

interface Shape {
  /** Where the line ends, and the head begins. */
  readonly base: Point
  /** Of the head, besides its tip. */
  readonly corners: readonly [Point, Point]
}

/** Undefined if the arrow has no length. */
export function shapeOf(from: Point, to: Point, hasHead: boolean): Shape | undefined {
  const length = Math.hypot(to.x - from.x, to.y - from.y)
  if (length === 0) return undefined
  const [ux, uy] = [(to.x - from.x) / length, (to.y - from.y) / length]
  const size = hasHead ? Math.min(head.length, length) : 0
  const base = { x: to.x - ux * size, y: to.y - uy * size }
  const half = head.width / 2
  return {
    base,
    corners: [
      { x: base.x - uy * half, y: base.y + ux * half },
      { x: base.x + uy * half, y: base.y - ux * half },
    ],
  }
}

function text({ x, y }: Point): string {
  return `${x.toFixed(1)} ${y.toFixed(1)}`
}

/** Where the nodes of the map stand, and the strands between them. All lengths in pixels. */

import type { Size } from '../../../hooks/size.ts'
import { between, type Point } from '../../../marks/arrow.tsx'

export type { Point, Size }

/** The centres of the nodes: on an ellipse that fills the area, clockwise, the first at the upper left. */
export function places(count: number, area: Size, node: Size): readonly Point[] {
  const turns = Array.from(
    { length: count },
    (_, place) => (place / count - 0.25 - 0.5 / count) * 2 * Math.PI,
  )
  const [across, down] = [turns.map(Math.cos), turns.map(Math.sin)].map(spread)
  return turns.map((_, place) => ({
    x: Math.round(node.width / 2 + (across?.[place] ?? 0) * Math.max(0, area.width - node.width)),
    y: Math.round(node.height / 2 + (down?.[place] ?? 0) * Math.max(0, area.height - node.height)),
  }))
}

/** With more nodes, the map is compact. */
export const maxDetailedNodes = 3

/** The size of a node on a map of 4 to 7. A narrow node needs another line for its state. */
export function compactSize(area: Size): Size {
  const width = Math.min(148, Math.floor(area.width / 3.6))
  return { width, height: width < 130 ? 86 : 66 }
}

/** From 0 to 1. Values that are all the same stand in the middle. */
function spread(values: readonly number[]): readonly number[] {
  const [min, max] = [Math.min(...values), Math.max(...values)]
  return values.map(value => (max - min < 1e-9 ? 0.5 : (value - min) / (max - min)))
}

export type LineSegment = readonly [Point, Point]

/** Between lines that lie side by side, unless they are many. */
const usuallyApart = 10
const widest = 30

export interface Bundle {
  /** One line for each strand, from the one node to the other. */
  readonly lines: readonly LineSegment[]
  readonly middle: Point
  /** Of length 1, along the strands. */
  readonly along: Point
  /** Of length 1, across them, away from the middle of the map. */
  readonly outward: Point
  readonly halfWidth: number
}

/** `labelAt`: the position of `middle` along the link, from 0 to 1. */
export function bundle(one: Point, other: Point, strands: number, mapMiddle: Point, labelAt = 0.5): Bundle {
  const middle = between(one, other, labelAt)
  const length = Math.hypot(other.x - one.x, other.y - one.y) || 1
  const along = { x: (other.x - one.x) / length, y: (other.y - one.y) / length }
  const across = { x: -along.y, y: along.x }
  const isInward = across.x * (middle.x - mapMiddle.x) + across.y * (middle.y - mapMiddle.y) < 0
  const outward = isInward ? { x: -across.x, y: -across.y } : across
  const apart = Math.min(usuallyApart, widest / Math.max(1, strands - 1))
  const halfWidth = ((strands - 1) * apart) / 2
  const lines = Array.from({ length: strands }, (_, place): LineSegment => {
    const by = halfWidth - place * apart
    return [moved(one, outward, by), moved(other, outward, by)]
  })
  return { lines, middle, along, outward, halfWidth: Math.max(0, halfWidth) }
}

export function moved(point: Point, direction: Point, by: number): Point {
  return { x: point.x + direction.x * by, y: point.y + direction.y * by }
}

/** The part of a line between the edges of the nodes at its ends. `node`: the size of each. */
export function visiblePart([from, to]: LineSegment, node: Size): LineSegment {
  const [across, down] = [Math.abs(to.x - from.x), Math.abs(to.y - from.y)]
  const hidden = Math.min(node.width / 2 / across, node.height / 2 / down, 0.5)
  return [between(from, to, hidden), between(to, from, hidden)]
}

/** From 1 to 6 pixels, by the square root of the rate: a strand of 1,000 messages a second is the widest. */
export function strandWidth(messagesPerSecond: number): number {
  return Math.min(6, 1 + 5 * Math.sqrt(messagesPerSecond / 1_000))
}

export function cross([a, b]: LineSegment, [c, d]: LineSegment): boolean {
  return side(a, b, c) !== side(a, b, d) && side(c, d, a) !== side(c, d, b)
}

function side(from: Point, to: Point, point: Point): boolean {
  return (to.x - from.x) * (point.y - from.y) > (to.y - from.y) * (point.x - from.x)
}

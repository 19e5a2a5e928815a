/** Where the parts of a score lie, in pixels. */
import { type Message, rowsOf, type Scene } from './scene.ts'

const rowHeight = 24
export const barHeight = 24
export const outsideHeight = 28
const padding = 16
const top = 72
/** How far along its column a message turns into its row. */
const turn = 0.4

export interface Geometry {
  readonly column: number
  readonly lanes: readonly {
    readonly y: number
    readonly bottom: number
    /** Below the lane, for people outside. Those of the first lane stand above it. */
    readonly outside: number
  }[]
  readonly axisY: number
  readonly height: number
  /** Where the reader stands. */
  readonly nowX: number
}

/** `whole`: the run that the reader is following. Its rows are there from the beginning, so that nothing moves. */
export function geometryOf(scene: Scene, column: number, whole: Scene = scene): Geometry {
  const later = rowsOf(whole)
  let y = top
  const lanes = rowsOf(scene).map(({ above, below }, place) => {
    const start = y + padding + rowHeight * Math.max(above, later[place]?.above ?? 0)
    const outside = place > 0 && scene.lanes[place]?.isAsked === true ? outsideHeight : 0
    y = start + barHeight + outside + rowHeight * Math.max(below, later[place]?.below ?? 0) + padding
    return { y: start, bottom: y, outside }
  })
  return { column, lanes, axisY: y + 4, height: y + 34, nowX: Math.round((scene.columns + 0.65) * column) }
}

/** The middle of a message's row, beside the lane of its receiver. */
export function rowY({ lanes }: Geometry, { from, to, row }: Message): number {
  const { y = 0, outside = 0 } = lanes[to] ?? {}
  return from < to ? y - (row + 0.5) * rowHeight : y + barHeight + outside + (row + 0.5) * rowHeight
}

/** The points of a message's line. It goes straight if it arrives with the next step. */
export function lineOf(
  geometry: Geometry,
  scene: Scene,
  message: Message,
): readonly (readonly [x: number, y: number])[] {
  const { from, to, sent, arrived, lost } = message
  const { column, nowX } = geometry
  const start = [sent * column, edgeY(geometry, scene, from, sent, from < to)] as const
  const y = rowY(geometry, message)
  if (arrived !== undefined) {
    const end = [arrived * column, edgeY(geometry, scene, to, arrived, to < from)] as const
    if (arrived === sent + 1) return [start, end]
    return [start, [start[0] + turn * column, y], [end[0] - turn * column, y], end]
  }
  // A message that died with a machine ends on its way.
  const [x, middle] = [start[0] + turn * column, (start[1] + y) / 2]
  if (lost !== undefined) return [start, [start[0] + (turn * column) / 2, middle]]
  return [start, [x, y], [nowX, y]]
}

/** The side of a lane where a line begins or ends: its bar, if there is one. */
export function edgeY(
  { lanes }: Geometry,
  scene: Scene,
  place: number,
  column: number,
  isBelow: boolean,
): number {
  const y = lanes[place]?.y ?? 0
  const hasBar = scene.lanes[place]?.bars.some(bar => bar.from <= column && (bar.to ?? column) >= column)
  if (!hasBar) return y + barHeight / 2
  return isBelow ? y + barHeight : y
}

/** The layout of the timeline, in pixels. */

export const gutter = 60
/** The width of the state column, right of the plot. */
export const column = 164

const top = 22
const sizes = {
  slim: { lane: 24, spread: 4.9, lead: 3, axis: 24 },
  tall: { lane: 56, spread: 11, lead: 5, axis: 28 },
}
const rowHeight = 30
/** The lanes of an expanded timeline share this height, so that more than three nodes do not squeeze the page. */
const tallLanes = 3 * sizes.tall.lane

export interface RowBand {
  readonly y: number
  readonly height: number
}
export interface Lane extends RowBand {
  /** The line of each group. */
  readonly lines: Readonly<Record<string, number>>
}

export interface TimelineLayout {
  readonly isTall: boolean
  readonly height: number
  /** The thickness of a leader's line. */
  readonly lead: number
  /** By node. */
  readonly lanes: Readonly<Record<string, Lane>>
  readonly rows: readonly RowBand[]
  /** Below all lanes and rows. */
  readonly axisY: number
}

/** `nodes` and `groups` are in display order. */
export function layoutOf(
  nodes: readonly string[],
  groups: readonly string[],
  isTall: boolean,
  rows: number,
): TimelineLayout {
  const { spread, axis, ...size } = isTall ? sizes.tall : sizes.slim
  const lane = Math.max(sizes.slim.lane, Math.min(size.lane, Math.floor(tallLanes / nodes.length)))
  const lead = lane < sizes.tall.lane ? sizes.slim.lead : size.lead
  const step = Math.min(spread, (lane - lead - 4) / Math.max(1, groups.length - 1))
  const lanes = nodes.map((node, place): [string, Lane] => {
    const y = top + place * lane
    const lines = groups.map((group, index): [string, number] => {
      return [group, y + lane / 2 + (index - (groups.length - 1) / 2) * step]
    })
    return [node, { y, height: lane, lines: Object.fromEntries(lines) }]
  })
  const lanesEnd = top + nodes.length * lane
  const axisY = lanesEnd + (isTall ? rows * rowHeight : 0)
  return {
    isTall,
    height: axisY + axis,
    lead,
    lanes: Object.fromEntries(lanes),
    rows: Array.from({ length: isTall ? rows : 0 }, (_, index) => {
      return { y: lanesEnd + index * rowHeight, height: rowHeight }
    }),
    axisY,
  }
}

export const clickTolerancePixels = 3

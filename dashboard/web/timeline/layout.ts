/** Where everything in the score is, from top to bottom. Pixels. */

export const gutter = 60
/** Right of the plot: the state now. */
export const column = 164

const top = 22
const looks = {
  slim: { lane: 24, spread: 4.9, lead: 3, axis: 24 },
  tall: { lane: 56, spread: 11, lead: 5, axis: 28 },
}
const rowHeight = 30
/** For the lanes of a tall score. More than three nodes share it, or the page above would be too low. */
const tallLanes = 3 * looks.tall.lane

export interface RowBand {
  readonly y: number
  readonly height: number
}
export interface Lane extends RowBand {
  /** The line of each group. */
  readonly lines: Readonly<Record<string, number>>
}

export interface ScoreLayout {
  readonly isTall: boolean
  readonly height: number
  /** How thick a lead is. */
  readonly lead: number
  /** By node. */
  readonly lanes: Readonly<Record<string, Lane>>
  readonly rows: readonly RowBand[]
  /** Below all lanes and rows. */
  readonly axisY: number
}

/** `nodes`, `groups`: in their order. */
export function layoutOf(
  nodes: readonly string[],
  groups: readonly string[],
  isTall: boolean,
  rows: number,
): ScoreLayout {
  const { spread, axis, ...look } = isTall ? looks.tall : looks.slim
  const lane = Math.max(looks.slim.lane, Math.min(look.lane, Math.floor(tallLanes / nodes.length)))
  const lead = lane < looks.tall.lane ? looks.slim.lead : look.lead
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

/** A hand is never quite still. */
export const clickPixels = 3

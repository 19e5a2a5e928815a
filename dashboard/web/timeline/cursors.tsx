/** The timeline's cursors: the selected time or range, and the hovered time. */
import type { ReactNode } from 'react'
import { durationText, exactTime, timeOfDay } from '../components/numbers.ts'
import { useHoveredTime } from '../time-selection/hover.ts'
import { labelXOf, xOf } from './axis.ts'
import { useTimeline } from './context.tsx'

interface Props {
  readonly axisY: number
}

export const labelHalfWidths = { hovered: 34, shown: 42 } as const

export function Cursors({ axisY }: Props): ReactNode {
  const { axis, edgeMs, selection } = useTimeline()
  const { at, from, to } = selection
  const hovered = useHoveredTime()
  const shown = from ?? at
  const middleOf = (atMs: number, half: number) => labelXOf(axis, edgeMs(), atMs, half)
  const isAtEnd = (atMs: number) => middleOf(atMs, 2 * labelHalfWidths.shown) < xOf(axis, atMs)
  /** Whether the hover label would overlap the selection's label. */
  const isNear = (atMs: number) =>
    shown !== undefined &&
    Math.abs(middleOf(atMs, labelHalfWidths.hovered) - middleOf(shown, labelHalfWidths.shown)) <
      labelHalfWidths.hovered + labelHalfWidths.shown
  return (
    <div className="pointer-events-none">
      {from !== undefined && to !== undefined && (
        <>
          <div
            className="absolute top-0 border-ink border-x-[1.5px] bg-ink/5"
            style={{
              left: xOf(axis, from),
              width: Math.max(3, xOf(axis, to) - xOf(axis, from)),
              height: axisY,
            }}
          />
          <Tag x={xOf(axis, from)} y={axisY} side={isAtEnd(from) ? 'left' : 'right'}>
            {durationText(to - from)}
          </Tag>
        </>
      )}
      {at !== undefined && from === undefined && (
        <>
          <Line x={xOf(axis, at)} height={axisY} border="border-ink border-l-[1.5px]" />
          <Tag x={middleOf(at, labelHalfWidths.shown)} y={axisY}>
            {exactTime(at)}
          </Tag>
        </>
      )}
      {hovered !== undefined && (
        <>
          <Line x={xOf(axis, hovered)} height={axisY} border="border-ink3 border-l" />
          {!isNear(hovered) && (
            <span
              className="absolute -translate-x-1/2 text-ink text-label"
              style={{ left: middleOf(hovered, labelHalfWidths.hovered), top: axisY + 4 }}
            >
              {axis.windowMs > 60_000 ? timeOfDay(hovered) : exactTime(hovered)}
            </span>
          )}
        </>
      )}
    </div>
  )
}

function Line({
  x,
  height,
  border,
}: {
  readonly x: number
  readonly height: number
  readonly border: string
}) {
  return <div className={`absolute top-0 ${border}`} style={{ left: x, height }} />
}

interface TagProps {
  readonly x: number
  readonly y: number
  /** The side of the cursor. Default: centred. */
  readonly side?: 'left' | 'right'
  readonly children: ReactNode
}

const sides = { left: '-translate-x-full', middle: '-translate-x-1/2', right: '' } as const

function Tag({ x, y, side, children }: TagProps): ReactNode {
  return (
    <span
      className={`absolute whitespace-nowrap bg-ink px-1.5 py-px font-semibold text-label text-paper ${sides[side ?? 'middle']}`}
      style={{ left: x, top: y + 2 }}
    >
      {children}
    </span>
  )
}

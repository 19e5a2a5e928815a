/** The moment that the page shows, and the one under the pointer. */
import type { ReactNode } from 'react'
import { durationText, exactTime, timeOfDay } from '../components/numbers.ts'
import { useHoveredTime } from '../time-selection/hover.ts'
import { labelXOf, xOf } from './axis.ts'
import { useScore } from './context.tsx'

interface Props {
  readonly axisY: number
}

/** Half of the width of a time: of the pointer's, and of the moment that the page shows. */
export const halves = { hovered: 34, shown: 42 } as const

export function Uprights({ axisY }: Props): ReactNode {
  const { axis, edgeMs, moment } = useScore()
  const { at, from, to } = moment
  const hovered = useHoveredTime()
  const shown = from ?? at
  const middleOf = (atMs: number, half: number) => labelXOf(axis, edgeMs(), atMs, half)
  const isAtEnd = (atMs: number) => middleOf(atMs, 2 * halves.shown) < xOf(axis, atMs)
  /** Beside the moment that the page shows, the pointer's own time has no room. */
  const isNear = (atMs: number) =>
    shown !== undefined &&
    Math.abs(middleOf(atMs, halves.hovered) - middleOf(shown, halves.shown)) < halves.hovered + halves.shown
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
          <Line x={xOf(axis, at)} height={axisY} look="border-ink border-l-[1.5px]" />
          <Tag x={middleOf(at, halves.shown)} y={axisY}>
            {exactTime(at)}
          </Tag>
        </>
      )}
      {hovered !== undefined && (
        <>
          <Line x={xOf(axis, hovered)} height={axisY} look="border-ink3 border-l" />
          {!isNear(hovered) && (
            <span
              className="absolute -translate-x-1/2 text-ink text-label"
              style={{ left: middleOf(hovered, halves.hovered), top: axisY + 4 }}
            >
              {axis.windowMs > 60_000 ? timeOfDay(hovered) : exactTime(hovered)}
            </span>
          )}
        </>
      )}
    </div>
  )
}

function Line({ x, height, look }: { readonly x: number; readonly height: number; readonly look: string }) {
  return <div className={`absolute top-0 ${look}`} style={{ left: x, height }} />
}

interface TagProps {
  readonly x: number
  readonly y: number
  /** On which side of the upright it stands. Left out: in the middle. */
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

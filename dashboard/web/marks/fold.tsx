/** A stretch of the axis in which nothing shown happened: a zigzag, and how long it lasted. */
import type { ReactNode } from 'react'
import { durationText } from '../components/numbers.ts'
import type { TimeScale } from './time-scale.ts'

interface Props {
  readonly scale: TimeScale
  /** Of the axis. */
  readonly y: number
  /** Whether there is room above the axis at this place. Left out: everywhere. */
  readonly hasRoom?: (x: number) => boolean
}

export function Folds({ scale, y, hasRoom = () => true }: Props): ReactNode {
  return scale.folds.map(({ at, width, fromMs, toMs }) => {
    const middle = at + width / 2
    const tooth = Math.min(5, width / 6)
    return (
      <g key={fromMs}>
        <path d={`M${at} ${y}h${width}`} stroke="var(--paper)" strokeWidth="3" />
        <path
          d={`M${at} ${y}H${middle - 2 * tooth}l${tooth} -4l${tooth * 2} 8l${tooth} -4H${at + width}`}
          stroke="var(--ink2)"
          fill="none"
        />
        {hasRoom(middle) && (
          <text x={middle} y={y - 9} textAnchor="middle" className="fill-ink2 text-label">
            {durationText(toMs - fromMs)}
          </text>
        )}
      </g>
    )
  })
}

/** Times above an axis that stands still, and its folds. */
import type { ReactNode } from 'react'
import { durationText } from '../components/numbers.ts'
import { Folds } from './fold.tsx'
import type { TimeScale } from './time-scale.ts'

interface Props {
  readonly scale: TimeScale
  readonly y: number
  /** Whether there is room above the axis at this place. Left out: everywhere. */
  readonly hasRoom?: (x: number) => boolean
}

export function Axis({ scale, y, hasRoom = () => true }: Props): ReactNode {
  return (
    <>
      <path d={`M0 ${y}H${scale.width}`} stroke="var(--rule2)" />
      {scale.ticks.map(({ atMs, x, isNamed }) => (
        <g key={atMs}>
          <path d={`M${x} ${y}v${isNamed ? 6 : 4}`} stroke="var(--rule2)" />
          {isNamed && hasRoom(x) && (
            <text x={x} y={y - 6} textAnchor="middle" className="fill-ink2" fontSize="11.5">
              {atMs === 0 ? '0' : durationText(atMs)}
            </text>
          )}
        </g>
      ))}
      <Folds scale={scale} y={y} hasRoom={hasRoom} />
    </>
  )
}

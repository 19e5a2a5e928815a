/** The time axis of the diagram, relative to a landmark. */
import type { ReactNode } from 'react'
import { durationText, exactTime } from '../../components/numbers.ts'
import { Folds } from '../../marks/fold.tsx'
import type { TimeScale } from '../../marks/time-scale.ts'

export const axisHeight = 30

interface Props {
  readonly scale: TimeScale
  readonly zeroMs: number
  readonly top: number
  readonly errorMs: number
}

/** After a long gap, ticks can be closer together than three significant digits show. */
export function offsetLabels(offsetsMs: readonly number[]): string[] {
  const labelsWith = (format: (ms: number) => string): string[] =>
    offsetsMs.map(ms => `${ms < 0 ? '−' : '+'}${format(Math.abs(ms))}`)
  const short = labelsWith(durationText)
  return new Set(short).size === short.length ? short : labelsWith(ms => `${ms.toLocaleString('en')} ms`)
}

export function Axis({ scale, zeroMs, top, errorMs }: Props): ReactNode {
  const { width, ticks, folds } = scale
  const isFolded = (x: number) => folds.some(({ at, width: wide }) => x > at - 20 && x < at + wide + 20)
  const labelled = ticks.filter(({ isNamed, x }) => isNamed && !isFolded(x))
  const labels = offsetLabels(labelled.map(({ atMs }) => atMs))
  return (
    <svg
      width={width}
      height={axisHeight}
      className="absolute overflow-visible"
      style={{ top }}
      aria-hidden="true"
    >
      {labelled.map(({ atMs, x }, index) => (
        <g key={atMs}>
          <path d={`M${x} 0v5`} stroke="var(--rule2)" />
          <text x={Math.min(x, width - 22)} y="18" textAnchor="middle" className="fill-ink2 text-label">
            {Math.abs(atMs) < 1e-6 ? exactTime(zeroMs) : labels[index]}
          </text>
        </g>
      ))}
      <Folds scale={scale} y={0} />
      {errorMs >= 0.05 && (
        <text x={width} y="30" textAnchor="end" className="fill-ink3 text-label">
          ± {durationText(errorMs)}
        </text>
      )}
    </svg>
  )
}

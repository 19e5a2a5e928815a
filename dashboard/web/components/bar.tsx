/** In a table: a number, and a bar that compares it with the others in its column. */
import type { ReactNode } from 'react'
import { durationText } from './numbers.ts'

interface Props {
  readonly ms: number
  /** The length of the longest bar. */
  readonly mostMs: number
  /** Longer than it should be. */
  readonly isLate?: boolean
}

export function TimeBar({ ms, mostMs, isLate = false }: Props): ReactNode {
  return (
    <span className="flex items-center gap-2.5">
      <span className={`w-14 text-right ${isLate ? 'font-semibold text-warntext' : ''}`}>
        {durationText(ms)}
      </span>
      <span
        className={`h-2.5 min-w-px ${isLate ? 'bg-warn' : 'bg-rule2'}`}
        style={{ width: mostMs > 0 ? (ms / mostMs) * 100 : 0 }}
      />
    </span>
  )
}

/** The outcome of a coordinator crash at each crash point. A click injects that crash into a new order. */

import type { ReactNode } from 'react'
import type { CrashPoint } from '../../../shared/request-trace/crash-points.ts'
import { Figure, gutter } from '../../marks/figure.tsx'
import { fitting } from '../../marks/labels.ts'
import type { PartProps } from './part-props.ts'
import { useRunAgain } from './run-again.tsx'
import { withUnit } from './times.ts'

const styles = {
  nothing: 'bg-wash text-ink2',
  either: 'bg-warnwash text-warntext',
  committed: 'bg-wash text-ink2',
} as const

export function Crash({ trace, scale }: PartProps): ReactNode {
  const { crash } = trace
  const { node: leader, why, runAgain } = useRunAgain(trace)
  if (crash === undefined) return null
  const { node, moments } = crash
  const labelOf = ({ words }: CrashPoint) => words[0] ?? ''
  return (
    <Figure
      caption={`If ${node} had crashed: ${moments.map(labelOf).join('; then ')}`}
      height={30}
      rows={moments}
      columns={[
        { head: 'from', cell: ({ fromMs }) => withUnit(fromMs), align: 'right', className: 'w-20' },
        {
          head: 'to',
          cell: ({ toMs }) => (toMs === undefined ? '' : withUnit(toMs)),
          align: 'right',
          className: 'w-20',
        },
        { head: `if ${node} had crashed`, cell: labelOf, className: 'pl-6' },
      ]}
    >
      <div className="absolute top-[3px] font-semibold">If {node} fails here</div>
      {moments.map(point => {
        const { fromMs, toMs = scale.toMs, outcome, words } = point
        const left = scale.xOf(fromMs)
        const width = scale.xOf(toMs) - left - 1
        return (
          <button
            key={fromMs}
            type="button"
            disabled={why !== undefined}
            title={`${labelOf(point)}. ${why ?? `Click to place another order and kill ${leader} at this point`}`}
            className={`absolute top-0 h-[22px] truncate px-2 text-left text-[12px] enabled:hover:outline enabled:hover:outline-edge ${styles[outcome]}`}
            style={{ left: gutter + left, width: Math.max(2, width), padding: width < 20 ? 0 : undefined }}
            onClick={() => runAgain(outcome)}
          >
            {fitting(words, width - 16)}
          </button>
        )
      })}
    </Figure>
  )
}

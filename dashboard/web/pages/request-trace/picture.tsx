/** The diagram of a request trace: all its parts on one time axis, with the commit point. */

import { type PointerEvent, type ReactNode, useMemo, useState } from 'react'
import type { RequestTrace } from '../../../shared/request-trace/request-trace.ts'
import { useSize } from '../../hooks/size.ts'
import { Axis } from '../../marks/axis.tsx'
import { gutter } from '../../marks/figure.tsx'
import { timeScale } from '../../marks/time-scale.ts'
import { hoverTime, useHoveredTime } from '../../time-selection/hover.ts'
import { Wedge } from '../../timeline/wedge.tsx'
import { Crash } from './crash.tsx'
import { Hint, type HoveredMessage } from './hint.tsx'
import { Messages } from './messages.tsx'
import { outcomeOf } from './outcome.ts'
import type { PartProps } from './part-props.ts'
import { Phases } from './phases.tsx'
import { Work } from './work.tsx'

const axisHeight = 40
const axisY = 29
/** Axis labels this close to the cursor are hidden. */
const cursorClearance = 62
/** The centre of the cursor's label stays this far from the end of the plot, so that the label fits into a narrow window. */
const labelClearance = 40
/** Leaves space for the phase that starts with the last event. */
const endPadding = 1.07

export function Picture({ trace }: { readonly trace: RequestTrace }): ReactNode {
  const [ref, { width }] = useSize()
  const [hint, setHint] = useState<HoveredMessage>()
  const plot = width - gutter
  const scale = useMemo(() => timeScale(timestampsOf(trace), Math.max(1, plot), true), [trace, plot])
  const outcome = outcomeOf(trace)
  const hasRoom = (x: number) =>
    outcome === undefined || Math.abs(x - scale.xOf(outcome.atMs)) > cursorClearance
  const hover = ({ currentTarget, clientX }: PointerEvent) => {
    const x = clientX - currentTarget.getBoundingClientRect().left - gutter
    hoverTime(x < 0 ? undefined : trace.beganAt + scale.timeAt(x))
  }
  return (
    <div ref={ref} className="relative" onPointerMove={hover} onPointerLeave={() => hoverTime(undefined)}>
      {plot > 0 && (
        <>
          <svg
            width={plot}
            height={axisHeight}
            className="block overflow-visible"
            style={{ marginLeft: gutter }}
            aria-hidden="true"
          >
            <Axis scale={scale} y={axisY} hasRoom={hasRoom} />
          </svg>
          <Phases trace={trace} scale={scale} />
          <div className="relative border-rule border-t">
            <Messages trace={trace} scale={scale} setHint={setHint} />
            {hint !== undefined && (
              <div className="pointer-events-none absolute inset-y-0 right-0" style={{ left: gutter }}>
                <Hint hint={hint} within={plot} />
              </div>
            )}
          </div>
          <div className="border-rule border-t pt-2.5">
            <Crash trace={trace} scale={scale} />
            <Work trace={trace} scale={scale} />
          </div>
          <Cursors trace={trace} scale={scale} />
          <Wedge fromMs={trace.beganAt} toMs={trace.beganAt + trace.endMs} width={plot} />
        </>
      )}
    </div>
  )
}

/** The start and end of each mark. The time between them may be folded. */
export function timestampsOf({
  endMs,
  tookMs,
  messages,
  fsyncs,
  choices,
  phases,
  work,
}: RequestTrace): readonly number[] {
  const lastMs = endMs * endPadding
  const all = [
    ...messages.flatMap(({ sentMs, arrivedMs = sentMs }) => [sentMs, arrivedMs]),
    ...fsyncs.flatMap(({ fromMs, toMs }) => [fromMs, toMs]),
    ...choices.map(({ atMs }) => atMs),
    ...phases.map(({ fromMs }) => fromMs),
    ...work.flatMap(({ fromMs, toMs }) => [fromMs, toMs]),
  ]
  return [0, tookMs, ...all.filter(atMs => atMs > 0 && atMs < lastMs), lastMs]
}

function Cursors({ trace, scale }: PartProps): ReactNode {
  const { beganAt, endMs } = trace
  const outcome = outcomeOf(trace)
  const hovered = useHoveredTime()
  const hoveredMs = hovered === undefined ? -1 : hovered - beganAt
  const x = gutter + scale.xOf(outcome?.atMs ?? 0)
  return (
    <div className="pointer-events-none absolute inset-0">
      {outcome !== undefined && (
        <>
          <div className="absolute top-2 bottom-0 border-ink border-l-[1.5px]" style={{ left: x - 0.75 }} />
          <div
            className="absolute top-0 -translate-x-1/2 bg-ink px-2.5 font-semibold text-[12px] text-paper leading-4"
            style={{ left: Math.min(x, gutter + scale.width - labelClearance) }}
          >
            {outcome.word}
          </div>
        </>
      )}
      {hoveredMs >= 0 && hoveredMs <= endMs * endPadding && (
        <div
          className="absolute top-7 bottom-0 border-ink3 border-l"
          style={{ left: gutter + scale.xOf(hoveredMs) }}
        />
      )}
    </div>
  )
}

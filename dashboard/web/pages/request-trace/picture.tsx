/** All parts of a story on one time axis, with the moment from which no crash can undo it. */
import { type PointerEvent, type ReactNode, useMemo, useState } from 'react'
import type { Story } from '../../../shared/request-trace/request-trace.ts'
import { useSize } from '../../hooks/size.ts'
import { Axis } from '../../marks/axis.tsx'
import { gutter } from '../../marks/figure.tsx'
import { type TimeScale, timeScale } from '../../marks/time-scale.ts'
import { hoverTime, useHoveredTime } from '../../time-selection/hover.ts'
import { Wedge } from '../../timeline/wedge.tsx'
import { Crash } from './crash.tsx'
import { Hint, type Said } from './hint.tsx'
import { Messages } from './messages.tsx'
import { outcomeOf } from './outcome.ts'
import { Phases } from './phases.tsx'
import { Work } from './work.tsx'

const pageMargin = 24
const axisHeight = 40
const axisY = 29
/** A time is not named below the mark of the upright. */
const markRoom = 62
/** Room for the phase that begins with the last event. */
const roomAfterLastEvent = 1.07

export function Picture({ story }: { readonly story: Story }): ReactNode {
  const [ref, { width }] = useSize()
  const [said, say] = useState<Said>()
  const plot = width - gutter
  const scale = useMemo(() => timeScale(momentsOf(story), Math.max(1, plot)), [story, plot])
  const marked = outcomeOf(story)
  const hasRoom = (x: number) => marked === undefined || Math.abs(x - scale.xOf(marked.atMs)) > markRoom
  const hover = ({ currentTarget, clientX }: PointerEvent) => {
    const x = clientX - currentTarget.getBoundingClientRect().left - gutter
    hoverTime(x < 0 ? undefined : story.beganAt + scale.timeAt(x))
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
          <Phases story={story} scale={scale} />
          <div className="relative border-rule border-t">
            <Messages story={story} scale={scale} say={say} />
            {said !== undefined && (
              <div className="pointer-events-none absolute inset-y-0 right-0" style={{ left: gutter }}>
                <Hint said={said} within={plot} />
              </div>
            )}
          </div>
          <div className="border-rule border-t pt-2.5">
            <Crash story={story} scale={scale} />
            <Work story={story} scale={scale} />
          </div>
          <Uprights story={story} scale={scale} />
          <Wedge
            fromMs={story.beganAt}
            toMs={story.beganAt + story.endMs}
            left={pageMargin + gutter}
            width={plot}
          />
        </>
      )}
    </div>
  )
}

/** The begins and ends of everything that is drawn. Between them, time may be folded. */
export function momentsOf({
  endMs,
  tookMs,
  messages,
  fsyncs,
  choices,
  phases,
  work,
}: Story): readonly number[] {
  const lastMs = endMs * roomAfterLastEvent
  const all = [
    ...messages.flatMap(({ sentMs, arrivedMs = sentMs }) => [sentMs, arrivedMs]),
    ...fsyncs.flatMap(({ fromMs, toMs }) => [fromMs, toMs]),
    ...choices.map(({ atMs }) => atMs),
    ...phases.map(({ fromMs }) => fromMs),
    ...work.flatMap(({ fromMs, toMs }) => [fromMs, toMs]),
  ]
  return [0, tookMs, ...all.filter(atMs => atMs > 0 && atMs < lastMs), lastMs]
}

function Uprights({ story, scale }: { readonly story: Story; readonly scale: TimeScale }): ReactNode {
  const { beganAt, endMs } = story
  const outcome = outcomeOf(story)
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
            style={{ left: x }}
          >
            {outcome.word}
          </div>
        </>
      )}
      {hoveredMs >= 0 && hoveredMs <= endMs * roomAfterLastEvent && (
        <div
          className="absolute top-7 bottom-0 border-ink3 border-l"
          style={{ left: gutter + scale.xOf(hoveredMs) }}
        />
      )}
    </div>
  )
}

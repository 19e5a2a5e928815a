/** The duration of each operation. Solid: self time; thin: waiting for other operations. */

import type { ReactNode } from 'react'
import type { TimedWork } from '../../../shared/request-trace/time-spent.ts'
import { counted } from '../../components/numbers.ts'
import { Figure, Plot } from '../../marks/figure.tsx'
import { textWidth } from '../../marks/labels.ts'
import type { TimeScale } from '../../marks/time-scale.ts'
import { OfGroup, useColours } from './of-group.tsx'
import { outcomeOf } from './outcome.ts'
import type { PartProps } from './part-props.ts'
import { fromColumn, inMs, withUnit } from './times.ts'

const rowHeight = 17
const barHeight = 8

export function Work({ trace, scale }: PartProps): ReactNode {
  const { work, moreWork } = trace
  const colourOf = useColours()
  const cursorX = scale.xOf(outcomeOf(trace)?.atMs ?? Number.POSITIVE_INFINITY)
  const height = Math.max(3, work.length + (moreWork > 0 ? 1 : 0)) * rowHeight + 4
  return (
    <Figure<TimedWork>
      caption={`Time spent: ${work.map(({ name, fromMs, toMs }) => `${name} ${withUnit(toMs - fromMs)}`).join(', ')}`}
      height={height}
      rows={work}
      columns={[
        { head: 'operation', cell: ({ name }) => name },
        { head: 'critical path', cell: ({ isCritical }) => (isCritical ? 'yes' : 'no') },
        fromColumn,
        { head: 'duration', cell: item => withUnit(durationOf(item)), by: durationOf, align: 'right' },
      ]}
    >
      <div className="absolute top-0 w-24 leading-4">
        <div className="font-semibold">Time spent</div>
        <div className="text-ink3 text-label leading-[13px]">bold: on the critical path</div>
      </div>
      <Plot width={scale.width} height={height}>
        {work.map((item, row) => (
          <OfGroup key={`${item.name} ${item.fromMs}`} group={item.group}>
            <Row
              item={item}
              y={row * rowHeight + 8}
              scale={scale}
              colour={colourOf(item.group)}
              cursorX={cursorX}
            />
          </OfGroup>
        ))}
        {moreWork > 0 && (
          <text x="0" y={work.length * rowHeight + 12} className="fill-ink3" fontSize="11.5">
            and {counted(moreWork, 'shorter operation')} in the span view
          </text>
        )}
      </Plot>
    </Figure>
  )
}

function durationOf({ fromMs, toMs }: TimedWork): number {
  return toMs - fromMs
}

interface RowProps {
  readonly item: TimedWork
  readonly y: number
  readonly scale: TimeScale
  readonly colour: string
  /** No text may cross the cursor. */
  readonly cursorX: number
}

function Row({ item, y, scale, colour, cursorX }: RowProps): ReactNode {
  const { name, fromMs, toMs, own, isCritical, error } = item
  const [x, end] = [scale.xOf(fromMs), scale.xOf(toMs)]
  const took = inMs(toMs - fromMs)
  // If the name does not fit, the page title still names the slow operation.
  const names = [`${name} `, `${name.split(/\W/)[0]} `, '']
  const bar = { x, end }
  const text = names
    .map(shown => ({ shown, place: placeText(bar, textWidth(shown + took), scale.width, cursorX) }))
    .find(({ place }) => place !== undefined)
  const pale = `color-mix(in srgb, ${colour} 30%, var(--paper))`
  return (
    <>
      <rect x={x} y={y - 2} width={Math.max(1.5, end - x)} height={4} fill={pale} />
      {isCritical &&
        own.map(([from, to]) => (
          <rect
            key={from}
            x={scale.xOf(from)}
            y={y - barHeight / 2}
            width={Math.max(1.5, scale.xOf(to) - scale.xOf(from))}
            height={barHeight}
            fill={colour}
          />
        ))}
      {text?.place !== undefined && (
        <text
          x={text.place.x}
          y={y + 4}
          textAnchor={text.place.anchor}
          fontSize="11.5"
          className={error === undefined ? 'fill-ink' : 'fill-bad'}
        >
          {text.shown}
          <title>{error ?? name}</title>
          <tspan className="fill-ink3">{took}</tspan>
        </text>
      )}
    </>
  )
}

interface Bar {
  readonly x: number
  readonly end: number
}

interface Place {
  readonly x: number
  readonly anchor: 'start' | 'end'
}

const gap = 7

/** After the bar if the text fits, else before it, else across the cursor. */
export function placeText({ x, end }: Bar, width: number, maxX: number, cursorX: number): Place | undefined {
  const places: readonly Place[] = [
    { x: end + gap, anchor: 'start' },
    { x: x - gap, anchor: 'end' },
    end < cursorX ? { x: cursorX + gap, anchor: 'start' } : { x: cursorX - gap, anchor: 'end' },
  ]
  return places.find(({ x: at, anchor }) => {
    const from = anchor === 'start' ? at : at - width
    const to = from + width
    const isCrossed = from < cursorX && to > cursorX
    const isOnBar = from < end && to > x
    return from >= 0 && to <= maxX && !isCrossed && !isOnBar
  })
}

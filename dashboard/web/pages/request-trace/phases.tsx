/** The phases of each group. Outlined: working; dashed: holding locks; filled: committed; struck through: aborted. */

import type { ReactNode } from 'react'
import type { PhaseBar } from '../../../shared/request-trace/phase-bars.ts'
import { hoversGroup } from '../../components/hovered-group.ts'
import { Figure, Plot } from '../../marks/figure.tsx'
import { fitting, textWidth } from '../../marks/labels.ts'
import type { TimeScale } from '../../marks/time-scale.ts'
import { OfGroup, useColours } from './of-group.tsx'
import { outcomeOf } from './outcome.ts'
import type { PartProps } from './part-props.ts'
import { fromColumn, withUnit } from './times.ts'

const rowHeight = 34
const barHeight = 25
const roleLabels: Readonly<Record<PhaseBar['role'], string>> = {
  coordinates: 'coordinator',
  'takes part': 'participant',
}

export function Phases({ trace, scale }: PartProps): ReactNode {
  const { phases } = trace
  const colourOf = useColours()
  const cursorX = scale.xOf(outcomeOf(trace)?.atMs ?? Number.POSITIVE_INFINITY)
  const groups = [...Map.groupBy(phases, ({ group }) => group)]
  if (groups.length === 0) return null
  const height = groups.length * rowHeight + 6
  return (
    <Figure<PhaseBar>
      caption={`Phases: ${groups.map(([group, bars]) => `${group} ends as ${bars.at(-1)?.words[0]}`).join('; ')}`}
      height={height}
      rows={phases}
      columns={[
        { head: 'group', cell: ({ group }) => group },
        { head: 'role', cell: ({ role }) => roleLabels[role] },
        { head: 'phase', cell: ({ words }) => words[0] },
        fromColumn,
        { head: 'to', cell: ({ toMs }) => (toMs === undefined ? '' : withUnit(toMs)), align: 'right' },
      ]}
    >
      {groups.map(([group, [first]], row) => (
        <div
          key={group}
          className="absolute leading-[14px]"
          style={{ top: row * rowHeight - 1 }}
          {...hoversGroup(group)}
        >
          <div className="font-semibold" style={{ color: colourOf(group) }}>
            {group}
          </div>
          <div className="text-ink3 text-label leading-[12px]">{first && roleLabels[first.role]}</div>
        </div>
      ))}
      <Plot width={scale.width} height={height}>
        {groups.map(([group, bars], row) => (
          <OfGroup key={group} group={group}>
            {bars.map(bar => (
              <Bar
                key={bar.fromMs}
                bar={bar}
                scale={scale}
                y={row * rowHeight}
                colour={colourOf(group)}
                cursorX={cursorX}
              />
            ))}
          </OfGroup>
        ))}
      </Plot>
    </Figure>
  )
}

interface BarProps {
  readonly bar: PhaseBar
  readonly scale: TimeScale
  readonly y: number
  readonly colour: string
  /** No text may cross the cursor. */
  readonly cursorX: number
}

const padding = 8

function Bar({ bar, scale, y, colour, cursorX }: BarProps): ReactNode {
  const { name, fromMs, toMs = scale.toMs, words } = bar
  const x = scale.xOf(fromMs) + 0.75
  const width = scale.xOf(toMs) - x - 1
  if (width < 1) return null
  const isFilled = name === 'committed'
  // If the cursor crosses the bar, the label goes in the longer part.
  const isCrossed = cursorX > x + 1 && cursorX < x + width
  const fromX = isCrossed && cursorX - x < width / 2 ? cursorX : x
  const toX = isCrossed && fromX === x ? cursorX : x + width
  const text = fitting(words, toX - fromX - padding)
  const isAborted = name === 'aborted'
  return (
    <>
      <rect
        x={x}
        y={y + 0.75}
        width={width}
        height={barHeight}
        stroke={colour}
        strokeWidth="1.5"
        strokeDasharray={name === 'prepared' ? '4 3' : undefined}
        fill={isFilled ? colour : 'var(--paper)'}
      />
      {text !== undefined && (
        <text x={fromX + padding} y={y + 17} fontSize="12" fill={isFilled ? 'var(--paper)' : colour}>
          {text}
        </text>
      )}
      {isAborted && text !== undefined && (
        <path d={`M${fromX + padding} ${y + 13}h${textWidth(text, 12)}`} stroke={colour} />
      )}
    </>
  )
}

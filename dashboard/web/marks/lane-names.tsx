/** Left of the lanes of a picture: nodes and groups. */
import type { ReactNode } from 'react'
import { hoversGroup } from '../components/hovered-group.ts'
import { gutter } from './figure.tsx'
import type { PlacedLanes } from './lanes.ts'

interface Props {
  readonly placed: PlacedLanes
  /** Of the nodes' names. */
  readonly size: 'text-lead' | 'text-figure'
  readonly colourOf: (group: string | undefined) => string
  /** The lanes whose nodes led, by their ids. */
  readonly leading?: ReadonlySet<string>
}

export function LaneNames({ placed, size, colourOf, leading }: Props): ReactNode {
  return (
    <>
      {placed.nodes.map(({ node, y, top }) => (
        <div key={node}>
          {top > 0 && <div className="absolute inset-x-0 border-rule border-t" style={{ top }} />}
          <div className={`absolute left-0 font-semibold ${size}`} style={{ top: y - 11 }}>
            {node}
          </div>
        </div>
      ))}
      {Object.entries(placed.ys).map(([id, y]) => {
        const name = id.slice(id.indexOf(' ') + 1)
        const group = name === 'gateway' ? undefined : name
        return (
          <div
            key={id}
            className={`absolute text-right text-label ${leading?.has(id) ? 'font-semibold' : ''}`}
            style={{
              top: y - 8,
              right: `calc(100% - ${gutter - 9}px)`,
              color: group === undefined ? 'var(--ink2)' : colourOf(group),
            }}
            {...hoversGroup(group)}
          >
            {name}
          </div>
        )
      })}
    </>
  )
}

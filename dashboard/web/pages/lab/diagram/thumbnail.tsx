/** A thumbnail of a whole run, without labels. */
import type { ReactNode } from 'react'
import { lookOf } from '../../../components/groups.tsx'
import { Cross } from '../../../marks/arrow.tsx'
import type { Scene } from './scene.ts'

const laneHeight = 18
const thickness = 5
const top = 5

export function Thumbnail({ scene, width }: { readonly scene: Scene; readonly width: number }): ReactNode {
  const column = Math.min(20, width / (scene.columns + 2))
  const yOf = (place: number) => top + place * laneHeight
  return (
    <svg
      width={width}
      height={top * 2 + laneHeight * (scene.lanes.length - 1)}
      aria-hidden="true"
      className="overflow-visible"
    >
      {scene.lanes.map(({ machine, bars, death }, place) => {
        const { colour } = lookOf(place)
        const y = yOf(place)
        return (
          <g key={machine}>
            <path d={`M0 ${y}H${death === undefined ? width : death * column}`} stroke="var(--rule2)" />
            {bars.map(({ from, to, phase }) => {
              const [left, right] = [from * column, to === undefined ? width : to * column]
              if (phase === 'done' || phase === 'held')
                return (
                  <path
                    key={from}
                    d={`M${left} ${y}H${right}`}
                    stroke={colour}
                    strokeWidth={phase === 'done' ? thickness : 3}
                    strokeDasharray={phase === 'done' ? undefined : '3 1.5'}
                  />
                )
              return (
                <g key={from}>
                  <rect
                    x={left}
                    y={y - thickness / 2}
                    width={right - left}
                    height={thickness}
                    fill="var(--paper)"
                  />
                  <path d={`M${left} ${y - 2.5}H${right}M${left} ${y + 2.5}H${right}`} stroke={colour} />
                </g>
              )
            })}
            {death !== undefined && <Cross at={{ x: death * column, y }} />}
          </g>
        )
      })}
      {scene.messages.map(({ from, to, sent, arrived, flight }) => {
        if (from < 0) return null
        const [x, y] = [sent * column, yOf(from)]
        const [dx, dy] = [((arrived ?? sent + 1) - sent) * column, yOf(to) - y]
        const share = arrived === undefined ? Math.min(0.35, 6 / Math.abs(dy)) : 1
        return (
          <path
            key={`${flight.hash} ${sent}`}
            d={`M${x} ${y}l${dx * share} ${dy * share}`}
            stroke="var(--ink)"
            strokeWidth="1.25"
            markerEnd={arrived === undefined ? undefined : 'url(#lab-head)'}
          />
        )
      })}
    </svg>
  )
}

/** Shared by all arrows on the page. */
export function ArrowheadMarkers(): ReactNode {
  return (
    <svg width="0" height="0" className="absolute" aria-hidden="true">
      <defs>
        <marker
          id="lab-head"
          viewBox="0 0 8 6"
          refX="7.5"
          refY="3"
          markerWidth="8"
          markerHeight="6"
          markerUnits="userSpaceOnUse"
          orient="auto"
        >
          <path d="M0 0 8 3 0 6Z" fill="var(--ink)" />
        </marker>
        <marker
          id="lab-open-head"
          viewBox="0 0 9 8"
          refX="8.5"
          refY="4"
          markerWidth="9"
          markerHeight="8"
          markerUnits="userSpaceOnUse"
          orient="auto"
        >
          <path d="M.75 .75 8 4 .75 7.25Z" fill="var(--paper)" stroke="var(--ink2)" />
        </marker>
      </defs>
    </svg>
  )
}

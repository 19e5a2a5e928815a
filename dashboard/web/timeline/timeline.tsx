/** The timeline at the foot of each page: a lane per node, a line per group. It shows and sets the time selection. */
import { type ReactNode, useState } from 'react'
import { inDisplayOrder } from '../components/display-order.ts'
import { useView } from '../feed/index.ts'
import { useHoveredTime } from '../time-selection/hover.ts'
import { Column } from './column.tsx'
import { useTimeline } from './context.tsx'
import { Cursors } from './cursors.tsx'
import { lagOf, pointsOf, type RowName, valueAt } from './figures.ts'
import { HatchPatterns } from './hatch.tsx'
import { useTimelineKeys } from './keys.ts'
import { Layer } from './layer.tsx'
import { column, gutter, layoutOf, type TimelineLayout } from './layout.ts'
import { groupsInTimeline } from './leads.ts'
import { Marks } from './marks.tsx'
import { Plot } from './plot.tsx'
import { nodeLabelAt } from './state.ts'
import { Ticks } from './ticks.tsx'
import { Widths } from './widths.tsx'

const metricRows = 3

/** In a smaller window, an expanded timeline would hide the lower half of the map on Live. */
const tallFrom = { width: 1_210, height: 780 }

/** `isTall`: initially expanded, with metric rows. */
export function Timeline({ isTall: isWanted }: { readonly isTall: boolean }): ReactNode {
  const { past, setSlot } = useTimeline()
  const isTall = isWanted && window.innerHeight >= tallFrom.height && window.innerWidth >= tallFrom.width
  const [wasTall, setWasTall] = useState(isTall)
  const [isOpen, open] = useState(isTall)
  if (isTall !== wasTall) {
    setWasTall(isTall)
    open(isTall)
  }
  useTimelineKeys()
  const nodes = past === undefined ? ['', ' ', '  '] : inDisplayOrder(past.nodes)
  const groups = past === undefined ? [] : groupsInTimeline(past)
  const layout = layoutOf(nodes, groups, isOpen, metricRows)
  return (
    <footer className="relative shrink-0 border-rule border-t bg-paper">
      <HatchPatterns />
      <div ref={setSlot} />
      <div className="relative overflow-hidden" style={{ height: layout.height }}>
        <Grid layout={layout} />
        <Plot height={layout.height} open={open} isOpen={isOpen}>
          <ScrollingLayers layout={layout} />
        </Plot>
        <Now layout={layout} />
      </div>
    </footer>
  )
}

function ScrollingLayers({ layout }: { readonly layout: TimelineLayout }): ReactNode {
  const rows = useRows()
  return (
    <>
      <div className="absolute inset-0 overflow-hidden">
        <Layer>
          <Marks layout={layout} rows={rows} />
        </Layer>
      </div>
      <Layer>
        <Ticks y={layout.axisY} />
        <Cursors axisY={layout.axisY} />
      </Layer>
    </>
  )
}

/** During a failure, the rows show the effect on clients. */
function useRows(): readonly RowName[] {
  const { past, edgeMs, selection } = useTimeline()
  const { value: overview } = useView('overview', selection.query)
  if (past === undefined) return []
  const refused = valueAt(pointsOf(past, 'refused'), past.stepMs, edgeMs()) ?? 0
  const hasShop = pointsOf(past, 'checkouts').some(({ value }) => value > 0)
  const first = hasShop ? 'checkouts' : 'requests'
  const isUnhealthy = refused > 0 || (overview !== undefined && overview.verdict.level !== 'fine')
  return isUnhealthy ? [first, 'refused', 'inDoubt'] : [first, 'p99Ms', 'waitMs']
}

/** The fixed parts: node names, and the rules between lanes and rows. */
function Grid({ layout }: { readonly layout: TimelineLayout }): ReactNode {
  const { past, edgeMs, problem } = useTimeline()
  const lanes = Object.entries(layout.lanes)
  const atMs = edgeMs()
  const isBroken = (node: string) => past !== undefined && nodeLabelAt(past, node, atMs).isBad
  const line = (y: number, left: number, right: number) => (
    <div key={y} className="absolute border-rule border-t" style={{ top: y, left, right }} />
  )
  return (
    <>
      {lanes.slice(1).map(([, { y }]) => line(y, gutter, column))}
      {layout.rows.map(({ y }) => line(y, 24, 24))}
      <div
        className="absolute border-rule2 border-t"
        style={{ top: layout.axisY, left: gutter, right: column }}
      />
      {lanes.map(([node, { y, height }]) => (
        <div
          key={node}
          className={`absolute left-6 flex items-center font-semibold ${isBroken(node) ? 'text-bad' : ''}`}
          style={{ top: y, height }}
        >
          {node}
        </div>
      ))}
      {past === undefined && (
        <p role="status" className="absolute inset-0 flex items-center justify-center text-ink3">
          {problem ?? 'Loading recordings'}
        </p>
      )}
    </>
  )
}

/** The state column, and the line to its left. */
function Now({ layout }: { readonly layout: TimelineLayout }): ReactNode {
  const { past, edgeMs, isFollowing, selection, goLive } = useTimeline()
  const { value: overview } = useView('overview')
  const hovered = useHoveredTime()
  const rows = useRows()
  const isLive = selection.isLive && isFollowing
  const behindMs = past === undefined ? 0 : lagOf(past, edgeMs())
  const shown = hovered ?? selection.to ?? selection.at ?? edgeMs()
  return (
    <>
      {isLive && (
        <svg
          className="pointer-events-none absolute top-0"
          style={{ right: column - 5 }}
          width="10"
          height={layout.axisY + 5}
          aria-hidden="true"
        >
          <path d="M.5 0h9L5 6.5Z" fill="var(--ink)" />
          <path d={`M5 0V${layout.axisY + 5}`} stroke="var(--ink)" strokeWidth="1.5" />
        </svg>
      )}
      {past !== undefined && <Column past={past} layout={layout} rows={rows} atMs={shown} />}
      <div
        className="absolute right-6 flex items-center justify-between"
        style={{ top: layout.axisY + 3, width: column - 36, height: 20 }}
      >
        <button
          type="button"
          title={behindMs === 0 ? undefined : 'Lines are dotted where data has not arrived yet.'}
          className="font-semibold text-label enabled:underline enabled:underline-offset-2"
          disabled={isLive}
          onClick={goLive}
        >
          {isLive
            ? behindMs === 0
              ? 'LIVE'
              : `${Math.round(behindMs / 1_000)} s behind`
            : overview?.recorded === undefined
              ? 'Go live'
              : 'Go to end'}
        </button>
        <Widths />
      </div>
    </>
  )
}

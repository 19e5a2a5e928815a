/** The column right of the plot: node states and metrics, now or at the hovered time. */
import type { ReactNode } from 'react'
import type { PastView } from '../../server/history/past.view.ts'
import { inDisplayOrder } from '../components/display-order.ts'
import { lookOf } from '../components/groups.tsx'
import { digits, duration } from '../components/numbers.ts'
import { pointsOf, type RowName, valueAt } from './figures.ts'
import { column, type TimelineLayout } from './layout.ts'
import { groupsInTimeline } from './leads.ts'
import { nodeLabelAt } from './state.ts'

interface CellProps {
  readonly past: PastView
  readonly atMs: number
}

interface Props extends CellProps {
  readonly layout: TimelineLayout
  readonly rows: readonly RowName[]
}

export function Column({ past, layout, rows, atMs }: Props): ReactNode {
  const groups = Object.keys(past.groups).length
  const shown = groupsInTimeline(past).length
  return (
    <div className="absolute inset-y-0 right-0" style={{ width: column }}>
      {shown < groups && (
        <p
          className="absolute top-0.5 left-3 text-ink2 text-label"
          title="Showing the groups with the most recent leader changes."
        >
          {shown} of {groups} groups
        </p>
      )}
      {Object.entries(layout.lanes).map(([node, { y, height }]) => (
        <div
          key={node}
          data-lane={node}
          className="absolute right-6 left-3 flex items-center gap-2 overflow-hidden whitespace-nowrap font-semibold text-[12px]"
          style={{ top: y, height }}
        >
          <NodeState past={past} node={node} atMs={atMs} />
        </div>
      ))}
      {layout.rows.map(({ y, height }, place) => {
        const name = rows[place]
        return name === undefined ? null : (
          <div
            key={name}
            className="absolute right-6 left-3 flex items-baseline gap-1.5 whitespace-nowrap pt-1"
            style={{ top: y, height }}
          >
            <Value past={past} name={name} atMs={atMs} />
          </div>
        )
      })}
    </div>
  )
}

/** Includes the spaces between the names. */
const maxCharacters = 19
/** For a suffix such as `+ 12`. */
const suffixCharacters = 5

function namesThatFit(names: readonly string[]): readonly string[] {
  const lengthOf = (some: readonly string[]) => some.join(' ').length
  if (lengthOf(names) <= maxCharacters) return names
  const last = names.findLastIndex(
    (_, place) => lengthOf(names.slice(0, place + 1)) <= maxCharacters - suffixCharacters,
  )
  return names.slice(0, Math.max(1, last + 1))
}

function NodeState({ past, node, atMs }: CellProps & { readonly node: string }): ReactNode {
  const { word, isBad, leads } = nodeLabelAt(past, node, atMs)
  if (word !== '') {
    return <span className={isBad ? 'text-bad' : 'font-normal text-ink3'}>{word}</span>
  }
  const shown = namesThatFit(inDisplayOrder(past.groups, leads))
  return (
    <>
      {shown.map(group => (
        <span key={group} style={{ color: lookOf(past.groups[group]?.place ?? 0).colour }}>
          {group}
        </span>
      ))}
      {shown.length < leads.length && (
        <span className="font-normal text-ink2">+ {leads.length - shown.length}</span>
      )}
    </>
  )
}

const units: Readonly<Record<RowName, string>> = {
  requests: 'requests/s',
  checkouts: 'checkouts/s',
  refused: 'rejected/s',
  p99Ms: 'p99',
  waitMs: 'in queue',
  inDoubt: 'in doubt',
}

function Value({ past, name, atMs }: CellProps & { readonly name: RowName }): ReactNode {
  const at = (row: RowName) => valueAt(pointsOf(past, row), past.stepMs, atMs)
  const value = at(name)
  const isTime = name === 'p99Ms' || name === 'waitMs'
  const isBroken =
    (name === 'refused' && (value ?? 0) > 0) ||
    (name === 'checkouts' && value === 0 && (at('refused') ?? 0) > 0)
  if (value === undefined || (name === 'p99Ms' && value === 0)) {
    return (
      <>
        <span className="text-figure text-ink3">–</span>
        <span className="text-ink3">{units[name]}</span>
      </>
    )
  }
  const figure = isTime ? duration(Number(value.toPrecision(2))) : { value: digits(value), unit: '' }
  return (
    <>
      <span className={`text-figure ${isBroken ? 'text-bad' : ''}`}>{figure.value}</span>
      <span className="text-ink2">
        {figure.unit === '' ? units[name] : `${figure.unit}${name === 'p99Ms' ? ',' : ''} ${units[name]}`}
      </span>
    </>
  )
}

import type { GroupView } from '@synod/cli/overview'
import { termLabel } from '@synod/cluster/recording'
import { useNavigate } from '@tanstack/react-router'
import type { KeyboardEvent, ReactNode } from 'react'
import type { Cell, LogView } from '../../../server/groups/log.view.ts'
import { lookOf } from '../../components/groups.tsx'
import { digits } from '../../components/numbers.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'

export interface LogProps {
  readonly group: string
  readonly view: GroupView
  readonly log: LogView
  readonly slot: number | undefined
}

const cells: Readonly<Record<Cell, string>> = {
  a: 'applied',
  c: 'committed, not applied yet',
  v: 'accepted',
  m: 'missing',
  '.': 'empty',
}

export function LogGrid({ group, view: { members, place }, log, slot }: LogProps): ReactNode {
  const navigate = useNavigate()
  const { first, last, chosen } = log
  const slots = Array.from({ length: last - first + 1 }, (_, index) => first + index)
  const open = (number: number) =>
    void navigate({
      to: '/groups/{-$group}/{-$slot}',
      params: { group, slot: String(number) },
      search: before => before,
      replace: slot !== undefined,
    })
  const onKeyDown = (event: KeyboardEvent) => {
    const by = { ArrowLeft: -1, ArrowRight: 1 }[event.key]
    if (by === undefined) return
    event.preventDefault()
    open(Math.min(Math.max(1, (slot ?? chosen) + by), last))
  }
  const { colour } = lookOf(place)
  const nodes = members.toSorted()
  return (
    // biome-ignore lint/a11y/noStaticElementInteractions: the arrow keys move between the buttons in it
    <div
      onKeyDown={onKeyDown}
      className="relative grid items-center gap-x-0.5 gap-y-2.5"
      style={{
        gridTemplateColumns: `32px repeat(${slots.length}, minmax(0, 1fr)) 64px 48px`,
        gridTemplateRows: 'auto 28px',
      }}
    >
      <Ballots log={log} slots={slots} />
      {slots.map((number, index) => (
        <button
          key={number}
          type="button"
          aria-pressed={number === slot}
          aria-label={`Slot ${number}, ${log.slots[number]?.type ?? 'empty'}`}
          title={log.slots[number]?.type}
          onClick={() => open(number)}
          // Down to the last of its cells, which are drawn over it.
          className={`flex flex-col items-center self-stretch overflow-hidden text-center text-[0.65625rem] leading-3.5 ${number === slot ? 'font-semibold text-ink' : 'text-ink2 hover:bg-wash hover:text-ink'}`}
          style={{ gridRow: `2 / span ${nodes.length + 1}`, gridColumn: index + 2, fontStretch: '85%' }}
        >
          <span className="@max-[560px]:hidden">{number % 10_000}</span>
          {/* In a narrow window they would be cut. */}
          <span className="@max-[920px]:hidden">{log.slots[number]?.type ?? ' '}</span>
        </button>
      ))}
      <Heads column={slots.length + 2} />
      {nodes.map((node, row) => (
        <Row
          key={node}
          node={node}
          row={row + 3}
          replica={log.replicas[node]}
          columns={slots.length}
          colour={colour}
          chosen={chosen}
        />
      ))}
      {slot !== undefined && slot >= first && slot <= last && (
        <div
          className="pointer-events-none relative -mx-0.5 -my-1 h-[calc(100%+8px)] border-2 border-ink after:absolute after:top-full after:left-1/2 after:h-10 after:border-ink after:border-l-[1.5px]"
          style={{ gridColumn: slot - first + 2, gridRow: `2 / span ${nodes.length + 1}` }}
        />
      )}
      {chosen < last && (
        <div
          className="pointer-events-none -mr-[2px] h-full border-ink border-r-[1.5px]"
          style={{ gridColumn: chosen - first + 2, gridRow: `3 / span ${nodes.length}` }}
        />
      )}
      <Legend colour={colour} row={nodes.length + 3} chosen={chosen} columns={slots.length} />
    </div>
  )
}

function Heads({ column }: { readonly column: number }): ReactNode {
  return ['applied', 'lag'].map((head, index) => (
    <span
      key={head}
      className="text-right text-ink2 text-label"
      style={{ gridRow: 2, gridColumn: column + index }}
    >
      {head}
    </span>
  ))
}

interface BallotProps {
  readonly log: LogView
  readonly slots: readonly number[]
}

/** A bracket above the slots that were proposed under one ballot. */
function Ballots({ log, slots }: BallotProps): ReactNode {
  const runs: { ballot: string; from: number; to: number }[] = []
  for (const [index, number] of slots.entries()) {
    const ballot = log.slots[number]?.ballot
    const last = runs.at(-1)
    if (ballot === undefined) continue
    if (last?.ballot === ballot) last.to = index
    else runs.push({ ballot, from: index, to: index })
  }
  return runs.map(({ ballot, from, to }, place) => {
    const [round, node] = ballot.split('.')
    const isNow = place === runs.length - 1
    return (
      <span
        key={`${ballot} ${from}`}
        title={`Proposed by ${node} in ${termLabel(ballot)}`}
        className={`truncate border-b pb-0.5 text-label ${isNow ? 'border-ink font-semibold' : 'border-edge text-ink2'}`}
        style={{ gridRow: 1, gridColumn: `${from + 2} / ${to + 3}` }}
      >
        {/* There is no room for more above a single slot. */}
        {to - from < 2 ? `${round}.${node}` : `${termLabel(ballot)}, led by ${node}`}
      </span>
    )
  })
}

interface RowProps {
  readonly node: string
  readonly row: number
  readonly replica: LogView['replicas'][string] | undefined
  readonly columns: number
  readonly colour: string
  readonly chosen: number
}

function Row({ node, row, replica, columns, colour, chosen }: RowProps): ReactNode {
  const { isLive } = useTimeSelection()
  const behind = replica === undefined ? 0 : Math.max(0, chosen - replica.applied)
  const end = (column: number) => ({ gridRow: row, gridColumn: columns + column })
  return (
    <>
      <span className="font-semibold" style={{ gridRow: row, gridColumn: 1 }}>
        {node}
      </span>
      {replica === undefined ? (
        <span className="text-ink3" style={{ gridRow: row, gridColumn: `2 / span ${columns}` }}>
          {isLive ? `${node} is not responding` : `no recording from ${node}`}
        </span>
      ) : (
        [...replica.cells].map((cell, index) => (
          <Box
            // biome-ignore lint/suspicious/noArrayIndexKey: a column stays where it is
            key={index}
            cell={cell as Cell}
            colour={colour}
            place={{ gridRow: row, gridColumn: index + 2 }}
          />
        ))
      )}
      <span className="text-right font-semibold" style={end(2)}>
        {replica && digits(replica.applied)}
      </span>
      <span
        className={`text-right ${behind > 1 ? 'font-semibold text-warntext' : 'text-ink2'}`}
        style={end(3)}
      >
        {replica && behind}
      </span>
    </>
  )
}

interface BoxProps {
  readonly cell: Cell
  readonly colour: string
  readonly place?: { readonly gridRow: number; readonly gridColumn: number }
}

function Box({ cell, colour, place }: BoxProps): ReactNode {
  const looks: Readonly<Record<Cell, object>> = {
    a: { background: colour },
    c: {
      background: `color-mix(in srgb, ${colour} 35%, var(--paper))`,
      boxShadow: `inset 0 -3px ${colour}`,
    },
    v: { border: `1.5px solid ${colour}` },
    m: { border: '1.5px dashed var(--warn)', background: 'var(--warnwash)', color: 'var(--warntext)' },
    '.': { color: 'var(--ink3)' },
  }
  return (
    <span
      role="img"
      aria-label={cells[cell]}
      className="pointer-events-none flex h-7 min-w-3 items-center justify-center overflow-hidden text-[0.59375rem]"
      style={{ ...place, ...looks[cell] }}
    >
      {cell === 'm' && place && 'missing'}
      {cell === '.' && '·'}
    </span>
  )
}

function Legend({ colour, row, chosen, columns }: Omit<RowProps, 'node' | 'replica'>): ReactNode {
  return (
    <div
      className="flex flex-wrap items-center gap-x-5 gap-y-1 text-ink2 text-label"
      style={{ gridRow: row, gridColumn: `2 / span ${columns}` }}
    >
      {(['a', 'c', 'v', '.'] as const).map(cell => (
        <span key={cell} className="relative z-1 flex items-center gap-1.5 bg-paper [&>span]:h-2.5">
          <Box cell={cell} colour={colour} /> {cells[cell].split(',')[0]}
        </span>
      ))}
      <span className="ml-auto font-semibold text-ink">committed up to slot {digits(chosen)}</span>
    </div>
  )
}

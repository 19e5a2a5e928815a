import { longWaitMs } from '@synod/cli/overview'
import type { ReactNode } from 'react'
import type { ActorRow } from '../../../server/actors/actors.view.ts'
import { GroupDot } from '../../components/groups.tsx'
import { digits } from '../../components/numbers.ts'
import { Empty } from '../../components/panel.tsx'
import { type Column, Table } from '../../components/table.tsx'
import { useView } from '../../feed/index.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'

export interface Row extends ActorRow {
  readonly id: string
  /** It waits long, on a node that is slow. */
  readonly isLate: boolean
}

interface Props {
  readonly rows: readonly Row[]
  readonly chosen: string | undefined
  readonly choose: (row: Row) => void
}

export function ActorTable({ rows, chosen, choose }: Props): ReactNode {
  const { isLive } = useTimeSelection()
  const maxMs = Math.max(longWaitMs, ...rows.map(({ longestWaitMs }) => longestWaitMs))
  if (rows.length === 0) return <Empty title="No matching actors." />
  return (
    <Table
      label="Runtime actors"
      columns={columnsFor(maxMs).filter(({ head }) => isLive || !unrecorded.has(head))}
      sections={[{ rows }]}
      idOf={({ id }) => id}
      sortedBy={{ head: 'max wait, ms', isDescending: true }}
      chosen={chosen}
      choose={choose}
    />
  )
}

const unrecorded: ReadonlySet<string> = new Set(['queued', 'restarts', 'last error'])

function columnsFor(maxMs: number): readonly Column<Row>[] {
  return [
    { head: 'actor', cell: row => <Name {...row} />, by: ({ type, name }) => `${type}/${name}` },
    { head: 'node', cell: ({ node }) => node, by: ({ node }) => node, className: 'w-12' },
    {
      head: 'max wait, ms',
      cell: ({ longestWaitMs, isLate }) => <Wait ms={longestWaitMs} maxMs={maxMs} isLate={isLate} />,
      by: ({ longestWaitMs }) => longestWaitMs,
      className: 'min-[730px]:w-52',
    },
    number('queued', ({ waiting }) => waiting),
    number('msg/s', ({ perSecond }) => perSecond),
    number('p99 ms', ({ p99Ms }) => p99Ms),
    number('restarts', ({ restarts }) => restarts),
    {
      head: 'last error',
      cell: ({ status, lastError }) => (
        <span className="block w-28 truncate text-ink2" title={lastError}>
          {status !== 'running' && (
            <span className="font-semibold text-bad">{statuses[status] ?? status} </span>
          )}
          {lastError}
        </span>
      ),
      className: 'w-32 pl-4 max-[730px]:hidden',
    },
  ]
}

const statuses: Readonly<Record<string, string>> = { backingOff: 'restarting', stopped: 'stopped' }

/** A dot stands for none. */
function number(head: string, by: (row: Row) => number): Column<Row> {
  return {
    head,
    cell: row =>
      by(row) === 0 ? <span className="text-ink3">·</span> : by(row) < 10 ? by(row) : digits(by(row)),
    by,
    align: 'right',
    className: 'w-14 max-[730px]:hidden',
  }
}

interface WaitProps {
  readonly ms: number
  readonly maxMs: number
  readonly isLate: boolean
}

function Wait({ ms, maxMs, isLate }: WaitProps): ReactNode {
  return (
    <span className="flex items-center gap-2">
      <span className={`w-8 text-right ${isLate ? 'font-semibold text-warntext' : ''}`}>{digits(ms)}</span>
      <span
        className={`h-2.5 min-w-px max-[730px]:hidden ${isLate ? 'bg-warn' : 'bg-rule2'}`}
        style={{ width: (ms / maxMs) * 150 }}
      />
    </span>
  )
}

/** Actors of a group have its colour; the others work for their node. `fullness` is the wire name of gossip. */
function Name({ type, name }: Pick<Row, 'type' | 'name'>): ReactNode {
  const { groups, replicaSets } = useView('overview').value ?? {}
  const place = (groups?.[name] ?? replicaSets?.[name])?.place
  return (
    <span className="flex items-center gap-2 whitespace-nowrap">
      {place === undefined ? (
        <span className="mx-0.5 size-[7px] border border-ink2" />
      ) : (
        <GroupDot place={place} />
      )}
      <span>
        {type}
        <span className="text-ink2">/{name}</span>
        {type === 'fullness' && <span className="text-ink2"> (gossip)</span>}
      </span>
    </span>
  )
}

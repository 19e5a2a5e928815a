import { useNavigate } from '@tanstack/react-router'
import { type ReactNode, useMemo } from 'react'
import type { TransactionRow, TransactionsView } from '../../../server/transactions/transactions.view.ts'
import { TimeBar } from '../../components/bar.tsx'
import { Command } from '../../components/command.tsx'
import { timeOfDay } from '../../components/numbers.ts'
import { Empty } from '../../components/panel.tsx'
import { PhaseBox } from '../../components/phase.tsx'
import { type Column, Table } from '../../components/table.tsx'
import { useView } from '../../feed/index.ts'

interface Row extends TransactionRow {
  readonly id: string
  readonly ageMs: number
}

interface Props {
  readonly view: TransactionsView
  readonly isLive: boolean
  /** A row. */
  readonly chosen: string | undefined
  readonly choose: (id: string) => void
}

export function TransactionTable({ view, isLive, chosen, choose }: Props): ReactNode {
  const navigate = useNavigate()
  const columns = useColumns(view, isLive)
  const rows = Object.entries(view.rows).map(
    ([id, row]): Row => ({ ...row, id, ageMs: row.tookMs ?? view.atMs - row.beganMs }),
  )
  const inState = (state: Row['state']) => rows.filter(row => row.state === state)
  const { inDoubt, underWay } = view.counts
  const sections = [
    { title: <Title words="In doubt" count={inDoubt} isLate />, rows: inState('inDoubt'), more: inDoubt },
    { title: <Title words="In progress" count={underWay} />, rows: inState('underWay'), more: underWay },
    { title: <Title words="Completed" />, rows: newestFirst(inState('ended')) },
  ]
  if (rows.length === 0) return <Nothing isLive={isLive} />
  return (
    <Table
      label="Transactions"
      columns={columns}
      sections={sections
        .filter(section => section.rows.length > 0)
        .map(({ more = 0, ...section }) => ({ ...section, more: Math.max(0, more - section.rows.length) }))}
      idOf={({ id }) => id}
      chosen={chosen}
      choose={({ id }) => choose(id)}
      open={({ id, trace }) => void navigate({ to: '/transactions/$id', params: { id: trace ?? id } })}
    />
  )
}

const newestFirst = (rows: readonly Row[]) => rows.toSorted((one, other) => other.beganMs - one.beganMs)

function useColumns({ rows, atMs }: TransactionsView, isLive: boolean): readonly Column<Row>[] {
  const { value: overview } = useView('overview')
  const groups = overview?.groups
  const ages = Object.values(rows).map(({ tookMs, beganMs }) => tookMs ?? atMs - beganMs)
  const mostMs = Math.max(100, ...ages)
  const hasGroups = Object.values(rows).some(row => Object.keys(row.groups).length > 0)
  return useMemo(() => {
    const all: readonly Column<Row>[] = [
      {
        head: 'transaction',
        cell: ({ title }) => (
          <span title={title} className="block max-w-64 truncate">
            {title}
          </span>
        ),
        by: ({ title }) => title,
      },
      {
        head: 'phase by group',
        cell: row => (
          <span className="flex gap-1.5">
            {Object.entries(row.groups).map(([group, phase]) => (
              <PhaseBox key={group} group={group} place={groups?.[group]?.place} phase={phase} />
            ))}
          </span>
        ),
        className: 'w-44',
      },
      {
        head: 'age',
        cell: ({ ageMs, state }) => <TimeBar ms={ageMs} mostMs={mostMs} isLate={state === 'inDoubt'} />,
        by: ({ ageMs }) => ageMs,
        className: 'w-48',
      },
      {
        head: 'attempts',
        cell: ({ tries }) => tries,
        by: ({ tries }) => tries,
        align: 'right',
        className: 'w-12',
      },
      {
        head: 'status',
        cell: ({ why, state }) => <span className={state === 'inDoubt' ? '' : 'text-ink2'}>{why}</span>,
        className: 'w-full min-w-40 whitespace-normal pl-5',
      },
      {
        head: 'started',
        cell: ({ beganMs }) => <span className="text-ink2">{timeOfDay(beganMs)}</span>,
        by: ({ beganMs }) => beganMs,
        align: 'right',
      },
    ]
    // Of the past, only the groups of those in doubt are known.
    const hidden = isLive ? ['started'] : ['attempts', ...(hasGroups ? [] : ['phase by group'])]
    return all.filter(({ head }) => !hidden.includes(head))
  }, [groups, mostMs, isLive, hasGroups])
}

interface TitleProps {
  readonly words: string
  readonly count?: number
  readonly isLate?: boolean
}

function Title({ words, count, isLate = false }: TitleProps): ReactNode {
  return (
    <span className={isLate ? 'text-warntext' : ''}>
      {words} <span className="ml-2 font-normal text-ink2">{count}</span>
    </span>
  )
}

function Nothing({ isLive }: { readonly isLive: boolean }): ReactNode {
  if (!isLive) return <Empty title="No transactions completed in the preceding 5 minutes." />
  return (
    <Empty title="No transactions in progress or completed in the last 5 minutes.">
      Place an order, or generate load:
      <Command command="cluster load shop" />
    </Empty>
  )
}

import { type GroupView, type Overview, sumOfVotes } from '@synod/cli/overview'
import { useNavigate } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import { GroupDot } from '../../components/groups.tsx'
import { hoversGroup } from '../../components/hovered-group.ts'
import { counted, digits } from '../../components/numbers.ts'
import { type Column, Table } from '../../components/table.tsx'

interface Row {
  readonly name: string
  readonly place: number
  /** Absent for keys without a log. */
  readonly group?: GroupView
  readonly votes?: number
}

const maxBehind = ({ group }: Row) => Math.max(0, ...Object.values(group?.behind ?? {}))

const columns: readonly Column<Row>[] = [
  {
    head: 'group',
    cell: ({ name, place }) => (
      <span className="flex items-center gap-2" {...hoversGroup(name)}>
        <GroupDot place={place} /> {name}
      </span>
    ),
  },
  {
    head: 'leader',
    cell: ({ group, votes = 0 }) =>
      group === undefined ? (
        <span className="whitespace-nowrap text-ink2">{counted(votes, 'vote')}</span>
      ) : (
        (group.leader ?? <span className="font-semibold text-bad">none</span>)
      ),
  },
  {
    head: 'slots/s',
    cell: ({ group }) => (group === undefined ? '–' : digits(group.slotsPerSecond)),
    align: 'right',
  },
  {
    head: 'lag',
    cell: row => (
      <span className={maxBehind(row) > 1 ? 'font-semibold text-warntext' : 'text-ink2'}>
        {maxBehind(row) || '–'}
      </span>
    ),
    align: 'right',
  },
]

interface Props {
  readonly overview: Overview
  readonly names: readonly string[]
  readonly chosen: string
}

export function GroupList({ overview, names, chosen }: Props): ReactNode {
  const navigate = useNavigate()
  const rows = names.flatMap(name => {
    const view = overview.groups[name]
    return view === undefined ? [] : [{ name, place: view.place, group: view }]
  })
  const sets = Object.entries(overview.replicaSets ?? {}).map(([name, set]): Row => {
    return { name, place: set.place, votes: sumOfVotes(set) }
  })
  return (
    <div className="mt-3">
      <Table
        label="Groups"
        columns={columns}
        sections={[{ rows }, ...(sets.length > 0 ? [{ title: 'Quorum keyspaces', rows: sets }] : [])]}
        idOf={({ name }) => name}
        chosen={chosen}
        choose={({ name }) =>
          void navigate({
            to: '/groups/{-$group}/{-$slot}',
            params: { group: name, slot: undefined },
            search: before => before,
          })
        }
      />
    </div>
  )
}

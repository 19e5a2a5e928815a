/** The groups, and one of them in full: its log, one slot, its leaders, and the parts of its keys that change most. */
import type { GroupView, Overview } from '@synod/cli/overview'
import { termLabel } from '@synod/cluster/recording'
import { useParams } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import { lookUp } from '../../app/parameters.ts'
import { inDisplayOrder } from '../../components/display-order.ts'
import { Explained } from '../../components/explained.tsx'
import { lookOf } from '../../components/groups.tsx'
import { counted } from '../../components/numbers.ts'
import { Unavailable } from '../../components/panel.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'
import { GroupList } from './group-list.tsx'
import { HandOver } from './hand-over.tsx'
import { HeatMap } from './heat-map.tsx'
import { Leaders } from './leaders.tsx'
import { Log } from './log.tsx'
import { Shards } from './shards.tsx'
import { ReplicaSet } from './versions.tsx'

export function Groups(): ReactNode {
  const { group, slot } = useParams({ strict: false })
  const { query } = useTimeSelection()
  const news = useView('overview', query)
  return (
    <div className="px-6 pt-3 pb-4">
      <ViewBoundary news={news} reading="Loading replication groups">
        {overview => <Chosen overview={overview} group={group} slot={slot} />}
      </ViewBoundary>
    </div>
  )
}

interface Props {
  readonly overview: Overview
  readonly group: string | undefined
  readonly slot: string | undefined
}

function Chosen({ overview, group, slot }: Props): ReactNode {
  const names = inDisplayOrder(overview.groups)
  const name = group ?? names[0] ?? ''
  const view = lookUp(overview.groups, name)
  const set = lookUp(overview.replicaSets, name)
  return (
    <div className="grid grid-cols-1 gap-x-11 gap-y-6 min-[1100px]:grid-cols-[232px_minmax(0,1fr)]">
      <aside>
        <h1 className="text-title">Groups</h1>
        <GroupList overview={overview} names={names} chosen={name} />
        {set === undefined && <Leaders group={name} />}
      </aside>
      {set !== undefined ? (
        <ReplicaSet overview={overview} name={name} set={set} />
      ) : view === undefined ? (
        <Unavailable title={`Unknown group: ${name}. Select a group from the list.`} />
      ) : (
        <OneGroup
          name={name}
          view={view}
          overview={overview}
          slot={slot === undefined ? undefined : Number(slot)}
        />
      )}
    </div>
  )
}

interface OneProps {
  readonly name: string
  readonly view: GroupView
  readonly overview: Overview
  readonly slot: number | undefined
}

function OneGroup({ name, view, overview: { nodes, groups }, slot }: OneProps): ReactNode {
  const { isLive } = useTimeSelection()
  return (
    <div className="min-w-0">
      <div className="flex flex-wrap items-center gap-x-4 gap-y-1">
        <h2 className="text-title" style={{ color: lookOf(view.place).colour }}>
          Group {name}
        </h2>
        <p className="text-ink2 text-lead">
          <State view={view} />
        </p>
        <HandOver group={name} view={view} nodes={nodes} />
      </div>
      <p className="mt-1 text-ink2">
        <Explained text="Each write takes the next slot" /> of a log replicated to{' '}
        {view.members.toSorted().join(', ')}. It commits once it is durable on a majority.
      </p>
      <Log group={name} view={view} slot={slot} />
      <HeatMap group={name} place={view.place} />
      {isLive && <Shards groups={groups} chosen={name} />}
    </div>
  )
}

function State({ view: { leader, ballot, behind } }: { readonly view: GroupView }): ReactNode {
  const [late] = Object.entries(behind).sort(([, one], [, other]) => other - one)
  if (leader === undefined) return <span className="font-semibold text-bad">No leader.</span>
  return (
    <>
      led by {leader}
      {ballot !== undefined && <Explained text={`, ${termLabel(ballot)}`} />}.{' '}
      {late !== undefined && late[1] > 1 && (
        <span className="font-semibold text-warntext">
          {late[0]} is {counted(late[1], 'slot')} behind.
        </span>
      )}
    </>
  )
}

/** Breaks something on purpose, and shows what is broken. */
import { isApplication, type Overview } from '@synod/cluster/overview'
import type { ReactNode } from 'react'
import { Head, Loading, Unavailable } from '../../components/panel.tsx'
import { onlyRecorded, useWhyNoFault } from '../../feed/access.ts'
import { useAnswer } from '../../feed/answer.ts'
import { useView } from '../../feed/index.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'
import { ClusterMap } from '../live/map/map.tsx'
import { ActiveFaults } from './active.tsx'
import { BreakSomething } from './break-something.tsx'
import { Scenarios } from './scenarios.tsx'

export function Faults(): ReactNode {
  const { query } = useTimeSelection()
  const { value: overview } = useView('overview', query)
  const why = useWhyNoFault(overview?.faultsAllowed)
  if (overview === undefined) {
    return (
      <div className="px-6 py-4">
        <Loading reading="Loading faults" />
      </div>
    )
  }
  if (isApplication(overview)) return <OfApplication overview={overview} />
  return (
    <div className="px-6">
      <BreakSomething overview={overview} why={why} />
      {overview.recorded !== undefined ? (
        <Unavailable title={onlyRecorded} />
      ) : (
        !overview.faultsAllowed && <NotAllowed />
      )}
      <div className="grid grid-cols-1 gap-9 pt-5 min-[1100px]:grid-cols-[minmax(0,1fr)_368px]">
        <Scenarios overview={overview} why={why} />
        <div className="relative flex flex-col gap-6 before:absolute before:inset-y-0 before:-left-[18px] before:border-rule min-[1100px]:before:border-l">
          <ActiveFaults overview={overview} why={why} />
          <section>
            <Head title="Target" aside="click a node or link, or drag to partition" />
            <div className="mt-4 h-[220px]">
              <ClusterMap overview={overview} isSmall />
            </div>
          </section>
        </div>
      </div>
    </div>
  )
}

/** Its processes belong to somebody else than a launcher, so nothing here can break them. */
function OfApplication({ overview }: { readonly overview: Overview }): ReactNode {
  return (
    <div className="grid grid-cols-1 gap-9 px-6 min-[1100px]:grid-cols-[minmax(0,1fr)_368px]">
      <div className="max-w-[640px]">
        <h1 className="py-3 text-title">Inject a fault</h1>
        <p className="text-lead text-ink2">
          The dashboard does not manage application processes. Stop one with{' '}
          <code className="font-code">kill -9</code> and watch the failover here.
        </p>
        <p className="mt-3 text-lead text-ink2">
          In tests, <code className="font-code">simulate</code> runs your actors under simulated node, disk
          and network failures.
        </p>
      </div>
      <div className="mt-4 h-[220px]">
        <ClusterMap overview={overview} isSmall />
      </div>
    </div>
  )
}

/** The launcher knows the command that changes it. */
function NotAllowed(): ReactNode {
  const { detail = '' } = useAnswer<{ readonly detail?: string }>('/api/faults') ?? {}
  return <Unavailable title={`Fault injection is unavailable: ${detail}`} />
}

/** Breaks something on purpose, and shows what is broken. */
import type { Overview } from '@synod/cli/overview'
import type { ReactNode } from 'react'
import { showsApplication } from '../../app/pages.ts'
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
  const isApplication = showsApplication(overview)
  if (isApplication && !overview.faultsAllowed) return <OfApplication overview={overview} />
  return (
    <div className="px-6">
      <BreakSomething overview={overview} why={why} />
      {overview.recorded !== undefined ? (
        <Unavailable title={onlyRecorded} />
      ) : (
        !overview.faultsAllowed && <NotAllowed />
      )}
      <div className="grid grid-cols-1 gap-9 pt-5 min-[1100px]:grid-cols-[minmax(0,1fr)_368px]">
        {isApplication ? <NoScenarios /> : <Scenarios overview={overview} why={why} />}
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

function NoScenarios(): ReactNode {
  return (
    <p className="max-w-[640px] text-ink2">
      Use your service while a fault is active. Afterwards, <code className="font-code">synod verify</code>{' '}
      checks that the replicas agree. The scripted fault scenarios need the example shop.
    </p>
  )
}

/** An application that was started without `--faults`, or without a launcher. */
function OfApplication({ overview }: { readonly overview: Overview }): ReactNode {
  return (
    <div className="grid grid-cols-1 gap-9 px-6 min-[1100px]:grid-cols-[minmax(0,1fr)_368px]">
      <div className="max-w-[640px]">
        <h1 className="py-3 text-title">Inject a fault</h1>
        <p className="text-lead text-ink2">
          To inject faults here, run the application with{' '}
          <code className="font-code">synod start --app server.ts --faults</code>. Otherwise, stop a process
          with <code className="font-code">kill -9</code> and watch the failover.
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

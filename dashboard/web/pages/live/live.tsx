/** How the cluster is, at a glance: the verdict, the map, and what happened. The tall score stands below. */
import { hasShop, type Overview } from '@synod/cli/overview'
import type { OrderOutcome } from '@synod/cli/workloads'
import { type ReactNode, useState } from 'react'
import { Loading } from '../../components/panel.tsx'
import { useSilence, useView } from '../../feed/index.ts'
import { useKeys } from '../../keys/keys.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'
import { EventHistory } from './events.tsx'
import { maxDetailedNodes } from './map/geometry.ts'
import { ClusterMap } from './map/map.tsx'
import { Matrix } from './map/matrix.tsx'
import { Placement } from './map/placement.tsx'
import { Proof } from './proof.tsx'
import { Remedies } from './remedies.tsx'
import { StartAgain } from './start-again.tsx'
import { TryIt } from './try-it.tsx'
import { VerdictHead } from './verdict-head.tsx'

export function Live(): ReactNode {
  const { query } = useTimeSelection()
  const { value: overview, problem } = useView('overview', query)
  const silence = useSilence()
  // Read now, because nobody answers when it is needed.
  const { value: commandLine } = useView('commandLine')
  const [order, follow] = useState<OrderOutcome>()
  if (overview === undefined) {
    // The shell shows the problem.
    if (problem !== undefined) return null
    return (
      <div className="px-6 py-4">
        <Loading reading="Loading cluster status" />
      </div>
    )
  }
  const { verdict } = overview
  const controls = overview.recorded === undefined && hasShop(overview) && (
    <TryIt overview={overview} order={order} ordered={follow} />
  )
  return (
    <div className="grid min-h-full grid-cols-1 gap-x-16 px-6 min-[1210px]:grid-rows-[auto_auto_minmax(0,1fr)] min-[1210px]:grid-cols-[minmax(0,1fr)_416px]">
      <VerdictHead overview={overview} />
      {/* This and the map share the middle row, so that a long remedy does not push the map down. */}
      <div className="pt-4 pb-4 min-[1210px]:row-span-2 min-[1210px]:pb-2">
        {silence !== undefined && commandLine?.canStart === true ? (
          <StartAgain overview={overview} />
        ) : verdict.level === 'fine' ? (
          <Proof overview={overview} />
        ) : (
          <Remedies verdict={verdict} />
        )}
      </div>
      <div
        className={`relative flex min-h-[380px] flex-col min-[1210px]:row-span-2 min-[1210px]:min-h-[348px] pt-2 pb-3 ${silence === undefined ? '' : 'opacity-60'}`}
      >
        <MapOrMatrix overview={overview} order={order} />
        {Object.keys(overview.nodes).length > maxDetailedNodes ? (
          <div className="mt-7 flex flex-wrap items-start gap-6">
            {controls}
            <Placement overview={overview} />
          </div>
        ) : (
          controls && (
            <div className="mt-10 min-[730px]:absolute min-[730px]:bottom-3 min-[730px]:left-0">
              {controls}
            </div>
          )
        )}
      </div>
      <EventHistory />
    </div>
  )
}

/** Beyond them, the strands of a map cannot be told apart. */
const maxOnMap = 7

interface MapProps {
  readonly overview: Overview
  readonly order: OrderOutcome | undefined
}

function MapOrMatrix({ overview, order }: MapProps): ReactNode {
  const nodes = Object.keys(overview.nodes).length
  const isCrowded = nodes > maxOnMap
  const [isMatrix, setMatrix] = useState(isCrowded)
  useKeys([{ key: 'm', words: 'switch between map and link table', act: () => setMatrix(!isMatrix) }])
  if (isMatrix || isCrowded) return <Matrix overview={overview} />
  return <ClusterMap overview={overview} order={order} isSmall={nodes > maxDetailedNodes} />
}

/** Fault scenarios, with their expected and observed behaviour. */
import { hasShop, type Overview } from '@synod/cli/overview'
import { useParams } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import { lookUp } from '../../app/parameters.ts'
import { inDisplayOrder } from '../../components/display-order.ts'
import { Empty } from '../../components/panel.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import type { FaultsProps } from './active.tsx'
import { ScenarioPanel } from './scenario.tsx'
import { ScenarioList, type ScenariosView } from './scenario-list.tsx'

export function Scenarios({ overview, why }: FaultsProps): ReactNode {
  const news = useView('stories')
  const { story } = useParams({ strict: false }) as { readonly story?: string }
  return (
    <ViewBoundary news={news} reading="Loading fault scenarios" lines={9}>
      {view => {
        const chosen = story ?? view.running ?? inDisplayOrder(view.stories)[0] ?? ''
        const shown = lookUp(view.stories, chosen)
        return (
          <div className="grid grid-cols-1 gap-9 min-[900px]:grid-cols-[244px_minmax(0,1fr)]">
            <ScenarioList scenarios={view.stories} chosen={chosen} atMs={overview.atMs} />
            {shown === undefined ? (
              <Empty title={`Unknown fault scenario: ${chosen}.`} />
            ) : (
              <ScenarioPanel
                key={chosen}
                name={chosen}
                scenario={shown}
                why={why ?? whyNot(overview, view)}
              />
            )}
          </div>
        )
      }}
    </ViewBoundary>
  )
}

const minNodes = 3

function whyNot(overview: Overview, { running, stories }: ScenariosView): string | undefined {
  const { nodes, faults } = overview
  if (!hasShop(overview)) return 'Fault scenarios need the example shop, which is disabled in this cluster.'
  if (running !== undefined) return `“${stories[running]?.title}” is running.`
  const count = Object.keys(nodes).length
  if (count < minNodes) return `Fault scenarios need at least ${minNodes} nodes; this cluster has ${count}.`
  return Object.keys(faults).length > 0 ? 'Clear the injected faults first.' : undefined
}

/** The charts of a node, over a range that ends at the selected time. */
import type { ReactNode } from 'react'
import type { NodeHistory } from '../../../server/nodes/nodes.view.ts'
import { Button } from '../../components/button.tsx'
import { digits, durationText } from '../../components/numbers.ts'
import { Head } from '../../components/panel.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'
import { Chart } from './chart.tsx'
import { bytesText, percentText, timeZone } from './format.ts'

const ranges = [
  { name: '5m', lastMs: 300_000 },
  { name: '1h', lastMs: 3_600_000 },
  { name: '6h', lastMs: 21_600_000 },
  { name: '24h', lastMs: 86_400_000 },
] as const

export function History({ node }: { readonly node: string }): ReactNode {
  const { query, to } = useTimeSelection()
  const [{ range }, choose] = useFilters('/nodes/{-$node}')
  const selected = ranges.find(({ name }) => name === range) ?? ranges[0]
  const news = useView('nodeHistory', { node, lastMs: selected.lastMs, at: to ?? query.at })
  const buttons = ranges.map(({ name }) => (
    <Button
      key={name}
      className="ml-1"
      kind={name === selected.name ? 'main' : 'plain'}
      aria-pressed={name === selected.name}
      onClick={() => choose({ range: name })}
    >
      {name}
    </Button>
  ))
  return (
    <section aria-label="History">
      <Head title="History" aside={buttons} />
      <ViewBoundary news={news} reading="Loading history" lines={10}>
        {history => <Charts history={history} />}
      </ViewBoundary>
    </section>
  )
}

function Charts({ history }: { readonly history: NodeHistory }): ReactNode {
  return (
    <>
      <div className="mt-3 grid grid-cols-1 gap-x-10 gap-y-3 min-[700px]:grid-cols-2 min-[1100px]:grid-cols-3">
        <Chart title="CPU" metric="cpuPercent" format={percentText} history={history} />
        <Chart title="Resident memory" metric="rssBytes" format={bytesText} history={history} />
        <Chart title="Stored data" metric="dataBytes" format={bytesText} history={history} />
        <Chart title="Free disk space" metric="freeBytes" format={bytesText} history={history} />
        <Chart title="Requests" metric="requests" format={rate => `${digits(rate)}/s`} history={history} />
        <Chart title="Disk commit, p99" metric="commitMs" format={durationText} history={history} />
      </div>
      <p className="mt-2 text-ink3">
        Time zone: {timeZone}. Each point is the worst value in {durationText(history.stepMs)}. Nothing was
        recorded in hatched periods.
      </p>
    </>
  )
}

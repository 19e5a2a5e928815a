/** The page of one node: its process, history, replicas, links, log and fault injection, and its runtime actors. */
import type { Overview } from '@synod/cli/overview'
import type { ReactNode } from 'react'
import type { NodeLog } from '../../../server/nodes/monitor.ts'
import type { NodeProcess } from '../../../server/nodes/nodes.view.ts'
import { Button } from '../../components/button.tsx'
import { LiveOnly } from '../../components/live-only.tsx'
import { Empty, Head, Unavailable } from '../../components/panel.tsx'
import { useReport } from '../../components/report.tsx'
import { Sign } from '../../components/sign.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useWhyNoFault } from '../../feed/access.ts'
import { useView } from '../../feed/index.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'
import { nodeItems } from '../live/map/items.ts'
import { Condition } from '../live/map/node-box.tsx'
import { Activities } from './activities.tsx'
import { bytesText, dateTimeText, percentText, unknown, uptimeText } from './format.ts'
import { History } from './history.tsx'
import { Links, type NodeProps, Replicas } from './replication.tsx'
import { Tabs } from './tabs.tsx'

export function NodePage(props: NodeProps): ReactNode {
  const { id, node, overview } = props
  return (
    <>
      <div className="flex flex-wrap items-baseline gap-x-4 wrap-anywhere">
        <h1 className="text-title">Node {id}</h1>
        <NodeState id={id} overview={overview} />
        <span className="font-code text-ink2">{node.url}</span>
      </div>
      {node.detail && node.state !== 'silent' && <p className="text-ink2 wrap-anywhere">{node.detail}</p>}
      <Tabs node={id}>
        <NodeOverview {...props} />
      </Tabs>
    </>
  )
}

function NodeOverview(props: NodeProps): ReactNode {
  const { id } = props
  const { isLive } = useTimeSelection()
  const processes = useView('nodes')
  const log = useView('nodeLog', { node: id })
  return (
    <div className="flex flex-col gap-5">
      <section aria-label="Process">
        {isLive ? (
          <ViewBoundary news={processes} reading="Loading resource usage" lines={1}>
            {all => all[id] && <Summary process={all[id]} />}
          </ViewBoundary>
        ) : (
          <LiveOnly title="Version and uptime are shown only for the present." />
        )}
        {isLive && <Activities nodes={[{ id, ...processes.value?.[id] }]} />}
      </section>
      <History node={id} />
      <div className="grid grid-cols-1 gap-x-10 gap-y-5 min-[900px]:grid-cols-2">
        <Replicas {...props} />
        <Links {...props} />
      </div>
      <section aria-label="Recent log lines">
        <Head title="Recent log lines" aside={isLive ? 'newest first' : 'as of now, newest first'} />
        <ViewBoundary news={log} reading="Loading the log">
          {value => <LogLines {...value} />}
        </ViewBoundary>
      </section>
      <Faults {...props} />
    </div>
  )
}

export function NodeState({ id, overview }: { readonly id: string; readonly overview: Overview }): ReactNode {
  return <Condition overview={overview} id={id} healthy={<span>ready</span>} />
}

function Summary({ process }: { readonly process: NodeProcess }): ReactNode {
  const { isResponding, lastSeenMs, heap, pid } = process
  const facts = [
    ['Version', process.release ?? unknown],
    ['Uptime', uptimeText(process.uptimeMs), pid && `process ${pid}`],
    ['CPU', percentText(process.cpuPercent), 'of one core'],
    ['Memory', bytesText(process.rssBytes), heap && `heap limit ${bytesText(heap.limitBytes)}`],
    ['Stored data', bytesText(process.dataBytes)],
    ['Free disk space', bytesText(process.freeBytes)],
  ]
  return (
    <>
      {!isResponding && (
        <Warning>
          The node is not responding.{' '}
          {lastSeenMs === undefined
            ? 'No earlier values are available.'
            : `Showing its last values, from ${dateTimeText(lastSeenMs)}.`}
        </Warning>
      )}
      <dl className="mt-3 grid grid-cols-2 gap-x-10 gap-y-2 min-[700px]:grid-cols-3 min-[1100px]:grid-cols-6">
        {facts.map(([name, value, note]) => (
          <div key={name}>
            <dt className="text-ink2 text-label">{name}</dt>
            <dd className={`text-figure ${isResponding ? '' : 'text-ink3'}`}>{value}</dd>
            {note && <dd className="text-ink3 text-label">{note}</dd>}
          </div>
        ))}
      </dl>
    </>
  )
}

function Warning({ children }: { readonly children: ReactNode }): ReactNode {
  return (
    <p role="status" className="flex items-center gap-2 py-1 text-warntext wrap-anywhere">
      <Sign level="warn" /> <span>{children}</span>
    </p>
  )
}

const levelColours: Readonly<Record<string, string>> = {
  warn: 'text-warntext',
  error: 'text-bad',
  fatal: 'text-bad',
}

function LogLines({ lines, warning }: NodeLog): ReactNode {
  if (lines.length === 0 && warning === undefined) return <Empty title="The log is empty." />
  return (
    <>
      {warning !== undefined && <Warning>{warning}</Warning>}
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it */}
      <ol tabIndex={0} className="max-h-80 overflow-y-auto font-code">
        {lines.toReversed().map(({ atMs, level = '', text }, index) => (
          // biome-ignore lint/suspicious/noArrayIndexKey: lines have no identity, and may be equal
          <li key={index} className="flex flex-wrap gap-x-3 border-rule border-b py-0.5">
            <span className="w-32 text-ink3">{atMs !== undefined && dateTimeText(atMs)}</span>
            <span className={`w-10 ${levelColours[level] ?? 'text-ink3'}`}>{level}</span>
            <span className="grow basis-64 wrap-anywhere">{text}</span>
          </li>
        ))}
      </ol>
    </>
  )
}

function Faults({ id, overview }: NodeProps): ReactNode {
  const why = useWhyNoFault(overview.faultsAllowed)
  const report = useReport()
  return (
    <section aria-label="Fault injection">
      <Head title="Fault injection" />
      {why === undefined ? (
        <div className="mt-3 flex flex-wrap gap-2">
          {nodeItems(overview, id).map(({ words, act }) => (
            <Button key={words} onClick={() => report(act)}>
              {words}
            </Button>
          ))}
        </div>
      ) : (
        <Unavailable title={why} />
      )}
    </section>
  )
}

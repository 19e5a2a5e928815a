/** The backlog, throughput and limits of each queue. */
import { printable } from '@synod/cluster/printable'
import type { ReactNode } from 'react'
import type { QueueRow } from '../../../server/workflows/workflows.view.ts'
import { dateTime, digits, durationText } from '../../components/numbers.ts'
import { Empty, Head } from '../../components/panel.tsx'
import { type Column, Table } from '../../components/table.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { QueueCommands } from './queue-commands.tsx'

function numeric(head: string, by: (row: QueueRow) => number): Column<QueueRow> {
  return { head, by, cell: row => digits(by(row)), align: 'right', className: 'whitespace-nowrap' }
}

const columns: readonly Column<QueueRow>[] = [
  {
    head: 'queue',
    cell: ({ name }) => <span className="font-semibold">{name}</span>,
    by: ({ name }) => name,
  },
  { head: 'state', cell: stateCell },
  {
    head: 'limits',
    cell: row => <span className="text-ink2">{limitsText(row)}</span>,
    className: 'max-[730px]:hidden',
  },
  numeric('depth', ({ depth }) => depth),
  {
    ...numeric('oldest age', ({ oldestAgeMs }) => oldestAgeMs),
    cell: ({ depth, oldestAgeMs }) => (depth === 0 ? '–' : durationText(oldestAgeMs)),
  },
  numeric('ready', ({ ready }) => ready),
  numeric('running', ({ running }) => running),
  numeric('retrying or parked', ({ paused }) => paused),
  {
    ...numeric('throughput', ({ perSecond = 0 }) => perSecond),
    cell: ({ perSecond }) => (perSecond === undefined ? '–' : `${digits(perSecond)}/s`),
  },
  numeric('admitted', ({ admitted }) => admitted),
  { head: 'commands', cell: row => <QueueCommands queue={row} />, align: 'right' },
]

function stateCell({ isPaused, throttledUntil, waitReasons = [] }: QueueRow): ReactNode {
  const text = isPaused ? 'paused' : throttledUntil && `throttled until ${dateTime(throttledUntil)}`
  // The first line already shows these two causes.
  const reasons = waitReasons.filter(({ cause }) => cause !== 'paused' && cause !== 'throttled')
  return (
    <>
      {text ? <span className="font-semibold text-warntext">{text}</span> : 'active'}
      {reasons.map(({ message }) => (
        <span key={message} className="block min-w-40 text-ink2">
          {printable(message)}
        </span>
      ))}
    </>
  )
}

function limitsText({ limits: { concurrency, rate, perKey }, overrides = {} }: QueueRow): string {
  const mark = (name: keyof typeof overrides): string => (overrides[name] === undefined ? '' : ' (override)')
  const parts = [
    concurrency && `${digits(concurrency)} at once${mark('concurrency')}`,
    perKey && `${digits(perKey.concurrency)} per key${mark('perKey')}`,
    perKey?.rate && `${digits(perKey.rate.count)} per ${durationText(perKey.rate.perMs)} and key`,
    rate && `${digits(rate.count)} per ${durationText(rate.perMs)}${mark('rate')}`,
  ]
  return parts.filter(Boolean).join(', ') || 'none'
}

export function Queues(): ReactNode {
  const news = useView('queues')
  const { windowMs = 0 } = news.value ?? {}
  return (
    <section aria-label="Queues" className="overflow-x-auto">
      <Head
        title="Queues"
        aside={windowMs > 0 && `throughput of the last ${Math.round(windowMs / 1_000)} s`}
      />
      <ViewBoundary news={news} reading="Loading queues" lines={1}>
        {({ queues }) =>
          queues.length === 0 ? (
            <Empty title="No queue has been used." />
          ) : (
            <Table label="Queues" columns={columns} sections={[{ rows: queues }]} idOf={({ name }) => name} />
          )
        }
      </ViewBoundary>
    </section>
  )
}

/** At the right: what "in doubt" means, who waits for whom, and what is promised although nobody waits. */
import type { ReactNode } from 'react'
import type { Promised, Queue, TransactionsView } from '../../../server/transactions/transactions.view.ts'
import { GroupDot, lookOf } from '../../components/groups.tsx'
import { LiveOnly } from '../../components/live-only.tsx'
import { counted, digits, durationText } from '../../components/numbers.ts'
import { Empty, Head } from '../../components/panel.tsx'
import { useView } from '../../feed/index.ts'
import { TransactionSummary } from './summary.tsx'

interface Props {
  readonly view: TransactionsView
  readonly isLive: boolean
  /** A row of the table. */
  readonly chosen: string | undefined
}

export function Waits({ view, isLive, chosen }: Props): ReactNode {
  const queues = Object.entries(view.queues)
  const promised = Object.entries(view.promised)
  if (isLive && view.counts.inDoubt + queues.length + promised.length === 0) {
    return (
      <div className="flex flex-col gap-7">
        <Doubt count={0} />
        <TransactionSummary rows={view.rows} chosen={chosen} />
      </div>
    )
  }
  return (
    <div className="flex flex-col gap-7">
      <Doubt count={view.counts.inDoubt} />
      <section>
        <Head title="Lock waits" />
        {queues.length === 0 && <Empty title="No transactions are waiting for a lock." />}
        {queues.map(([key, queue]) => (
          <KeyQueue key={key} name={key} queue={queue} atMs={view.atMs} />
        ))}
        {queues.length > 0 && (
          <p className="mt-2 text-ink3">Wound-wait prevents deadlock: the older transaction has priority.</p>
        )}
      </section>
      <section>
        <Head title="Escrow reservations" />
        {promised.length === 0 &&
          (isLive ? (
            <Empty title="No active reservations." />
          ) : (
            <LiveOnly title="Available only in the live view." />
          ))}
        {promised.map(([key, promise]) => (
          <PromisedKey key={key} name={key} promise={promise} />
        ))}
        {promised.some(([, { value }]) => value <= mostBoxes) && (
          <p className="mt-2 text-ink3">Filled units are still available.</p>
        )}
      </section>
    </div>
  )
}

function Doubt({ count }: { readonly count: number }): ReactNode {
  if (count === 0) {
    return (
      <section>
        <h2 className="font-semibold">No transactions in doubt</h2>
        <p className="mt-1 text-ink2">
          A transaction is in doubt when a participant has prepared but cannot learn the commit decision. To
          see one, kill a leader mid-commit.
        </p>
      </section>
    )
  }
  return (
    <section>
      <h2 className="font-semibold">Transactions in doubt</h2>
      <p className="mt-1 text-ink2">
        A participant has prepared but has not received the commit decision. It keeps its locks and
        reservations and queries the coordinator, whose next leader resolves the transaction from its log. No
        operator action is needed.
      </p>
    </section>
  )
}

function usePlace(group: string): number {
  const { value } = useView('overview')
  return value?.groups[group]?.place ?? Number.POSITIVE_INFINITY
}

interface QueueProps {
  readonly name: string
  readonly queue: Queue
  readonly atMs: number
}

function KeyQueue({ name, queue: { group, holders, waiting }, atMs }: QueueProps): ReactNode {
  return (
    <div className="mt-2">
      <p className="flex items-center gap-2">
        <GroupDot place={usePlace(group)} />
        <span className="truncate font-semibold">{name}</span>
        <span className="ml-auto truncate text-ink2">{holders.length > 0 && `held by ${holders[0]}`}</span>
      </p>
      <ul className="ml-[5px] border-rule2 border-l">
        {Object.entries(waiting).map(([tx, { title, sinceMs }]) => (
          <li key={tx} className="flex h-[22px] items-center gap-2">
            <span className="w-3 border-rule2 border-t" />
            <span className="truncate">{title}</span>
            <span className="ml-auto text-ink2">{durationText(Math.max(0, atMs - sinceMs))}</span>
          </li>
        ))}
      </ul>
    </div>
  )
}

const mostBoxes = 12

interface PromiseProps {
  readonly name: string
  readonly promise: Promised
}

function PromisedKey({ name, promise }: PromiseProps): ReactNode {
  const { group, value, down, count } = promise
  const place = usePlace(group)
  return (
    <p className="mt-2 flex items-center gap-2 whitespace-nowrap">
      <GroupDot place={place} />
      <span className="truncate font-semibold" title={name}>
        {name.replace(/\/count$/, '')}
      </span>
      {value <= mostBoxes && <Pieces count={value} promised={-down} colour={lookOf(place).colour} />}
      <span className="ml-auto text-ink2">
        {value <= mostBoxes ? counted(count, 'transaction') : `${digits(-down)} of ${digits(value)}`}
      </span>
    </p>
  )
}

interface PiecesProps {
  readonly count: number
  readonly promised: number
  readonly colour: string
}

/** A box for each piece: dashed ones are promised. */
function Pieces({ count, promised, colour }: PiecesProps): ReactNode {
  const boxes = Array.from({ length: count }, (_, place) => place)
  return (
    <span className="flex gap-0.5" role="img" aria-label={`${count - promised} of ${count} available`}>
      {boxes.map(place => (
        <span
          key={place}
          className={`size-[9px] border ${place < promised ? 'border-dashed' : ''}`}
          style={{ borderColor: colour, ...(place >= promised && { background: colour }) }}
        />
      ))}
    </span>
  )
}

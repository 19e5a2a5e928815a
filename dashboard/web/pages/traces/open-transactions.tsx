/** Beside the completed requests: transactions in doubt and in progress, their lock waits and escrow reservations. */
import { Link } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import type { TransactionRow } from '../../../server/transactions/rows.ts'
import type { TransactionsView } from '../../../server/transactions/transactions.view.ts'
import { counted, digits, durationText } from '../../components/numbers.ts'
import { Head } from '../../components/panel.tsx'
import { PhaseBox } from '../../components/phase.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'

export function OpenTransactions(): ReactNode {
  const { isLive, query } = useTimeSelection()
  const [{ group }] = useFilters('/traces/{-$trace}')
  const isFiltered = isLive && group !== undefined
  const news = useView('transactions', { ...query, ...(isFiltered && { group }) })
  return (
    <aside aria-label="Open transactions" className="wrap-anywhere min-w-0 space-y-5">
      {isFiltered && <p className="text-ink2">Open transactions in group {group}</p>}
      <ViewBoundary news={news} reading="Loading transactions">
        {view => (
          <div className="space-y-5">
            {view.silent.length > 0 && (
              <p className="text-warntext">Incomplete: no response from {view.silent.join(' and ')}.</p>
            )}
            <section>
              <Head title={`${counted(view.counts.inDoubt, 'transaction').replace(/^0/, 'No')} in doubt`} />
              <p className="mt-1 text-ink2">
                A transaction is in doubt when a group has prepared it but cannot learn the commit decision.
                It keeps its locks until the coordinating group has a leader again, which resolves it
                automatically.
              </p>
              <Transactions view={view} state="inDoubt" />
            </section>
            <LockWaits view={view} />
            {view.counts.underWay > 0 && (
              <section>
                <Head title={`${counted(view.counts.underWay, 'transaction')} in progress`} />
                <Transactions view={view} state="underWay" />
              </section>
            )}
            <Reservations view={view} />
          </div>
        )}
      </ViewBoundary>
    </aside>
  )
}

interface Props {
  readonly view: TransactionsView
}

const maxListed = 8

/** The oldest first. */
function Transactions({ view, state }: Props & Pick<TransactionRow, 'state'>): ReactNode {
  const places = useView('overview').value?.groups
  const rows = Object.entries(view.rows)
    .filter(([, row]) => row.state === state)
    .sort(([, one], [, other]) => one.beganMs - other.beganMs)
    .slice(0, maxListed)
  return (
    <ul>
      {rows.map(([id, { title, groups, beganMs, tries, why }]) => (
        <li key={id} className="flex flex-wrap items-center gap-x-1.5 border-rule border-b py-1">
          <Link
            to="/traces/{-$trace}"
            params={{ trace: id }}
            className="mr-auto underline underline-offset-2"
          >
            {title}
          </Link>
          {Object.entries(groups).map(([group, phase]) => (
            <PhaseBox key={group} group={group} place={places?.[group]?.place} phase={phase} />
          ))}
          <span className={`w-full ${state === 'inDoubt' ? 'text-warntext' : 'text-ink2'}`}>
            {durationText(Math.max(0, view.atMs - beganMs))}
            {tries > 1 && `, attempt ${tries}`}: {why}
          </span>
        </li>
      ))}
      {view.counts[state] > rows.length && (
        <li className="py-1 text-ink3">and {view.counts[state] - rows.length} more</li>
      )}
    </ul>
  )
}

function LockWaits({ view: { queues, atMs } }: Props): ReactNode {
  if (Object.keys(queues).length === 0) return null
  return (
    <section>
      <Head title="Lock waits" aside="the older transaction has priority" />
      {Object.entries(queues).map(([key, { holders, waiting }]) => (
        <div key={key} className="mt-2">
          <span className="font-semibold">{key}</span>{' '}
          <span className="text-ink2">{holders.length > 0 && `held by ${holders[0]}`}</span>
          <ul className="border-rule2 border-l pl-3">
            {Object.entries(waiting).map(([tx, { title, sinceMs }]) => (
              <li key={tx}>
                {title} <span className="text-ink2">waits {durationText(Math.max(0, atMs - sinceMs))}</span>
              </li>
            ))}
          </ul>
        </div>
      ))}
    </section>
  )
}

function Reservations({ view: { promised } }: Props): ReactNode {
  if (Object.keys(promised).length === 0) return null
  return (
    <section>
      <Head title="Escrow reservations" aside="amounts held without a lock" />
      {Object.entries(promised).map(([key, { value, down, count }]) => (
        <p key={key} className="mt-2">
          <span className="font-semibold">{key}</span>{' '}
          <span className="text-ink2">
            {digits(Math.abs(down))} of {digits(value)} reserved by {counted(count, 'transaction')}
          </span>
        </p>
      ))}
    </section>
  )
}

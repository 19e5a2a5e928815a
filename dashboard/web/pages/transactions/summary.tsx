/** The summary of the selected or newest transaction, shown next to the table while no transaction waits. */
import { Link } from '@tanstack/react-router'
import { type ReactNode, useState } from 'react'
import type { TransactionsView } from '../../../server/transactions/transactions.view.ts'
import { Head, Loading } from '../../components/panel.tsx'
import { useView } from '../../feed/index.ts'
import { Narrative } from '../request-trace/narrative.tsx'

interface Props {
  readonly rows: TransactionsView['rows']
  /** The key of the selected row. */
  readonly chosen: string | undefined
}

export function TransactionSummary({ rows, chosen }: Props): ReactNode {
  const newest = Object.values(rows)
    .filter(({ trace }) => trace !== undefined)
    .toSorted((one, other) => other.beganMs - one.beganMs)[0]
  // Keep the first: new transactions finish faster than the user can read.
  const [first, setFirst] = useState(newest)
  if (first === undefined && newest !== undefined) setFirst(newest)
  const { trace, title, beganMs } = (chosen !== undefined && rows[chosen]) || first || {}
  return trace === undefined || beganMs === undefined ? null : (
    <section aria-label={title}>
      <Head
        title={title}
        aside={
          <Link
            to="/transactions/$id"
            params={{ id: trace }}
            className="whitespace-nowrap pl-3 underline underline-offset-2"
          >
            Request trace
          </Link>
        }
      />
      <div className="mt-3">
        <TraceNarrative id={trace} near={Math.floor(beganMs)} />
      </div>
    </section>
  )
}

function TraceNarrative(query: { readonly id: string; readonly near: number }): ReactNode {
  const { value, problem } = useView('story', query)
  if (value !== undefined) return <Narrative trace={value} />
  if (problem === undefined) return <Loading reading="Loading recordings" />
  return <p className="text-ink3">Details are unavailable: {problem}</p>
}

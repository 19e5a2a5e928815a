/** Buys something on the cluster. Afterwards, a link to the story of the order stands with the button. */
import { hasShop } from '@synod/cli/overview'
import type { OrderOutcome } from '@synod/cli/workloads'
import { Link } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import { useWhyNot } from '../feed/access.ts'
import { useView } from '../feed/index.ts'
import { placeOrder, useLastOrder } from '../hooks/last-order.ts'
import { visited } from '../hooks/visited.ts'
import { Button } from './button.tsx'
import { usePendingReport } from './report.tsx'

interface Props {
  readonly kind?: 'plain' | 'main'
  /** Where the link stands. `above` needs a parent with a position. */
  readonly link?: 'beside' | 'above'
  /** Called when the order has ended. */
  readonly ordered?: (order: OrderOutcome) => void
}

export function OrderButton({ kind = 'plain', link = 'beside', ordered }: Props): ReactNode {
  const [report, isBuying] = usePendingReport()
  const why = useWhyNot()
  const last = useLastOrder()
  const { value: overview } = useView('overview')
  const order = async () => {
    const made = await placeOrder()
    ordered?.(made)
    visited('order')
  }
  if (overview !== undefined && (overview.recorded !== undefined || !hasShop(overview))) return null
  return (
    <>
      <Button kind={kind} disabled={why !== undefined || isBuying} title={why} onClick={() => report(order)}>
        Place an order
      </Button>
      {last !== undefined && (
        <Link
          to="/traces/{-$trace}"
          params={{ trace: last.trace }}
          className={`underline ${link === 'above' ? 'absolute bottom-full left-0 w-32 pb-2' : 'order-last self-center whitespace-nowrap'}`}
        >
          {last.outcome === 'paid'
            ? 'Paid: view trace'
            : `Not paid: ${last.detail ?? last.outcome}. View trace`}
        </Link>
      )}
    </>
  )
}

import { type ReactNode, useEffect, useState } from 'react'
import type { StateOf } from 'synod'
import { useMutation, useQuery } from 'synod/react'
import type { Lot } from '../actors.ts'
import type { Category } from '../api.ts'
import { authClient, client } from './client.ts'
import { explain } from './errors.ts'
import { Form } from './form.tsx'

const pageSize = 6
/** As in the schema of the query. */
const maxLimit = 1_000
const outcomes = {
  unsold: 'Not sold',
  charging: 'Awaiting payment',
  paid: 'Paid',
  unpaid: 'Payment failed',
}

export function Lots(filter: { category: Category; isOpen: boolean }): ReactNode {
  // One query with a growing limit has no page boundaries, at which a lot could be lost or repeated.
  const [limit, setLimit] = useState(pageSize)
  const { data, error, isStale } = useQuery(client.lots, { ...filter, limit }, { keepPreviousData: true })
  if (error) return <p role="alert">{explain(error)}</p>
  if (!data) return <p role="status">Loading…</p>
  return (
    <div className={isStale ? 'stale' : 'live'}>
      <p role="status">{isStale ? 'Prices may be out of date' : 'Live'}</p>
      {data.length === 0 && <p>There are no lots here yet.</p>}
      <ul>
        {data.map(({ key, state }) => (
          <LotCard key={key} id={key} lot={state} />
        ))}
      </ul>
      {data.next && limit + pageSize <= maxLimit && (
        <button type="button" onClick={() => setLimit(limit + pageSize)}>
          Show more
        </button>
      )}
    </div>
  )
}

export function LotCard({ id, lot }: { id: string; lot: StateOf<typeof Lot> }): ReactNode {
  const bid = useMutation(client.bid)
  const isOwn = authClient.useSession().data?.user.id === lot.seller
  return (
    <li aria-label={lot.title}>
      <h2>{lot.title}</h2>
      <p>
        From {lot.sellerName} · <Progress lot={lot} />
      </p>
      <data value={lot.price}>${lot.price}</data>
      <p>
        {lot.bids === 1 ? '1 bid' : `${lot.bids} bids`}
        {lot.leader && ` · highest by ${lot.leaderName}`}
      </p>
      {isOwn && <p>This is your lot.</p>}
      {lot.status === 'open' && !isOwn && (
        <Form button="Bid" onSubmit={fields => bid({ id, amount: Number(fields.get('amount')) })}>
          <input
            name="amount"
            type="number"
            required
            aria-label="Your bid"
            placeholder={`${lot.price + 1} or more`}
          />
        </Form>
      )}
    </li>
  )
}

export function Progress({ lot }: { lot: StateOf<typeof Lot> }): ReactNode {
  return lot.status === 'open' ? <Countdown to={lot.endsAt} /> : outcomes[lot.status]
}

/** Only for display. The lot's timer decides when it closes. */
function Countdown({ to }: { to: number }): ReactNode {
  const [now, setNow] = useState(Date.now)
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 1_000)
    return () => clearInterval(timer)
  }, [])
  const seconds = Math.max(0, Math.round((to - now) / 1_000))
  const left = `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`
  // A screen reader does not announce the changes of a timer.
  return <span role="timer">{left} left</span>
}

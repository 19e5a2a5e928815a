/** A lot can leave the list when it closes, or never enter its first page. These summaries depend on no filter. */
import type { ReactNode } from 'react'
import { useQuery } from 'synod/react'
import { client } from './client.ts'
import { Progress } from './lots.tsx'

export function MyLots({ relation }: { relation: 'offered' | 'won' }): ReactNode {
  const { data, error, isStale } = useQuery(client.myLots, { relation })
  return (
    <div role="log" aria-label={`The latest lots that you ${relation}`}>
      {error && <p>The lots that you {relation} are unavailable.</p>}
      {data?.map(({ key, state: lot }) => (
        <p key={key}>
          You {relation} <strong>{lot.title}</strong> in {lot.category} ·{' '}
          {lot.bids > 0 ? `$${lot.price}` : 'no bids'} · <Progress lot={lot} />
          {isStale && ' (may be out of date)'}
        </p>
      ))}
    </div>
  )
}

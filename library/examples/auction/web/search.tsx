import type { ReactNode } from 'react'
import { useQuery } from 'synod/react'
import { client } from './client.ts'
import { explain } from './errors.ts'
import { LotCard } from './lots.tsx'

export function SearchResults({ text }: { text: string }): ReactNode {
  const { data, error, isStale } = useQuery(client.search, { text }, { keepPreviousData: true })
  if (error) return <p role="alert">{explain(error)}</p>
  if (!data) return <p role="status">Loading…</p>
  return (
    <div className={isStale ? 'stale' : 'live'}>
      <p role="status">{isStale ? 'Prices may be out of date' : 'Live'}</p>
      <p>{data.length === 0 ? 'No lot matches your search.' : 'The best matches among all lots:'}</p>
      <ul>
        {data.map(({ key, state }) => (
          <LotCard key={key} id={key} lot={state} />
        ))}
      </ul>
    </div>
  )
}

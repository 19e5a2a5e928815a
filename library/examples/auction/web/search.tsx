import type { ReactNode } from 'react'
import { useQuery } from 'synod/react'
import type { Category } from '../api.ts'
import { client } from './client.ts'
import { explain } from './errors.ts'
import { LotCard } from './lots.tsx'

export function SearchResults(search: { text: string; category: Category; isOpen: boolean }): ReactNode {
  const { data, error, isStale } = useQuery(client.search, search, { keepPreviousData: true })
  if (error) return <p role="alert">{explain(error)}</p>
  if (!data) return <p role="status">Loading…</p>
  const { hits, total } = data
  return (
    <div className={isStale ? 'stale' : 'live'}>
      <p role="status">{isStale ? 'Prices may be out of date' : 'Live'}</p>
      {total === 0 && (
        <p>
          No {search.isOpen ? 'open' : 'closed'} lot in {search.category} matches your search.
        </p>
      )}
      {total > hits.length && (
        <p>
          These are the best {hits.length} of {total} matches. Add a word to find others.
        </p>
      )}
      <ul>
        {hits.map(({ key, state }) => (
          <LotCard key={key} id={key} lot={state} />
        ))}
      </ul>
    </div>
  )
}

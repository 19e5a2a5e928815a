import type { ReactNode } from 'react'
import { useQuery } from 'synod/react'
import type { Category } from '../api.ts'
import { client } from './client.ts'

export function Total({ category }: { category: Category }): ReactNode {
  const { data, error, isStale } = useQuery(client.total, { category })
  if (error) return <p>The total is unavailable.</p>
  return (
    <p>
      {data && `Open lots in ${category}: ${data.lots}. Their highest bids add up to $${data.dollars}.`}
      {data && isStale && ' This may have changed.'}
    </p>
  )
}

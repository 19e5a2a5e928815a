/** [DB29] The paths of pages that were merged into others. Bookmarks keep their parameters. */
import { Navigate, useParams, useSearch } from '@tanstack/react-router'
import type { ReactNode } from 'react'

export function FromTransactions(): ReactNode {
  const { trace } = useParams({ strict: false })
  const search = { ...useSearch({ strict: false }), ...(trace === undefined && { sort: 'newest' }) }
  return <Navigate to="/traces/{-$trace}" params={{ trace }} search={search} replace />
}

/** What a page has chosen to show stands in its address, so that a link shows the same. */
import { useNavigate, useSearch } from '@tanstack/react-router'
import { useCallback } from 'react'

/** A filter that is undefined is left out of the address. A new set replaces only the filters that it names. */
export function useFilters<Name extends string>(): readonly [
  Readonly<Partial<Record<Name, string>>>,
  (filters: Readonly<Partial<Record<Name, string | undefined>>>) => void,
] {
  const search: object = useSearch({ strict: false })
  const navigate = useNavigate()
  const choose = useCallback(
    (filters: Readonly<Partial<Record<Name, string | undefined>>>) =>
      void navigate({ to: '.', search: (before: object) => ({ ...before, ...filters }), replace: true }),
    [navigate],
  )
  return [search as Readonly<Partial<Record<Name, string>>>, choose]
}

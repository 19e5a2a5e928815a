/** A page keeps its selection in the URL, so that a link shows the same. */
import { useNavigate, useSearch } from '@tanstack/react-router'
import { useCallback } from 'react'
import type { PagePath, SearchOf } from '../app/parameters.ts'

/** The setter replaces only the parameters that it names, and removes those that are undefined or empty. */
export function useFilters<Path extends PagePath>(
  page: Path,
): readonly [SearchOf<Path>, (filters: SearchOf<Path>) => void] {
  const search: object = useSearch({ from: page as PagePath })
  const navigate = useNavigate()
  const choose = useCallback(
    (filters: object) =>
      void navigate({ to: '.', search: (before: object) => ({ ...before, ...filters }), replace: true }),
    [navigate],
  )
  return [search as SearchOf<Path>, choose]
}

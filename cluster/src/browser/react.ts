/** `synod/react`: live queries as a React hook. */
import { useMemo, useState, useSyncExternalStore } from 'react'
import { decode, encode } from './protocol.ts'
import { loading, type QueryRef, type QueryState } from './types.ts'

/** The options of `useQuery`. */
export interface UseQueryOptions {
  /** With false, the hook does not subscribe, and stays in the loading state. Default: true. */
  readonly enabled?: boolean | undefined
  /** While new arguments load, `data` is the result for the previous ones, marked stale. Default: false. */
  readonly keepPreviousData?: boolean | undefined
}

/**
 * Subscribes a component to a query. Arguments are compared by value, and equal queries share one subscription. On the
 * server it renders the loading state, and opens no connection.
 *
 * @example
 * const { data, error, isStale } = useQuery(client.openLots, { category })
 */
export function useQuery<Args, Data>(
  query: QueryRef<Args, Data>,
  ...[args, { enabled = true, keepPreviousData = false } = {}]: undefined extends Args
    ? [args?: NoInfer<Args>, options?: UseQueryOptions]
    : [args: NoInfer<Args>, options?: UseQueryOptions]
): QueryState<Data> {
  const key = enabled ? encode(args, true) : undefined
  const store = useMemo(() => {
    const ref = query as QueryRef<unknown, Data>
    const copy = key && decode(key)
    return {
      subscribe: (onChange: () => void) =>
        key === undefined ? () => undefined : ref.subscribe(copy, onChange),
      state: () => (key === undefined ? loading : ref.state(copy)),
    }
  }, [query, key])
  const state: QueryState<Data> = useSyncExternalStore(store.subscribe, store.state, () => loading)
  const [previous, setPrevious] = useState({ query, key, state })
  if (!keepPreviousData) return state
  // If the same arguments load again, the user has changed, and must not see the previous data.
  if (state.isLoading && enabled && previous.query === query && previous.key !== key)
    return previous.state.data === undefined ? state : { ...state, data: previous.state.data, isStale: true }
  if (previous.state !== state) setPrevious({ query, key, state })
  return state
}

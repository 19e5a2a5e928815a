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
  const state = useSubscription(query, key)
  // The previous result comes from its subscription. A copy would survive a change of the user.
  const [loaded, setLoaded] = useState({ query, key })
  const previousKey = keepPreviousData && enabled && loaded.query === query ? loaded.key : undefined
  const { data } = useSubscription(query, previousKey)
  const showsPrevious = state.isLoading && data !== undefined
  if (keepPreviousData && !showsPrevious && (loaded.query !== query || loaded.key !== key))
    setLoaded({ query, key })
  return useMemo(
    () => (showsPrevious ? { ...state, data, isStale: true } : state),
    [showsPrevious, state, data],
  )
}

/** `key` is the encoded arguments. Without it, there is no subscription. */
function useSubscription<Args, Data>(query: QueryRef<Args, Data>, key: string | undefined): QueryState<Data> {
  const store = useMemo(() => {
    const ref = query as QueryRef<unknown, Data>
    const args = key && decode(key)
    return {
      subscribe: (onChange: () => void) =>
        key === undefined ? () => undefined : ref.subscribe(args, onChange),
      state: () => (key === undefined ? loading : ref.state(args)),
    }
  }, [query, key])
  return useSyncExternalStore(store.subscribe, store.state, () => loading)
}

/** `synod/react`: live queries and rooms as React hooks. */
import * as React from 'react'
import { connectionOf, internalsOf } from './extensions.ts'
import { decode, encode } from './protocol.ts'
import { type JoinedRoom, joining, type RoomOptions, type RoomRef, type RoomState } from './room-types.ts'
import {
  type ClientControl,
  type ConnectionState,
  idle,
  loading,
  type QueryRef,
  type QueryState,
} from './types.ts'

type Hooks = Pick<typeof React, 'useEffect' | 'useMemo' | 'useState' | 'useSyncExternalStore'>

/** What React's hooks do on a server, which renders each component once. */
const serverHooks = {
  useEffect: () => undefined,
  useMemo: (compute: () => unknown) => compute(),
  useState: (initial: unknown) => [initial, () => undefined],
  useSyncExternalStore: (_subscribe: unknown, _state: unknown, serverState: () => unknown) => serverState(),
} as unknown as Hooks

// The server of Next.js renders with its own copy of React. An external package imports another one, whose hooks would throw.
const { env } =
  (globalThis as { readonly process?: { readonly env?: Record<string, unknown> } }).process ?? {}
const isNextServer = !('window' in globalThis) && (env?.NEXT_RUNTIME ?? env?.__NEXT_PRIVATE_STANDALONE_CONFIG)
const {
  useEffect,
  useMemo,
  useState,
  useSyncExternalStore = rejectReact,
} = isNextServer ? serverHooks : React

/** The import must succeed, because the build of React for server components lacks this hook too. */
function rejectReact(): never {
  throw new Error(`synod/react needs React 18 or later, and this is ${React.version}`)
}

const ignoreChanges = () => () => undefined

/** The options of `useQuery`. */
export interface UseQueryOptions<Data = never> {
  /** With false, the hook does not subscribe, and stays in the loading state. Default: true. */
  readonly enabled?: boolean | undefined
  /** While new arguments load, `data` is the result for the previous ones, and `isLoading` is true. Default: false. */
  readonly keepPreviousData?: boolean | undefined
  /** A result for these arguments, usually from the server's rendering. It is shown until the first live one, and never after a change of the user. */
  readonly initialData?: Data | undefined
}

/**
 * Subscribes a component to a query. Arguments are compared by value, and equal queries share one subscription. On the
 * server it renders `initialData` or the loading state, and opens no connection.
 *
 * @example
 * const { data, error, isStale } = useQuery(client.openLots, { category })
 */
export function useQuery<Args, Data>(
  query: QueryRef<Args, Data>,
  ...[args, { enabled = true, keepPreviousData = false, initialData } = {}]: undefined extends Args
    ? [args?: NoInfer<Args>, options?: UseQueryOptions<NoInfer<Data>>]
    : [args: NoInfer<Args>, options?: UseQueryOptions<NoInfer<Data>>]
): QueryState<Data> {
  const key = enabled ? encode(args, true) : undefined
  const state = useInitialData(useSubscription(query, key), query, key, initialData)
  // The previous result comes from its subscription. A copy would survive a change of the user.
  const [loaded, setLoaded] = useState({ query, key })
  const previousKey = keepPreviousData && enabled && loaded.query === query ? loaded.key : undefined
  const { data, isStale } = useSubscription(query, previousKey)
  const showsPrevious = state.isLoading && data !== undefined
  if (keepPreviousData && !showsPrevious && (loaded.query !== query || loaded.key !== key))
    setLoaded({ query, key })
  return useMemo(
    () => (showsPrevious ? { ...state, data, isStale } : state),
    [showsPrevious, state, data, isStale],
  )
}

/** A call that has failed after its component was unmounted. */
export interface FailedMutation<Args> {
  /** Unique on this page. */
  readonly id: number
  /** The argument of the call. */
  readonly args: Args
  /** What the call has thrown. */
  readonly error: unknown
  /** Removes it from the list. */
  dismiss(): void
}

type Mutation<Args extends unknown[], Result> = (...args: Args) => Promise<Result>

/** By mutation: the mounted calls of `useFailedMutations`. */
const reporters = new WeakMap<object, Set<(args: unknown, error: unknown) => void>>()
const maxFailures = 100
let lastFailure = 0

/**
 * Returns a function that calls `mutation`. If a call fails after this component has been unmounted, its error also appears in
 * `useFailedMutations`, because the component can no longer show it.
 *
 * @example
 * const bid = useMutation(client.bid)
 */
export function useMutation<Args extends [args?: unknown], Result>(
  mutation: Mutation<Args, Result>,
): Mutation<Args, Result> {
  const [component] = useState({ isUnmounted: false })
  useEffect(() => {
    component.isUnmounted = false
    return () => void Object.assign(component, { isUnmounted: true })
  }, [component])
  return useMemo(
    () =>
      (...args) => {
        // A list that is mounted later may belong to another user.
        const lists = [...(reporters.get(mutation) ?? [])]
        return mutation(...args).catch((error: unknown) => {
          if (component.isUnmounted) for (const report of lists) report(args[0], error)
          throw error
        })
      },
    [mutation, component],
  )
}

/**
 * Lists the latest 100 calls of `useMutation(mutation)` that have failed after their components were unmounted. Use it in a
 * component that stays mounted, and give that a `key` for each user.
 *
 * @example
 * useFailedMutations(client.bid).map(({ id, args, dismiss }) => <Toast key={id} onClose={dismiss}>${args.amount}</Toast>)
 */
export function useFailedMutations<Args extends [args?: unknown]>(
  mutation: Mutation<Args, unknown>,
): readonly FailedMutation<Args[0]>[] {
  const [failures, setFailures] = useState<readonly FailedMutation<Args[0]>[]>([])
  useEffect(() => {
    const report = (args: unknown, error: unknown): void => {
      const id = ++lastFailure
      const dismiss = (): void => setFailures(all => all.filter(one => one.id !== id))
      setFailures(all => [...all, { id, args, error, dismiss }].slice(-maxFailures))
    }
    const lists = reporters.get(mutation) ?? new Set()
    reporters.set(mutation, lists.add(report))
    return () => void lists.delete(report)
  }, [mutation])
  return failures
}

/**
 * Subscribes a component to the state of a client's connection.
 *
 * @example
 * const { status, error, pendingMutations } = useConnection(client)
 */
export function useConnection(client: ClientControl): ConnectionState {
  const { subscribe, state } = connectionOf(client)
  return useSyncExternalStore(subscribe, state, () => idle)
}

/**
 * Keeps a page in a room while the component is mounted. Arguments are compared by value, and new ones join their room with
 * `state`. Components with equal arguments share one peer. On the server it renders the loading state, and opens no connection.
 *
 * @example
 * const { others, set, emit } = useRoom(client.board, id, { state: { x: 0, y: 0 }, onEvent })
 */
export function useRoom<Args, State, Event, Profile>(
  room: RoomRef<Args, State, Event, Profile>,
  args: NoInfer<Args>,
  options: NoInfer<RoomOptions<State, Event, Profile>>,
): RoomState<State, Profile> & Pick<JoinedRoom<State, Event, Profile>, 'set' | 'emit'> {
  const key = encode(args, true)
  const [latest] = useState({ options })
  useEffect(() => void Object.assign(latest, { options }))
  const store = useMemo(() => {
    let joined: JoinedRoom<State, Event, Profile> | undefined
    // The effects of children run before this component joins.
    let early: { readonly state: State } | undefined
    const subscribe = (onChange: () => void): (() => void) => {
      const own = room.join(decode(key) as Args, {
        state: latest.options.state,
        onEvent: (event, from) => latest.options.onEvent?.(event, from),
      })
      const unsubscribe = own.subscribe(onChange)
      if (early !== undefined) own.set(early.state)
      joined = own
      return () => {
        unsubscribe()
        own.leave()
        joined = undefined
      }
    }
    const set = (state: State): void => {
      early = { state }
      joined?.set(state)
    }
    const emit = (event: Event): void => joined?.emit(event)
    return { subscribe, state: () => joined?.state() ?? joining, actions: { set, emit } }
  }, [room, key, latest])
  const state = useSyncExternalStore<RoomState<State, Profile>>(store.subscribe, store.state, () => joining)
  return useMemo(() => ({ ...state, ...store.actions }), [state, store])
}

function useInitialData<Data>(
  state: QueryState<Data>,
  query: object,
  key: string | undefined,
  data: Data | undefined,
): QueryState<Data> {
  // A component can change its arguments, and still pass the data of the first ones. So each value belongs to the arguments that it came with.
  const current = { data, query, key }
  const [initial, setInitial] = useState(current)
  const isNew = useMemo(() => data !== initial.data && encode(data) !== encode(initial.data), [data, initial])
  if (isNew || (data !== undefined && initial.key === undefined && key !== undefined)) setInitial(current)
  const applies = data !== undefined && key !== undefined && key === initial.key && query === initial.query
  const own = applies ? internalsOf(query) : undefined
  // The server and hydration use the second function, so they agree whatever the client has done before.
  const isShown = useSyncExternalStore(
    ignoreChanges,
    () => state.isLoading && !!own?.client.initialData.accepts(own.name, String(key), initial.data),
    () => applies,
  )
  useEffect(() => own?.client.initialData.consume(own.name, String(key), initial.data), [own, key, initial])
  return useMemo(
    () => (isShown ? { ...state, data: initial.data, isLoading: false } : state),
    [isShown, state, initial],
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

/** The types that a page sees. They follow from the type of the server's `api`, without importing its code. */
import type { ArgumentIssue, Failure, LiveErrorCode } from './protocol.ts'

const brand = Symbol.for('synod.LiveError')

/** The error of a query or a mutation. */
export class LiveError extends Error {
  override readonly name = 'LiveError'
  /** The cause. */
  readonly code: LiveErrorCode
  /** The `data` of a `PublicError`. */
  readonly data: unknown
  /** With the code `INTERNAL`: the `errorId` under which the server has logged the details. */
  readonly id: string | undefined
  /** With the code `INVALID_ARGUMENTS`: up to 50 invalid fields. */
  readonly issues?: readonly ArgumentIssue[] | undefined
  /** With the code `LIMIT_EXCEEDED`: true if the server's storage is full. */
  readonly isStorageFull?: boolean | undefined
  /** With the code `LIMIT_EXCEEDED`: how long until the rate limit of a mutation admits another call, in milliseconds. */
  readonly retryAfterMs?: number | undefined
  /** For a mutation: false if it has had no effect, and never will. */
  readonly mayHaveTakenEffect: boolean

  /** @internal */
  constructor(failure: Failure) {
    const { code, message, data, id, issues, isStorageFull, mayHaveTakenEffect = false } = failure
    super(message)
    this.code = code
    this.data = data
    this.id = id
    this.issues = issues
    this.isStorageFull = isStorageFull
    this.retryAfterMs = failure.retryAfterMs
    this.mayHaveTakenEffect = mayHaveTakenEffect
    Object.defineProperty(this, brand, { value: true })
  }

  /** `synod` has its own copy of this class, for the clients within a process. @internal */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return brand in Object(value)
  }
}

/** The state of a live query. */
export interface QueryState<Data> {
  /** The latest result. Undefined while the query loads, and while it has an error. */
  readonly data: Data | undefined
  /** Why the query fails. It stays subscribed, and recovers when the cause is gone. */
  readonly error: LiveError | undefined
  /** Whether neither a result nor an error has arrived yet. */
  readonly isLoading: boolean
  /** Whether changes may be missing, for example because the connection is lost. */
  readonly isStale: boolean
}

export const loading: QueryState<never> = {
  data: undefined,
  error: undefined,
  isLoading: true,
  isStale: false,
}

/** The arguments of a function. They can be omitted if its schema accepts `undefined`. */
export type ArgsParameter<Args> = undefined extends Args ? [args?: Args] : [args: Args]

/** A query of a client. */
export interface QueryRef<Args, Data> {
  /** Calls `listener` with each new state, starting with the first result. Returns the function that unsubscribes. */
  subscribe(args: Args, listener: (state: QueryState<Data>) => void): () => void
  /** Resolves to a result that includes every change acknowledged before the call. Throws a `LiveError`. */
  read(...args: ArgsParameter<Args>): Promise<Data>
  /** Returns the state of an existing subscription, or else the loading state. It sends no request. */
  state(...args: ArgsParameter<Args>): QueryState<Data>
}

/** A value as it arrives. A result of `list` or `find` keeps `next`, but not `unreadable`. */
export type Received<Value> = Value extends readonly (infer Item)[] & { readonly unreadable: unknown }
  ? readonly Item[] & { readonly next?: string }
  : Value extends Date | string | number | bigint | boolean
    ? Value
    : Value extends object
      ? { [Name in keyof Value]: Received<Value[Name]> }
      : Value

/** The methods of every client. Their names start with `$`, which no query or mutation may. */
export interface ClientControl {
  /** Authenticates again, in all tabs. Call it after a sign-in or a sign-out, unless you use `followSession`. */
  $reconnect(): void
  /** Closes the connection for good, and rejects the open mutations. In Node.js, the socket remains until the server responds. */
  $close(): void
}

/** A `QueryRef` for each query of `Api`, a `RoomRef` for each room, and an asynchronous function for each mutation. */
export type LiveClient<Api> = ClientControl & {
  readonly [Name in keyof Api]: Api[Name] extends {
    readonly kind: infer Kind
    readonly '~types'?: { readonly args: infer Args; readonly result: infer Result }
  }
    ? Api[Name] extends { readonly room: { readonly '~ref'?: infer Ref } }
      ? Ref
      : Kind extends 'query'
        ? QueryRef<Args, Received<Result>>
        : (...args: ArgsParameter<Args>) => Promise<Received<Result>>
    : never
}

/** How a client authenticates, and how long it retries. */
export interface SessionOptions {
  /**
   * The token for `authenticate`. A function is called before each connection, every few minutes, and before the token expires.
   * `forceRefresh` means that a cached token will not do. Omit it if you use cookies.
   */
  readonly token?:
    | string
    | ((hint: {
        readonly forceRefresh: boolean
      }) => string | null | undefined | Promise<string | null | undefined>)
    | undefined
  /**
   * How long a mutation or a `read` is retried before it fails with `UNAVAILABLE`. An `ordered` mutation waits longer while the server works
   * on earlier ones. Default: 30,000.
   */
  readonly timeoutMs?: number | undefined
}

/** The state of a client's connection. */
export interface ConnectionState {
  /** A client is `idle` until its first use. It is `signedOut` if the server has rejected a fresh token. */
  readonly status: 'idle' | 'connecting' | 'connected' | 'signedOut' | 'closed'
  /** Why the last connection or attempt has failed. If the `token` function has thrown, `cause` is its error. */
  readonly error: LiveError | undefined
  /** The number of mutations that have not resolved or failed yet. */
  readonly pendingMutations: number
}

export const idle: ConnectionState = { status: 'idle', error: undefined, pendingMutations: 0 }

/** The result of `connectionOf`. */
export interface ConnectionRef {
  /** Returns the current state. */
  state(): ConnectionState
  /** Calls `listener` with each new state. Returns the function that unsubscribes. */
  subscribe(listener: (state: ConnectionState) => void): () => void
}

/** The results of a client's queries, as an optimistic update sees them. Never change a result in place. */
export interface OptimisticStore {
  /** Returns undefined unless the client is subscribed to the query, and has its result. */
  get<Args, Data>(query: QueryRef<Args, Data>, ...args: ArgsParameter<NoInfer<Args>>): Data | undefined
  /** Replaces a result. It does nothing unless the client has that result. */
  update<Args, Data>(
    query: QueryRef<Args, Data>,
    args: NoInfer<Args>,
    change: (data: Data) => NoInfer<Data>,
  ): void
  /** Replaces the results of a query for all subscribed arguments. */
  updateAll<Args, Data>(query: QueryRef<Args, Data>, change: (data: Data, args: Args) => NoInfer<Data>): void
}

/** The subscriptions and the open mutations of a client, across its connections (../app/live/SPEC.md). */
import { backoffMs, Connection, type Transport } from './connection.ts'
import {
  type ClientMessage,
  encode,
  type Failure,
  type Outcome,
  type ServerMessage,
  tooManySubscriptions,
  type Welcome,
} from './protocol.ts'
import {
  type LiveClient,
  LiveError,
  loading,
  type QueryRef,
  type QueryState,
  type SessionOptions,
} from './types.ts'

type State = QueryState<unknown>

interface Subscription {
  readonly id: number
  readonly name: string
  readonly args: string
  /** With the state that each has seen. */
  readonly listeners: Map<(state: State) => void, State>
  state: State
  /** Apart from the lag of the connection. */
  isStale: boolean
}

interface Mutation {
  readonly name: string
  readonly args: string
  readonly dueMs: number
  /** The user for whom it was called. Undefined until the first `welcome`. */
  user: string | undefined
  expiresAt: number
  phase: 'queued' | 'sent' | 'backoff'
  isInDoubt: boolean
  retries: number
  settle(outcome: Outcome): void
}

const closed: Failure = { code: 'CLOSED', message: 'the client is closed' }
const otherUser: Failure = { code: 'UNAUTHENTICATED', message: 'the user has changed since the call' }

class Client {
  readonly #connection: Connection
  readonly #timeoutMs: number
  /** By name and arguments. */
  readonly #subscriptions = new Map<string, Subscription>()
  /** By ID: those that the server knows. */
  readonly #active = new Map<number, Subscription>()
  /** By idempotency key. */
  readonly #mutations = new Map<string, Mutation>()
  #lastId = 0
  #user: string | undefined
  /** The error of every query while the client is closed or refused. */
  #refusal: Failure | undefined
  #isFlushDue = false

  constructor(transport: Transport, { token, timeoutMs = 30_000 }: SessionOptions) {
    if (!(timeoutMs > 0 && timeoutMs < 2 ** 31))
      throw new RangeError('timeoutMs must be from 1 to 2,147,483,647')
    this.#timeoutMs = timeoutMs
    this.#connection = new Connection(transport, token, {
      onMessage: message => this.#receive(message),
      onDisconnect: refusal => this.#onDisconnect(refusal),
      onLag: () => {
        for (const subscription of this.#subscriptions.values())
          this.#update(subscription, subscription.isStale)
      },
    })
  }

  state(name: string, args: string): State {
    return this.#subscriptions.get(`${name} ${args}`)?.state ?? loading
  }

  subscribe(name: string, args: string, listener: (state: State) => void, isShared = true): () => void {
    const id = ++this.#lastId
    const key = isShared ? `${name} ${args}` : String(id)
    const known = this.#subscriptions.get(key)
    const subscription = known ?? { id, name, args, listeners: new Map(), state: loading, isStale: false }
    const own = (state: State): void => listener(state)
    this.#subscriptions.set(key, subscription)
    subscription.listeners.set(own, loading)
    const isStale = known?.isStale ?? this.#connection.problem !== ''
    this.#update(subscription, isStale, known || !this.#refusal ? undefined : { error: this.#refusal })
    this.#flushSoon()
    return () => {
      subscription.listeners.delete(own)
      this.#flushSoon()
    }
  }

  read(name: string, args: string): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const finish = (data: unknown, error: LiveError | undefined): void => {
        clearTimeout(timer)
        unsubscribe()
        if (error === undefined) resolve(data)
        else reject(error)
      }
      const timer = setTimeout(() => finish(undefined, new LiveError(this.#timeout(name))), this.#timeoutMs)
      const onState = ({ data, error, isLoading, isStale }: State): void => {
        if (error !== undefined || !(isLoading || isStale)) finish(data, error)
      }
      const unsubscribe = this.subscribe(name, args, onState, false)
    })
  }

  mutate(name: string, args: string): Promise<unknown> {
    return new Promise((resolve, reject) => {
      if (this.#refusal === closed) throw new LiveError(closed)
      // A page without TLS lacks `randomUUID`.
      const key = crypto.randomUUID?.() ?? crypto.getRandomValues(new Uint32Array(4)).join('-')
      const timer = setTimeout(() => abandon(mutation, this.#timeout(name)), this.#timeoutMs)
      const mutation: Mutation = {
        name,
        args,
        dueMs: this.#connection.nowMs() + this.#timeoutMs,
        user: this.#user,
        expiresAt: Number.POSITIVE_INFINITY,
        phase: 'queued',
        isInDoubt: false,
        retries: 0,
        settle: ({ data, error }) => {
          clearTimeout(timer)
          this.#mutations.delete(key)
          this.#flushSoon()
          if (error === undefined) resolve(data)
          else reject(new LiveError(error))
        },
      }
      this.#mutations.set(key, mutation)
      this.#flushSoon()
    })
  }

  reconnect(): void {
    if (this.#refusal === closed) return
    this.#connection.stop()
    for (const mutation of this.#mutations.values())
      if (mutation.user === undefined) abandon(mutation, otherUser)
    this.#forgetUser()
    this.#flushSoon()
  }

  close(): void {
    this.#connection.stop(closed)
  }

  #forgetUser(): void {
    this.#user = this.#refusal = undefined
    for (const subscription of this.#subscriptions.values()) {
      subscription.state = loading
      this.#update(subscription, false)
    }
  }

  #timeout(name: string): Failure {
    return {
      code: 'UNAVAILABLE',
      message: `${name} timed out: ${this.#connection.problem || 'the server is busy'}`,
    }
  }

  /** React's strict mode unsubscribes and subscribes again at once, which then sends nothing. */
  #flushSoon(): void {
    if (this.#isFlushDue) return
    this.#isFlushDue = true
    queueMicrotask(() => {
      this.#isFlushDue = false
      this.#flush()
    })
  }

  /** Subscriptions precede mutations, because the server responds to a mutation once the queries that it knows reflect it. */
  #flush(): void {
    const connection = this.#connection
    for (const [key, { id, listeners }] of this.#subscriptions) {
      if (listeners.size > 0) continue
      this.#subscriptions.delete(key)
      if (this.#active.delete(id)) connection.send({ type: 'unsubscribe', id })
    }
    if (this.#refusal === closed || this.#subscriptions.size + this.#mutations.size === 0) return
    connection.start()
    connection.check()
    const { welcome } = connection
    if (welcome === undefined) return
    for (const subscription of this.#subscriptions.values())
      if (!this.#active.has(subscription.id)) this.#sendSubscription(subscription, welcome)
    let count = 0
    for (const [key, mutation] of this.#mutations) {
      if (++count > welcome.maxMutations) break
      if (mutation.phase === 'queued') this.#sendMutation(key, mutation, welcome)
    }
  }

  #sendSubscription(subscription: Subscription, welcome: Welcome): void {
    const { id, name, args, state } = subscription
    if (this.#active.size < welcome.maxSubscriptions) {
      this.#active.set(id, subscription)
      const error = this.#send({ type: 'subscribe', id, name, args }, welcome)
      if (error !== undefined) this.#update(subscription, false, { error })
    } else if (subscription.isStale || state.error === undefined)
      this.#update(subscription, false, { error: tooManySubscriptions(welcome.maxSubscriptions) })
  }

  #sendMutation(key: string, mutation: Mutation, welcome: Welcome): void {
    const { name, args, isInDoubt } = mutation
    const expiresAt = Math.min(mutation.expiresAt, this.#connection.keysExpireAt)
    const error =
      this.#connection.nowMs() > mutation.dueMs
        ? this.#timeout(name)
        : this.#send({ type: 'mutate', key, name, args, expiresAt, isInDoubt }, welcome)
    if (error === undefined) Object.assign(mutation, { expiresAt, phase: 'sent' })
    else abandon(mutation, error)
  }

  /** The server would close the connection at an oversized message, again after each reconnection. */
  #send(message: ClientMessage, { maxMessageBytes }: Welcome): Failure | undefined {
    const text = JSON.stringify(message)
    if (new TextEncoder().encode(text).length > maxMessageBytes)
      return { code: 'LIMIT_EXCEEDED', message: `the arguments exceed maxMessageBytes (${maxMessageBytes})` }
    this.#connection.send(text)
    return undefined
  }

  #receive(message: ServerMessage): void {
    if (message.type === 'welcome') this.#onWelcome(message)
    else if (message.type === 'response') this.#mutations.get(message.key)?.settle(message.outcome)
    else if (message.type === 'result') {
      const subscription = this.#active.get(message.id)
      if (subscription !== undefined) this.#update(subscription, message.isStale, message.outcome)
    } else if (message.type === 'retry') {
      const mutation = this.#mutations.get(message.key)
      if (mutation === undefined) return
      mutation.phase = 'backoff'
      mutation.isInDoubt ||= message.isInDoubt
      setTimeout(
        () => {
          mutation.phase = 'queued'
          this.#flushSoon()
        },
        backoffMs(mutation.retries++),
      )
    }
  }

  #onWelcome({ user }: Welcome): void {
    if (this.#refusal !== undefined || user !== (this.#user ?? user)) this.#forgetUser()
    this.#user = user
    for (const mutation of this.#mutations.values()) {
      mutation.user ??= user
      if (mutation.user !== user) abandon(mutation, otherUser)
    }
    this.#flushSoon()
  }

  #onDisconnect(refusal: Failure | undefined): void {
    this.#refusal = refusal ?? this.#refusal
    this.#active.clear()
    for (const subscription of this.#subscriptions.values())
      this.#update(subscription, true, refusal && { error: refusal })
    for (const mutation of this.#mutations.values()) {
      if (mutation.phase === 'sent') Object.assign(mutation, { phase: 'queued', isInDoubt: true })
      if (refusal !== undefined) abandon(mutation, refusal)
    }
  }

  #update(subscription: Subscription, isStaleItself: boolean, outcome?: Outcome): void {
    const { listeners } = subscription
    const isStale = isStaleItself || this.#connection.isBehind
    subscription.isStale = isStaleItself
    if (outcome !== undefined) {
      const { data, error } = outcome
      subscription.state = { data, error: error && new LiveError(error), isLoading: false, isStale }
    } else if (isStale !== subscription.state.isStale) subscription.state = { ...subscription.state, isStale }
    // In a microtask of its own, a listener can throw, or call the client, without affecting the others.
    for (const listener of listeners.keys()) {
      queueMicrotask(() => {
        const { state } = subscription
        if ((listeners.get(listener) ?? state) === state) return
        listeners.set(listener, state)
        listener(state)
      })
    }
  }
}

/** Ends a mutation without the server's verdict. */
function abandon(mutation: Mutation, failure: Failure): void {
  const mayHaveTakenEffect = mutation.isInDoubt || mutation.phase === 'sent'
  const effect = mayHaveTakenEffect ? 'it may have taken effect' : 'no changes were applied'
  mutation.settle({ error: { ...failure, message: `${failure.message}; ${effect}`, mayHaveTakenEffect } })
}

/** Only the types tell queries from mutations, so each name gets the methods of both. */
export function clientOver<Api>(transport: Transport, options: SessionOptions): LiveClient<Api> {
  const client = new Client(transport, options)
  const refTo = (name: string): QueryRef<unknown, unknown> =>
    Object.assign(async (args: unknown) => client.mutate(name, encode(args)), {
      subscribe: (args, listener) => client.subscribe(name, encode(args, true), listener),
      read: async args => client.read(name, encode(args, true)),
      state: args => client.state(name, encode(args, true)),
    } satisfies QueryRef<unknown, unknown>)
  const members: Record<PropertyKey, unknown> = {
    $reconnect: () => client.reconnect(),
    $close: () => client.close(),
  }
  return new Proxy(members, {
    get(target, name) {
      if (typeof name === 'string' && !isReservedName(name)) target[name] ??= refTo(name)
      return target[name]
    },
  }) as LiveClient<Api>
}

/** JavaScript and frameworks look these up on any object. */
export function isReservedName(name: string): boolean {
  return /^([$_]|then$|toJSON$)/.test(name) || name in Object.prototype
}

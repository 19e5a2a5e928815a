/** Connects the subscriptions, the mutations and the rooms of a client to its connection, across reconnections (../live/SPEC.md). */
import { Connection, type Transport } from './connection.ts'
import { type Internals, internals, type OptimisticUpdate } from './extensions.ts'
import { InitialData } from './initial-data.ts'
import { Mutations } from './mutations.ts'
import { Observable } from './observable.ts'
import { encode, type Failure, type ServerMessage, type Welcome } from './protocol.ts'
import type { RoomOptions, RoomRef } from './room-types.ts'
import { type AnyJoinedRoom, Rooms } from './rooms.ts'
import { type State, Subscriptions } from './subscriptions.ts'
import { credentialsChanged, signedOut, type Tabs } from './tabs.ts'
import {
  type ConnectionState,
  idle,
  type LiveClient,
  LiveError,
  type QueryRef,
  type SessionOptions,
} from './types.ts'

const closed: Failure = { code: 'CLOSED', message: 'the client is closed' }

export class Client {
  readonly status = new Observable(idle)
  /** The outcome of the last handshake: the user, or `signedOut`. Undefined at first, and after `reconnect`. */
  readonly identity = new Observable<string | undefined>(undefined)
  readonly subscriptions: Subscriptions
  readonly initialData: InitialData
  /** Calls back if the page has the same user as before the handshake. `followSession` provides it. */
  verifyUser: ((onVerified: () => void) => void) | undefined
  readonly #connection: Connection
  readonly #mutations: Mutations
  readonly #rooms: Rooms
  readonly #timeoutMs: number
  readonly #tabs: Tabs | undefined
  readonly #hasConstantToken: boolean
  readonly #stopListening: (() => void) | undefined
  #user: string | undefined
  /** What another tab has reported during a handshake of this one, which may have older credentials. */
  #otherIdentity: string | undefined
  /** The error of every query while the client is closed or refused. */
  #refusal: Failure | undefined
  #isFlushDue = false

  constructor(transport: Transport, { token, timeoutMs = 30_000 }: SessionOptions) {
    if (!(Number.isFinite(timeoutMs) && timeoutMs >= 1 && timeoutMs < 2 ** 31))
      throw new RangeError(`timeoutMs is ${timeoutMs} (${typeof timeoutMs}): use 1 to 2147483647`)
    this.#timeoutMs = timeoutMs
    this.#tabs = transport.tabs
    this.#stopListening = transport.tabs?.listen(message => this.#onOtherTab(message))
    this.#hasConstantToken = typeof token === 'string'
    this.#connection = new Connection(transport, token, {
      onMessage: (message, text) => this.#receive(message, text),
      onAttempt: () => this.#mutations.onAttempt(this.#tabs?.focusPeriod()),
      onDisconnect: refusal => this.#onDisconnect(refusal),
      onLag: () => {
        this.subscriptions.render()
        this.#rooms.render()
      },
    })
    this.subscriptions = new Subscriptions(this.#connection)
    this.#rooms = new Rooms(this.#connection, () => this.#flushSoon())
    this.initialData = new InitialData(this.subscriptions)
    this.#mutations = new Mutations(this.#connection, this.subscriptions, timeoutMs, () => {
      this.initialData.onMutation()
      this.#flushSoon()
    })
  }

  subscribe(name: string, args: string, listener: (state: State) => void, isShared = true): () => void {
    // A `read` awaits the next attempt, because it cannot recover from an error.
    const refusal = isShared || this.#refusal === closed ? this.#refusal : undefined
    const unsubscribe = this.subscriptions.add(name, args, isShared, refusal).observable.subscribe(listener)
    // The user may have signed in with a cookie since the rejection.
    if (this.#refusal !== undefined) this.#connection.resume()
    this.#flushSoon()
    return () => {
      unsubscribe()
      this.#flushSoon()
    }
  }

  join(name: string, args: string, options: RoomOptions<unknown, unknown, unknown>): AnyJoinedRoom {
    if (this.#refusal !== undefined) this.#connection.resume()
    return this.#rooms.join(name, args, options, this.#refusal)
  }

  read(name: string, args: string): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const finish = (data: unknown, error: LiveError | undefined): void => {
        clearTimeout(timer)
        unsubscribe()
        if (error === undefined) resolve(data)
        else reject(error)
      }
      const timer = setTimeout(
        () => finish(undefined, new LiveError(this.#connection.timeoutOf(name))),
        this.#timeoutMs,
      )
      const onState = ({ data, error, isLoading, isStale }: State): void => {
        if (error !== undefined || !(isLoading || isStale)) finish(data, error)
      }
      const unsubscribe = this.subscribe(name, args, onState, false)
    })
  }

  mutate(name: string, args: string, update: OptimisticUpdate | undefined): Promise<unknown> {
    if (this.#refusal === closed) throw new LiveError(closed)
    this.#connection.resume()
    const mayMissSignIn = this.verifyUser === undefined && !this.#hasConstantToken
    return this.#mutations.add(name, args, mayMissSignIn ? this.#tabs : undefined, update)
  }

  /** Without `isReported`, the other tabs learn only the outcome of the handshake. */
  reconnect(isReported: boolean): void {
    if (this.#refusal === closed) return
    this.#connection.stop()
    this.#mutations.onReconnect()
    this.#forgetUser()
    this.identity.set(undefined)
    if (isReported) this.#tabs?.post(credentialsChanged)
    else this.#connection.start()
  }

  close(): void {
    this.#stopListening?.()
    this.#connection.stop(closed)
  }

  /** [LQ61] The user stays until the next `welcome`, because this page still calls mutations for that user. */
  #onOtherTab(message: string): void {
    // A handshake continues if it may have the same outcome, because mutations wait for it.
    const mayAgree = message !== credentialsChanged && message === (this.identity.state() ?? message)
    this.#otherIdentity = mayAgree && this.#connection.welcome === undefined ? message : undefined
    if (!mayAgree) this.#repeatHandshake(message === credentialsChanged)
  }

  #repeatHandshake(haveCredentialsChanged: boolean): void {
    const { isStarted } = this.#connection
    this.#connection.stop()
    if (haveCredentialsChanged) {
      this.#mutations.onReconnect()
      this.#forgetResults()
    }
    if (isStarted) this.#connection.start()
  }

  /** Only the first outcome is reported. Otherwise two tabs with different users would restart each other forever. */
  #onIdentified(identity: string): void {
    if (this.identity.state() === undefined) this.#tabs?.post(identity)
    this.identity.set(identity)
    if (identity !== (this.#otherIdentity ?? identity)) queueMicrotask(() => this.#repeatHandshake(false))
    this.#otherIdentity = undefined
  }

  #forgetUser(): void {
    this.#user = this.#mutations.user = this.#refusal = undefined
    this.#forgetResults()
  }

  #forgetResults(): void {
    this.initialData.hasUserChanged = true
    this.subscriptions.clear()
    this.#rooms.clear()
  }

  /** React's strict mode unsubscribes and subscribes again at once, which then sends nothing. */
  #flushSoon(): void {
    if (this.#isFlushDue) return
    this.#isFlushDue = true
    queueMicrotask(() => {
      this.#isFlushDue = false
      this.#flush()
      this.#reportStatus()
    })
  }

  /** Subscriptions precede mutations, because the server responds to a mutation once the queries that it knows reflect it. */
  #flush(): void {
    const connection = this.#connection
    const subscribed = this.subscriptions.prune((...ended) => this.initialData.onUnsubscribe(...ended))
    if (subscribed + this.#rooms.prune() + this.#mutations.size === 0 || this.#refusal === closed) return
    connection.start()
    connection.check()
    const { welcome } = connection
    if (welcome === undefined) return
    this.subscriptions.flush(welcome)
    this.#mutations.flush(welcome)
    this.#rooms.flush()
  }

  #reportStatus(): void {
    const { error, welcome, isStarted } = this.#connection
    const previous = this.status.state()
    const pendingMutations = this.#mutations.size
    let status: ConnectionState['status'] = isStarted ? 'connecting' : 'idle'
    if (welcome !== undefined) status = 'connected'
    else if (this.#refusal === closed) status = 'closed'
    else if (this.#refusal?.code === 'UNAUTHENTICATED') status = 'signedOut'
    if (
      status !== previous.status ||
      error !== previous.error ||
      pendingMutations !== previous.pendingMutations
    )
      this.status.set({ status, error, pendingMutations })
  }

  #receive(message: ServerMessage, text: string): void {
    if (message.type === 'welcome') this.#onWelcome(message)
    else if (message.type === 'result') this.subscriptions.onResult(message, text)
    else if (message.type === 'room') this.#rooms.onMessage(message)
    else if (message.type === 'ordered') this.#mutations.onOrdered(message.key)
    else if (message.type === 'retry') this.#mutations.onRetry(message.key, message.isInDoubt)
    else if (message.type === 'response') {
      this.subscriptions.commit()
      this.#mutations.settle(message.key, message.outcome, message.isReflected)
    }
  }

  #onWelcome(welcome: Welcome): void {
    const { user } = welcome
    const onVerified = (): void => {
      if (this.#connection.welcome === welcome) this.#mutations.onWelcome(user)
      this.#flushSoon()
    }
    if (this.#refusal !== undefined || user !== (this.#user ?? user)) this.#forgetUser()
    this.#user = user
    this.#onIdentified(user)
    if (this.verifyUser && this.#mutations.user === undefined) this.verifyUser(onVerified)
    else onVerified()
    this.#flushSoon()
  }

  #onDisconnect(refusal: Failure | undefined): void {
    this.#refusal = refusal ?? this.#refusal
    if (refusal?.code === 'UNAUTHENTICATED') this.#onIdentified(signedOut)
    this.initialData.hasUserChanged ||= refusal !== undefined
    this.subscriptions.onDisconnect(refusal)
    this.#mutations.onDisconnect(refusal)
    this.#rooms.onDisconnect(refusal)
    this.#flushSoon()
  }
}

/** Only the types tell queries, mutations and rooms apart, so each name gets the methods of all. */
export function clientOver<Api>(transport: Transport, options: SessionOptions): LiveClient<Api> {
  const client = new Client(transport, options)
  const internalsFor = (name: string): Internals => ({
    name,
    client,
    mutate: async (args, update) => client.mutate(name, encode(args), update),
  })
  const refTo = (name: string, own = internalsFor(name)): QueryRef<unknown, unknown> =>
    Object.assign((args: unknown) => own.mutate(args), { [internals]: own }, {
      subscribe: (args, listener) => client.subscribe(name, encode(args, true), listener),
      read: async args => client.read(name, encode(args, true)),
      state: args => client.subscriptions.state(name, encode(args, true)),
      join: (args, options) => client.join(name, encode(args, true), options),
    } satisfies QueryRef<unknown, unknown> & RoomRef<unknown, unknown, unknown, unknown>)
  const members: Record<PropertyKey, unknown> = {
    [internals]: internalsFor(''),
    $reconnect: () => client.reconnect(true),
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

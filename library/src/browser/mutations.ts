/** The open mutations of a client, in the order of their calls (../live/SPEC.md, LQ6 and LQ23). */
import { backoffMs, type Connection, silenceMs } from './connection.ts'
import type { OptimisticUpdate } from './extensions.ts'
import type { Failure, MutateRequest, Outcome, Welcome } from './protocol.ts'
import type { Subscriptions } from './subscriptions.ts'
import type { Tabs } from './tabs.ts'
import { LiveError } from './types.ts'

interface Mutation extends Pick<MutateRequest, 'key' | 'name' | 'args' | 'sequence'> {
  /** By its optimistic update, or as the server has reported. */
  isOrdered: boolean
  readonly calledMs: number
  dueMs: number
  /** The user for whom it was called. Undefined until the first `welcome`. */
  user: string | undefined
  /** Of the tab, at the time of the call. Undefined if a sign-in in another tab cannot go unnoticed. */
  readonly focusPeriod: number | undefined
  /** Whether a connection or an attempt has ended since the call, or a tab with the focus has called it during a backoff. */
  wasDisconnected: boolean
  expiresAt: number
  phase: 'queued' | 'sent' | 'backoff'
  isInDoubt: boolean
  retries: number
  resendTimer?: ReturnType<typeof setTimeout>
  settle(outcome: Outcome, isReflected?: boolean): void
}

const otherUser: Failure = { code: 'UNAUTHENTICATED', message: 'the user has changed since the call' }
const leftTab: Failure = { code: 'UNAVAILABLE', message: 'the tab lost the focus before it had connected' }

/** A page without TLS lacks `randomUUID`. */
export const randomKey = (): string =>
  crypto.randomUUID?.() ?? crypto.getRandomValues(new Uint32Array(4)).join('-')

export class Mutations {
  /** The user for whom the page calls mutations, once that is known. */
  user: string | undefined
  readonly #connection: Connection
  readonly #subscriptions: Subscriptions
  readonly #timeoutMs: number
  readonly #onChange: () => void
  /** By idempotency key. */
  readonly #open = new Map<string, Mutation>()
  /** The key of the first mutation. Some platforms allow no random values while a module loads. */
  #client = ''
  #sequence = 0

  constructor(connection: Connection, subscriptions: Subscriptions, timeoutMs: number, onChange: () => void) {
    this.#connection = connection
    this.#subscriptions = subscriptions
    this.#timeoutMs = timeoutMs
    this.#onChange = onChange
  }

  get size(): number {
    return this.#open.size
  }

  add(
    name: string,
    args: string,
    tabs: Tabs | undefined,
    update: OptimisticUpdate | undefined,
  ): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const [key, sequence] = [randomKey(), ++this.#sequence]
      const calledMs = this.#connection.nowMs()
      const dueMs = calledMs + this.#timeoutMs
      const focusPeriod = tabs?.focusPeriod()
      const hasFocus = focusPeriod === tabs?.focusPeriod()
      const onDue = (atMs: number): void => {
        if (mutation.dueMs === atMs) this.#abandon(mutation, this.#connection.timeoutOf(name))
        else timer = setTimeout(onDue, mutation.dueMs - this.#connection.nowMs(), mutation.dueMs)
      }
      let timer = setTimeout(onDue, this.#timeoutMs, dueMs)
      const mutation: Mutation = {
        key,
        name,
        args,
        sequence,
        user: this.user,
        focusPeriod,
        wasDisconnected: hasFocus && this.#connection.isInBackoff,
        isOrdered: update !== undefined,
        calledMs,
        dueMs,
        expiresAt: Number.POSITIVE_INFINITY,
        phase: 'queued',
        isInDoubt: false,
        retries: 0,
        settle: ({ data, error }, isReflected) => {
          clearTimeout(timer)
          clearTimeout(mutation.resendTimer)
          this.#open.delete(key)
          this.#subscriptions.onSettled(sequence, error, isReflected)
          this.#onChange()
          if (error === undefined) resolve(data)
          else reject(new LiveError(error))
        },
      }
      this.#client ||= key
      this.#open.set(key, mutation)
      this.#onChange()
      if (update !== undefined) this.#subscriptions.addUpdate(this.#client, sequence, update)
    })
  }

  flush({ maxMutations, user }: Welcome): void {
    let count = 0
    for (const mutation of this.#open.values()) {
      if (++count > maxMutations || mutation.user !== user) break
      if (mutation.phase === 'queued') this.#send(mutation)
    }
  }

  settle(key: string, outcome: Outcome, isReflected: boolean): void {
    this.#onProgress(key, Number.POSITIVE_INFINITY)?.settle(outcome, isReflected)
  }

  onOrdered(key: string): void {
    const mutation = this.#open.get(key)
    if (mutation !== undefined) mutation.isOrdered = true
  }

  onRetry(key: string, isInDoubt: boolean): void {
    // Without a limit, the timeouts of mutations that all fail would add up.
    const mutation = this.#onProgress(key, 2 * this.#timeoutMs)
    if (mutation === undefined) return
    mutation.phase = 'backoff'
    mutation.isInDoubt ||= isInDoubt
    const resend = (): void => {
      if (mutation.phase === 'backoff') mutation.phase = 'queued'
      this.#onChange()
    }
    clearTimeout(mutation.resendTimer)
    mutation.resendTimer = setTimeout(resend, backoffMs(mutation.retries++))
  }

  /** [LQ61] The user may have signed in elsewhere, so this attempt would no longer show who has called. */
  onAttempt(current: number | undefined): void {
    for (const mutation of this.#open.values()) {
      const { user, wasDisconnected, calledMs, focusPeriod = current } = mutation
      // A slow token function or a frozen page can delay even the first attempt.
      const hasWaited = wasDisconnected || this.#connection.nowMs() - calledMs > silenceMs
      if (user === undefined && hasWaited && focusPeriod !== current) this.#abandon(mutation, leftTab)
    }
  }

  onWelcome(user: string): void {
    this.user = user
    for (const mutation of this.#open.values()) {
      mutation.user ??= user
      if (mutation.user !== user) this.#abandon(mutation, otherUser)
    }
  }

  onReconnect(): void {
    for (const mutation of this.#open.values())
      if (mutation.user === undefined) this.#abandon(mutation, otherUser)
  }

  /** A backoff ends too, because the next server takes the order from the arrivals. */
  onDisconnect(refusal: Failure | undefined): void {
    for (const mutation of this.#open.values()) {
      mutation.isInDoubt ||= mutation.phase === 'sent'
      mutation.phase = 'queued'
      mutation.wasDisconnected = true
      if (refusal !== undefined) this.#abandon(mutation, refusal)
    }
  }

  /** [LQ23] The server works on this mutation, so the timeouts of those that wait for it start again. */
  #onProgress(key: string, maxWaitMs: number): Mutation | undefined {
    const current = this.#open.get(key)
    const dueMs = this.#connection.nowMs() + this.#timeoutMs
    if (!current?.isOrdered) return current
    for (const other of this.#open.values())
      if (other.sequence > current.sequence && (other.isOrdered || other.phase === 'queued'))
        other.dueMs = Math.max(other.dueMs, Math.min(dueMs, other.calledMs + maxWaitMs))
    return current
  }

  #send(mutation: Mutation): void {
    const connection = this.#connection
    const { key, name, args, isInDoubt, sequence, isOrdered } = mutation
    const expiresAt = Math.min(mutation.expiresAt, connection.keysExpireAt)
    const request = { key, name, args, expiresAt, isInDoubt, client: this.#client, sequence, isOrdered }
    const isLate = connection.nowMs() > mutation.dueMs
    const error = isLate ? connection.timeoutOf(name) : connection.request({ type: 'mutate', ...request })
    if (error === undefined) Object.assign(mutation, { expiresAt, phase: 'sent' })
    else this.#abandon(mutation, error)
  }

  /** Ends a mutation without the server's response. */
  #abandon({ key, isInDoubt, phase, retries, settle }: Mutation, failure: Failure): void {
    const mayHaveTakenEffect = isInDoubt || phase === 'sent'
    const effect = mayHaveTakenEffect ? 'it may have taken effect' : 'no changes were applied'
    if (this.#connection.welcome !== undefined && (phase === 'sent' || retries > 0))
      this.#connection.send({ type: 'abandon', key })
    settle({ error: { ...failure, message: `${failure.message}; ${effect}`, mayHaveTakenEffect } })
  }
}

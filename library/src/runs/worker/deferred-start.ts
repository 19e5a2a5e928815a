/** [SG36–SG38] The start of a run that commits with its first change, or else alone, and the result for its caller. */
import type { CallResult } from '@synod/cluster/client/bodies.ts'
import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import { requireNotErased, requireRunNotErased } from '../../data/erasure/model/tombstones.ts'
import type { Caller, Environment } from '../../data/model/environment.ts'
import type { Transaction } from '../../data/model/transaction.ts'
import { Fenced } from '../journal/errors.ts'
import type { Applied, EventBatch, StartRequest } from '../journal/journal-actor.ts'
import type { StoredJournal } from '../journal/journal-format.ts'
import type { JournalStore, RunName } from './journal-store.ts'

export interface StartPorts {
  readonly store: JournalStore
  readonly environment: Environment
  /** Runs a transaction as part of an API call. */
  transact<Result>(
    body: (tx: Transaction) => Promise<Result>,
    caller: Caller,
    skipsQueue?: boolean,
  ): Promise<Result>
}

/** The transaction of the first change, once an attempt of it includes the start. */
interface SharedCommit extends PromiseWithResolvers<CallResult<StoredJournal>> {
  readonly sinceMs: number
}

/** [SG37] A contended change must not prevent the start, which commits alone after this time. */
const maxDeferredMs = 3_000

export class DeferredStart {
  /** When the start must commit alone, so that it has time to do so before the caller's deadline. */
  readonly flushAtMs: number
  readonly #ports: StartPorts
  readonly #name: RunName
  readonly #request: StartRequest
  readonly #caller: Caller
  readonly #sinceMs: number
  readonly #outcome = Promise.withResolvers<StoredJournal>()
  /** Undefined while no commit with the change can take effect. */
  #shared: SharedCommit | undefined
  #isDeferred = true

  constructor(ports: StartPorts, name: RunName, request: StartRequest, caller: Caller) {
    this.#ports = ports
    this.#name = name
    this.#request = request
    this.#caller = caller
    this.#sinceMs = ports.environment.nowMs()
    this.flushAtMs = this.#sinceMs + Math.min(maxDeferredMs, (caller.dueAt - this.#sinceMs) / 2)
  }

  /** Resolves to the stored journal, which another caller may have started. */
  get committed(): Promise<StoredJournal> {
    return this.#outcome.promise
  }

  /** Applies the outcome of the first change, and the start if it is still deferred. Report the end of `tx` to `onEnded`. */
  async applyWith(batch: EventBatch, tx: Transaction): Promise<Applied> {
    const { store, environment } = this.#ports
    if (!this.#isDeferred) return store.apply(this.#name, batch, tx)
    const start = this.#currentRequest()
    if (start.withinMs === 0) throw new Fenced('the run missed its deadline during this step')
    this.#shared ??= { ...Promise.withResolvers(), sinceMs: environment.nowMs() }
    try {
      await requireNotErased(tx, this.#name.type, this.#name.key)
      return await store.apply(this.#name, { ...batch, start }, tx)
    } catch (cause) {
      if (cause instanceof Unavailable || cause instanceof IndefiniteError) throw cause
      // The step is not at fault. `commit` will get the same error, and pass it to the caller.
      throw new Fenced('the run could not start', { cause })
    }
  }

  onEnded(end: CallResult<StoredJournal>): void {
    this.#shared?.resolve(end)
    if ('value' in end) {
      this.#isDeferred = false
      this.#outcome.resolve(end.value)
    } else if (!(end.error instanceof IndefiniteError)) this.#shared = undefined
  }

  /** Commits the start alone, unless that has begun or is unnecessary. Resolves to the outcome of `committed`. */
  commit(): Promise<CallResult<StoredJournal>> {
    if (this.#isDeferred) {
      this.#isDeferred = false
      this.#commitAlone().then(this.#outcome.resolve, this.#outcome.reject)
    }
    return this.committed.then(
      value => ({ value }),
      (error: unknown) => ({ error }),
    )
  }

  async #commitAlone(): Promise<StoredJournal> {
    const { store, environment, transact } = this.#ports
    // A change that blocks or pauses the process must not use up the time that was left for this commit.
    const timeoutMs = this.#caller.dueAt - Math.min(environment.nowMs(), this.flushAtMs)
    const { completedMs = store.retentionMs, failedMs = store.retentionMs } = this.#request.retention ?? {}
    const expiresMs = (this.#shared?.sinceMs ?? Number.POSITIVE_INFINITY) + Math.min(completedMs, failedMs)
    const earlier = environment.nowMs() + timeoutMs >= expiresMs ? await this.#awaitShared() : undefined
    if (earlier !== undefined) return earlier
    const actor = store.actor(this.#name.type)
    const start = async (tx: Transaction): Promise<StoredJournal> => {
      await requireRunNotErased(tx, actor, this.#name.key)
      return tx.get(actor, this.#name.key).start(this.#currentRequest())
    }
    try {
      // The change may be queued for a contended actor, and the start would wait behind it.
      return await transact(start, { ...this.#caller, dueAt: environment.nowMs() + timeoutMs }, true)
    } catch (error) {
      const journal = await this.#awaitShared()
      if (journal === undefined) throw error
      return journal
    }
  }

  /** Resolves to undefined if the start has not committed with the change, and never will. Throws if that is unknown. */
  async #awaitShared(): Promise<StoredJournal | undefined> {
    const end = await this.#shared?.promise
    if (end !== undefined && 'value' in end) return end.value
    if (end?.error instanceof IndefiniteError) throw end.error
    return undefined
  }

  #currentRequest(): StartRequest {
    const { withinMs } = this.#request
    if (withinMs === undefined) return this.#request
    const elapsedMs = Math.floor(this.#ports.environment.nowMs() - this.#sinceMs)
    return { ...this.#request, withinMs: Math.max(0, withinMs - elapsedMs) }
  }
}

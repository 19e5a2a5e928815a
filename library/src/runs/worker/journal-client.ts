/** A worker's access to its journal: the latest copy that it has seen, its lease, and commits that survive outages. */

import { heapSizeOf } from '@synod/actors'
import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import type { CallSpan } from '@synod/cluster/client/tracing.ts'
import { assert, type Json, usageError } from '@synod/runtime/protocol'
import { isStorageFull, type StoragePause } from '../../data/budget/storage-pause.ts'
import type { Environment } from '../../data/model/environment.ts'
import type { Transaction } from '../../data/model/transaction.ts'
import { capture } from '../../data/model/values/value.ts'
import { Fenced } from '../journal/errors.ts'
import type { Fence, RunEvent } from '../journal/events.ts'
import { isTerminal, runLimits } from '../journal/journal.ts'
import type { Applied, EventBatch } from '../journal/journal-actor.ts'
import type { StoredJournal } from '../journal/journal-format.ts'
import { holdsLease, preview } from '../journal/transitions.ts'
import { lacksArgs, withArgsFrom } from '../workflows/model/moved-args.ts'
import type { DeferredStart } from './deferred-start.ts'

export interface JournalPorts {
  readonly environment: Environment
  readonly storage: StoragePause
  readonly leaseMs: number
  /** The longer lease that a handover needs, while one is announced (CN35). */
  handoverLeaseMs?(): number | undefined
  /** Within `tx`, or in a commit of its own. */
  apply(batch: EventBatch, tx?: Transaction): Promise<Applied>
  promote(): Promise<unknown>
  readWithArgs(): Promise<StoredJournal | undefined>
  /** `name`: for the trace, like `orders.hold`. */
  transaction<Result>(
    name: string,
    span: CallSpan | undefined,
    body: (tx: Transaction) => Promise<Result>,
  ): Promise<Result>
  /** Notifies the callers of `run`. A follower's replica may not learn of the commit until the next heartbeat. */
  onCommitted(journal: StoredJournal): void
  /** A commit that no caller awaits has failed. */
  onError(error: unknown): void
  /** Whether the process has left its cluster. */
  hasStopped(): boolean
  /** [ND72] While the node is fenced, its leases do not permit new calls. */
  isPaused?(): boolean
}

/** [SG35, SG36] A write that waits for the commit of the next change. */
type Deferred = { flushed?: Promise<void> } & (
  | { readonly start: DeferredStart; readonly events?: undefined }
  | { readonly start?: undefined; readonly events: readonly RunEvent[] }
)

/** [SG37] A deferred write commits alone once the function of the change has waited this long. */
export const maxDeferralMs = 250
/** [SG6] A client learns of a cancellation when it renews its lease. */
const maxRenewIntervalMs = 3_000
const progressIntervalMs = 500
const commitRetryMs = 200
const maxFullRetryMs = 5_000

export function renewIntervalOf(leaseMs: number): number {
  return Math.min(0.3 * leaseMs, maxRenewIntervalMs)
}

export class JournalClient {
  /** For the parallel calls of a workflow. */
  callBytes = 0
  readonly owner: string
  /** [JB75] Whether the job may have no journal yet. */
  isInChunk = false
  readonly #ports: JournalPorts
  /** While a write is deferred, a preview of its result, with the revision of the stored journal. */
  #journal: StoredJournal
  #deferred: Deferred | undefined
  /** When the last acknowledged claim or renewal was sent. The lease cannot have started earlier. */
  #leaseFromMs: number
  #isRenewing = false
  /** [SG54] When a member was last asked to renew the lease, before it had ended. */
  #delegatedMs = Number.NEGATIVE_INFINITY
  /** The progress that the next renewal of this attempt stores. */
  #progress: { readonly attempt: number; readonly value: Json } | undefined
  /** The latest copy without a payload, and the size of that payload. */
  #unloaded: { readonly journal: StoredJournal; readonly bytes: number } | undefined
  readonly #waiters = new Set<() => void>()

  /** With `start`, the journal is a preview. */
  constructor(
    ports: JournalPorts,
    journal: StoredJournal,
    owner: string,
    leaseFromMs: number,
    start?: DeferredStart,
  ) {
    this.#deferred = start && { start }
    this.#ports = ports
    this.#journal = journal
    this.owner = owner
    this.#leaseFromMs = leaseFromMs
  }

  get journal(): StoredJournal {
    return this.#journal
  }

  get payloadBytes(): number {
    if (this.#unloaded?.journal === this.#journal) return this.#unloaded.bytes
    const { args, steps, signals, workflow } = this.#journal
    const argsBytes = workflow?.movedArgs?.heapBytes ?? heapSizeOf(args)
    return steps.reduce(
      (sum, { result }) => sum + heapSizeOf(result),
      argsBytes + heapSizeOf(signals) + (workflow?.bytes ?? 0) + this.callBytes,
    )
  }

  /** Only without a lease. Claims do not depend on the payload, and the response to a claim restores it. */
  unloadPayload(): void {
    assert(this.#journal.lease?.owner !== this.owner, 'the holder of a lease keeps the input of its step')
    const bytes = this.payloadBytes
    const { steps, signals } = this.#journal
    this.#journal = {
      ...this.#journal,
      args: null,
      steps: steps.map(step => (step.result === undefined ? step : { ...step, result: null })),
      signals: signals?.map(signal => (signal.value === undefined ? signal : { ...signal, value: null })),
    }
    this.#unloaded = { journal: this.#journal, bytes }
  }

  /** Adds moved arguments to `journal`, unless their row is lost. Retries while the cluster is unavailable (SG48). */
  async loadArgs(fence: Fence): Promise<void> {
    while (this.holds(fence)) {
      try {
        const current = await this.#ports.readWithArgs()
        this.observe(current)
        this.#journal = withArgsFrom(this.#journal, current)
        return
      } catch (error) {
        if (!(error instanceof Unavailable)) throw error
      }
      await this.#ports.environment.sleep(commitRetryMs)
    }
  }

  /** By the clock of this process. */
  get leaseEndsMs(): number {
    return this.#leaseFromMs + this.#leaseMs
  }

  get #leaseMs(): number {
    const { lease } = this.#journal
    return (lease?.owner === this.owner && lease.durationMs) || this.#ports.leaseMs
  }

  get renewIntervalMs(): number {
    return renewIntervalOf(this.#ports.leaseMs)
  }

  get renewalDueMs(): number {
    return this.#leaseFromMs + this.renewIntervalMs
  }

  /** When running calls must be aborted. A blocked worker cannot see whether a member has renewed its lease, and assumes it. */
  get abortAtMs(): number {
    return Math.max(this.#leaseFromMs, this.#delegatedMs) + this.#leaseMs
  }

  /** Returns false if the lease has ended already. */
  delegateRenewal(nowMs: number): boolean {
    if (nowMs >= this.abortAtMs) return false
    this.#delegatedMs = nowMs
    return true
  }

  get isPaused(): boolean {
    return this.#ports.isPaused?.() === true
  }

  /** [SG6] The claim may have been acknowledged late, for example after a pause. */
  get isLeaseFresh(): boolean {
    if (this.isPaused) return false
    return this.leaseEndsMs - this.#ports.environment.nowMs() >= this.renewIntervalMs
  }

  /** Its journal may then be a preview that was never stored. */
  get isDetached(): boolean {
    return this.#journal.revision === Number.POSITIVE_INFINITY
  }

  /** [SG41] Revisions compare only within a journal. After a lost race to start, the stored one has another ID. */
  isAheadOf({ id, revision }: StoredJournal): boolean {
    return id === this.#journal.id && revision < this.#journal.revision
  }

  holds(fence: Fence): boolean {
    return holdsLease(this.#journal, fence) && !this.#ports.hasStopped()
  }

  /** Accepts a copy from any source, unless it is older. */
  observe(journal: StoredJournal | undefined): void {
    if (journal?.id !== this.#journal.id || journal.revision <= this.#journal.revision) return
    this.#accept(journal)
    this.wake()
  }

  #accept(stored: StoredJournal): void {
    const events = this.#deferred?.events
    this.#journal = withArgsFrom((events && preview(stored, ...events)) ?? stored, this.#journal)
  }

  get hasDeferredWrite(): boolean {
    return this.#deferred !== undefined
  }

  /** [SG35] Leaves the events to the next `commitWith` or `flush`. `previewed`: the journal after them. */
  defer(events: readonly RunEvent[], previewed: StoredJournal): void {
    assert(this.#deferred === undefined, 'a deferred write commits before the next one is deferred')
    this.#deferred = { events }
    this.#journal = previewed
  }

  /** [SG37] Commits the deferred write alone. */
  async flush(): Promise<void> {
    const deferred = this.#deferred
    if (deferred === undefined) return
    deferred.flushed ??= deferred.start ? this.#commitStart(deferred.start) : this.#send(deferred.events)
    await deferred.flushed
    if (this.#deferred === deferred) this.#deferred = undefined
  }

  async #commitStart(start: DeferredStart): Promise<void> {
    const end = await start.commit()
    if ('value' in end && end.value.id === this.#journal.id) this.#onJournal(end.value)
    // This worker may hold the claim of a call, which would lose an attempt. An empty batch reads the journal.
    else if ('error' in end && end.error instanceof IndefiniteError) await this.#send([])
    else this.#detach()
  }

  wake(): void {
    for (const resume of this.#waiters) resume()
  }

  /** Resolves at `wake`, which a newer journal also causes, or at `untilMs`. */
  async wait(untilMs = Number.POSITIVE_INFINITY): Promise<void> {
    const { environment } = this.#ports
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#waiters.add(resolve)
    const cancel = Number.isFinite(untilMs)
      ? environment.schedule(Math.max(1, untilMs - environment.nowMs()), resolve)
      : undefined
    await promise
    this.#waiters.delete(resolve)
    cancel?.()
  }

  setProgress(fence: Fence, given: unknown): void {
    const { value = null, bytes } = capture(given as Json | undefined, 'the progress', 16)
    if (bytes > runLimits.maxProgressBytes)
      throw usageError(`the progress must have at most ${runLimits.maxProgressBytes} bytes`)
    if (!this.holds(fence)) return
    if (this.#progress?.attempt !== fence.attempt) this.wake()
    this.#progress = { attempt: fence.attempt, value }
  }

  /** Like `wait`, but renews the lease meanwhile. It may resolve early. */
  waitRenewing(fence: Fence, untilMs: number): Promise<void> {
    if (this.#isRenewing || !this.holds(fence)) return this.wait(untilMs)
    // [SG37] A renewal first commits the deferred write.
    const flushAtMs = this.#deferred?.start?.flushAtMs ?? Number.POSITIVE_INFINITY
    const progress =
      this.#progress?.attempt === fence.attempt ? { progress: this.#progress.value } : undefined
    const intervalMs = Math.min(
      this.renewIntervalMs,
      progress ? progressIntervalMs : Number.POSITIVE_INFINITY,
    )
    const renewMs = Math.min(this.#leaseFromMs + intervalMs, flushAtMs)
    // A lease never gets shorter, because the worker could miss the response and rely on the longer one.
    const leaseMs = this.#ports.handoverLeaseMs?.() ?? 0
    const isTooShort = leaseMs > this.#leaseMs
    if (!isTooShort && this.#ports.environment.nowMs() < renewMs) return this.wait(Math.min(untilMs, renewMs))
    this.#isRenewing = true
    this.#progress = undefined
    this.commit([{ type: 'renew', ...fence, ...progress, ...(isTooShort && { leaseMs }) }]).then(
      () => {
        this.#isRenewing = false
        this.wake()
      },
      error => {
        this.#detach()
        this.#ports.onError(error)
      },
    )
    return this.wait(untilMs)
  }

  async promote(): Promise<void> {
    await this.#ports.promote()
    this.isInChunk = false
  }

  commit(events: readonly RunEvent[]): Promise<void> {
    return this.#deferred === undefined ? this.#send(events) : this.flush().then(() => this.#send(events))
  }

  /** Retries while the cluster is unavailable or full. That is safe because an event that was applied fences its own repetition. */
  async #send(events: readonly RunEvent[]): Promise<void> {
    const { environment, apply, hasStopped } = this.#ports
    let rejections = 0
    while (!hasStopped()) {
      const sentMs = environment.nowMs()
      try {
        if (this.isInChunk) await this.promote()
        return this.#onResponse(await apply(this.#batchOf(events)), events, sentMs)
      } catch (error) {
        if (isStorageFull(error)) await this.#awaitSpace(rejections++)
        else if (!(error instanceof Unavailable || error instanceof IndefiniteError)) throw error
      }
      await environment.sleep(commitRetryMs)
    }
    this.#detach()
  }

  /** A renewal in flight can move the arguments, so the last batch includes them even if this copy shows no move. */
  #batchOf(events: readonly RunEvent[]): EventBatch {
    const journal = this.#journal
    const { id, args, workflow } = journal
    const after = workflow?.mayMoveArgs && !lacksArgs(journal) && preview(journal, ...events.slice(0, 1))
    return after && isTerminal(after) ? { id, events, args } : { id, events }
  }

  /** The worker keeps the outcome of its step until it can commit it. */
  async #awaitSpace(rejections: number): Promise<void> {
    const { environment, storage, hasStopped } = this.#ports
    if (!storage.isFull) await environment.sleep(Math.min(commitRetryMs * 2 ** rejections, maxFullRetryMs))
    while (!hasStopped() && storage.pauses('sagas')) await environment.sleep(commitRetryMs)
  }

  /**
   * [SG3] Commits the changes of `body` together with the deferred write, and the events that it returns. Throws `Fenced`
   * if those events do not apply. After an error, the write is still deferred.
   */
  async commitWith(
    name: string,
    span: CallSpan | undefined,
    body: (tx: Transaction) => Promise<readonly RunEvent[]>,
  ): Promise<void> {
    const { environment, apply, transaction } = this.#ports
    const start = this.#deferred?.start
    const attempt = async (tx: Transaction): Promise<readonly [Applied, readonly RunEvent[], number]> => {
      const events = await (this.#deferred === undefined ? body(tx) : this.#flushIfSlow(body(tx)))
      const sentMs = environment.nowMs()
      const batch = { ...this.#batchOf(events), deferred: this.#deferred?.events }
      const applied = await (start === undefined ? apply(batch, tx) : start.applyWith(batch, tx))
      if (!applied.isAccepted) throw new Fenced('the run changed during this step')
      return [applied, events, sentMs]
    }
    const response = await transaction(name, span, attempt).catch((error: unknown) => {
      start?.onEnded({ error })
      throw error
    })
    start?.onEnded({ value: response[0].journal as StoredJournal })
    this.#deferred = undefined
    this.#onResponse(...response)
  }

  /** [SG37] Only the function is timed: a second commit would make a slow one slower. */
  #flushIfSlow<Result>(running: Promise<Result>): Promise<Result> {
    const { environment, onError } = this.#ports
    return running.finally(environment.schedule(maxDeferralMs, () => void this.flush().catch(onError)))
  }

  #onResponse({ journal, isAccepted }: Applied, events: readonly RunEvent[], sentMs: number): void {
    if (isAccepted && events.some(({ type }) => type === 'claim' || type === 'renew' || type === 'advance')) {
      this.#leaseFromMs = Math.max(this.#leaseFromMs, sentMs)
    }
    if (journal === undefined) this.#detach()
    else this.#onJournal(journal)
  }

  #onJournal(journal: StoredJournal): void {
    // The same revision can differ, because a worker may start from a preview.
    if (journal.revision >= this.#journal.revision) this.#accept(journal)
    this.#ports.onCommitted(journal)
  }

  /** The journal is gone or unreachable, so this worker has nothing more to do. */
  #detach(): void {
    this.#journal = { ...this.#journal, lease: null, isDue: false, revision: Number.POSITIVE_INFINITY }
    this.wake()
  }
}

/** [TB4–TB6] A batch of contended transactions: claims their rows, runs them in sequence, and commits them together. */
import type { OperationResult } from '@synod/actors'
import { DefiniteError, IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import {
  type Committer,
  hasRanges,
  isConflict,
  isRejection,
  type OnKey,
} from '@synod/cluster/client/optimistic-retry.ts'
import { assert } from '@synod/runtime/protocol'
import { copyOf } from '../model/actors/copy.ts'
import { keyspace } from '../model/actors/keys.ts'
import { type Caller, callerOf, shareTransactionId } from '../model/environment.ts'
import type { Store } from '../store/store.ts'
import { type RowOperation, WriteBatch } from './write-batch.ts'

export type Outcome =
  /** The last attempt has committed. A write has no result if a later transaction of its batch has replaced it. */
  | { readonly results: readonly (OperationResult | undefined)[] }
  /** Nothing was applied. The transaction must run again alone, after claiming these rows. */
  | { readonly contended: readonly OnKey[]; readonly needsHold?: true }

/** A transaction that waits for a batch. */
export interface BatchMember {
  readonly caller: Caller
  /** The rows to claim. */
  readonly keys: string[]
  /** Those of its last attempt. */
  operations: readonly RowOperation[]
  /** [TB15] A range of that attempt has changed, so the body must run again. */
  hasStaleRange: boolean
  /** Runs the body after the transactions in `batch`. Resolves to undefined if this attempt cannot share a commit. */
  rerun(batch: WriteBatch): Promise<readonly RowOperation[] | undefined>
  /** [TB13] Starts the queries for the clocks that `rerun` would otherwise wait for. */
  readonly refreshClocks?: (() => readonly Promise<void>[]) | undefined
  resolve(outcome: Outcome): void
  reject(error: unknown): void
}

export interface ContendedBatchPorts {
  readonly store: Store
  nextVersion(): number
  onContended(key: string): void
  /** Set if the members may be unrelated. Called if their claim fails, or their bodies wait too long. */
  readonly onStalled: (() => void) | undefined
}

/** How long the bodies of a batch may wait in total. Bodies that only compute never let this timer fire. */
export const maxBodyWaitMs = 20
/** Longer than a stalled process keeps its claims (TX31). */
const claimTimeoutMs = 1_500
/** [TB8] How long a transaction waits for the claims of unrelated ones. */
export const maxSharedWaitMs = 150
/** Writers without a claim can abort a batch, but must claim within 50 ms (AP12). */
const maxRetryMs = 500

export class ContendedBatch {
  readonly #ports: ContendedBatchPorts
  readonly #committer: Committer
  readonly #keys: Set<string>
  readonly #deferred: BatchMember[] = []
  #members: readonly BatchMember[]

  constructor(members: readonly BatchMember[], ports: ContendedBatchPorts) {
    const { store } = ports
    this.#ports = ports
    this.#members = members
    this.#keys = new Set(members.flatMap(({ keys }) => keys))
    const caller = callerOf(members)
    const timeoutMs = ports.onStalled === undefined ? claimTimeoutMs : maxSharedWaitMs
    const dueAt = Math.min(caller.dueAt, store.environment.nowMs() + timeoutMs)
    this.#committer = store.committer({ ...caller, dueAt }, true)
  }

  /** Never rejects. Resolves to the members that need another batch, and settles the others. */
  async run(): Promise<readonly BatchMember[]> {
    try {
      await this.#untilCommitted()
    } catch (error) {
      for (const member of this.#members) fail(member, error)
    }
    this.#release()
    assert(new Set(this.#deferred).size === this.#deferred.length, 'a transaction is deferred at most once')
    return this.#deferred
  }

  async #untilCommitted(): Promise<void> {
    const { environment } = this.#ports.store
    let retryUntilMs = Number.POSITIVE_INFINITY
    while (environment.nowMs() < retryUntilMs) {
      const batch = await this.#claim()
      if (batch === undefined) return
      retryUntilMs = Math.min(retryUntilMs, environment.nowMs() + maxRetryMs)
      const queries = this.#members.flatMap(({ refreshClocks }) => refreshClocks?.() ?? [])
      if (queries.length > 0) await this.#awaitClocks(queries)
      await this.#fill(batch)
      if (this.#members.length === 0 || (await this.#commit(batch))) return
    }
    for (const member of this.#members) runAlone(member)
  }

  async #claim(): Promise<WriteBatch | undefined> {
    const rows = rowsAt(this.#keys)
    try {
      const found = await this.#committer.claim(rows)
      const claimed = found.map((row, at) => [(rows[at] as OnKey).key, row] as const)
      return new WriteBatch(claimed, this.#ports.nextVersion)
    } catch (error) {
      if (!(error instanceof DefiniteError)) throw error
      if (this.#ports.onStalled !== undefined) {
        this.#ports.onStalled()
        this.#deferred.unshift(...this.#members)
        return undefined
      }
      // The cause, such as an unavailable group, may concern only some members. Their own claims will report it.
      for (const member of this.#members) runAlone(member)
      return undefined
    }
  }

  /** [TB13] A body that still lacks a clock afterwards runs alone, and reports the error. */
  async #awaitClocks(queries: readonly Promise<void>[]): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    const cancel = this.#ports.store.environment.schedule(maxSharedWaitMs, resolve)
    await Promise.race([Promise.allSettled(queries), promise])
    cancel()
  }

  /** Leaves in `#members` those that are part of the batch. */
  async #fill(batch: WriteBatch): Promise<void> {
    const { environment } = this.#ports.store
    const included: BatchMember[] = []
    const timeout = Promise.withResolvers<'timeout'>()
    let cancel: (() => void) | undefined
    let isClosed = false
    for (const member of this.#members) {
      if (isClosed || member.caller.dueAt <= environment.nowMs()) {
        this.#deferred.push(member)
        continue
      }
      if (this.#deferIfChanged(member, batch)) continue
      if (member.hasStaleRange || !batch.isCurrent(member.operations)) {
        cancel ??= environment.schedule(maxBodyWaitMs, () => timeout.resolve('timeout'))
        const status = await this.#rerun(member, batch, timeout.promise)
        isClosed = status === 'timeout'
        // [TB8] Bodies that wait must do so in parallel.
        if (isClosed) this.#ports.onStalled?.()
        if (status !== 'current' || this.#deferIfChanged(member, batch)) continue
      }
      if (batch.add(member.operations)) included.push(member)
      else if (included.length === 0) runAlone(member)
      else {
        // [TB9] Otherwise each waiting body would run once per batch.
        isClosed = true
        this.#deferred.push(member)
      }
    }
    cancel?.()
    this.#members = included
  }

  /** [TB15] An index shows the writes of a batch only after its commit, so the member waits for the next batch. */
  #deferIfChanged(member: BatchMember, batch: WriteBatch): boolean {
    if (!batch.changesRangeOf(member.operations)) return false
    member.hasStaleRange = true
    this.#deferred.push(member)
    return true
  }

  async #rerun(
    member: BatchMember,
    batch: WriteBatch,
    timeout: Promise<'timeout'>,
  ): Promise<'current' | 'left' | 'timeout'> {
    for (const one of member.operations) if (!batch.isCurrent([one])) this.#ports.onContended(one.key)
    const attempt = member.rerun(batch)
    // The error is passed on below.
    const operations = await Promise.race([attempt, timeout]).catch(() => undefined)
    if (typeof operations === 'object' && batch.isCurrent(operations)) {
      member.operations = operations
      member.hasStaleRange = false
      return 'current'
    }
    // Two attempts of one body must not overlap.
    attempt.then(() => runAlone(member), member.reject)
    return operations === 'timeout' ? 'timeout' : 'left'
  }

  /** Returns false if members must try again after a conflict. */
  async #commit({ operations, sources }: WriteBatch): Promise<boolean> {
    const deferred = new Set(this.#deferred)
    for (const member of this.#members) {
      assert(!deferred.has(member), 'a transaction that waits for the next batch is not part of this commit')
      assert(!member.hasStaleRange, 'a transaction with a stale range runs again before its commit')
    }
    const caller = callerOf(this.#members)
    try {
      const results = await this.#ports.store.commitAlone(operations, caller, true)
      this.#committer.paces?.hadTurn(operations)
      // The commit has ended the claims on its rows.
      for (const { key } of operations) this.#keys.delete(key)
      const bySource = new Map(sources.map((source, at) => [source, results[at]]))
      for (const member of this.#members)
        member.resolve({ results: member.operations.map(one => bySource.get(one)) })
      return true
    } catch (error) {
      if (!isConflict(error)) throw error
      const failed = operations[error.operation] as RowOperation
      const { key } = failed
      if (hasRanges(failed)) return this.#onRangeConflict(failed)
      // [CL20] Waiting for a further or released claim while holding these could deadlock across groups.
      if (!this.#keys.has(key) || this.#ports.store.spansGroups(rowsAt(this.#keys))) this.#release()
      this.#keys.add(key)
      return false
    } finally {
      shareTransactionId(this.#members, caller)
    }
  }

  /** [TB15] No claim keeps inserts out of a range, so its readers need a hold. Returns whether no member is left. */
  #onRangeConflict({ key }: RowOperation): boolean {
    const readers = this.#members.filter(({ operations }) => operations.some(one => one.key === key))
    this.#members = this.#members.filter(member => !readers.includes(member))
    for (const { resolve, keys } of readers) resolve({ contended: rowsAt(keys), needsHold: true })
    // [CL20] The groups that had prepared have ended their claims, and the others have not.
    if (this.#ports.store.spansGroups(rowsAt(this.#keys))) this.#release()
    return this.#members.length === 0
  }

  #release(): void {
    if (this.#keys.size > 0) this.#committer.giveUp(rowsAt(this.#keys))
  }
}

function fail(member: BatchMember, error: unknown): void {
  const isReadOnly = member.operations.every(({ op }) => op === 'check')
  if (isRejection(error)) runAlone(member)
  else if (error instanceof IndefiniteError && isReadOnly) {
    member.reject(
      new Unavailable('the reads of the transaction could not be validated in time; no changes were applied'),
    )
  } else member.reject(copyOf(error))
}

function runAlone({ resolve, keys }: BatchMember): void {
  resolve({ contended: rowsAt(keys) })
}

function rowsAt(keys: Iterable<string>): OnKey[] {
  return Array.from(keys, key => ({ keyspace, key }))
}

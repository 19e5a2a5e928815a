/** The attempts of one transaction: the first reads locally, and later ones run in a batch or alone (SPEC.md). */
import { defaultSessionLimits, type Operation, type OperationResult } from '@synod/actors'
import { type Bodies, type CallResult, resultOf } from '@synod/cluster/client/bodies.ts'
import { ConflictHistory } from '@synod/cluster/client/conflict-history.ts'
import { DefiniteError, Refused } from '@synod/cluster/client/errors.ts'
import {
  type Attempt,
  type Found,
  hasRanges,
  type OnKey,
  type PrefetchedRows,
  untilCommitted,
} from '@synod/cluster/client/optimistic-retry.ts'
import { Pace, type TimeSlicer } from '../budget/time-slices.ts'
import type { ActorCalls } from '../calls/actor-calls.ts'
import { commitOperations, counterClaims } from '../calls/commit-operations.ts'
import type { DropRecorder } from '../calls/dropped-runs.ts'
import { type LargeStateQueues, StateReservation } from '../calls/large-states.ts'
import { TransactionBacklogs } from '../calls/timer-backlog.ts'
import { loadNewerVersions } from '../calls/version-record.ts'
import { foldTombstoneChecks } from '../erasure/model/tombstones.ts'
import type { Group, Points } from '../groups/groups.ts'
import type { Actor } from '../model/actors/definition.ts'
import type { Draft } from '../model/actors/draft.ts'
import { actorIn } from '../model/actors/keys.ts'
import type { StoredActor } from '../model/actors/row.ts'
import type { Caller } from '../model/environment.ts'
import type { Store } from '../store/store.ts'
import type { ConstraintRecord } from './constraint-record.ts'
import { type BatchMember, maxBodyWaitMs, type Outcome } from './contended-batch.ts'
import { type AfterCommit, type DraftPorts, Drafts } from './drafts.ts'
import { HeldRows } from './held-rows.ts'
import { ConstraintsChanged } from './known-constraints.ts'
import type { Sequencer } from './sequencer.ts'
import { Taking } from './take.ts'
import type { RowOperation, WriteBatch } from './write-batch.ts'

export interface TransactionPorts extends Pick<DraftPorts, 'groups' | 'lists' | 'registry' | 'runs'> {
  readonly store: Store
  readonly sequencer: Sequencer
  readonly constraints: ConstraintRecord
  readonly slicer: TimeSlicer
  readonly actorCalls: ActorCalls
  readonly drops?: DropRecorder
  readonly bodies: Bodies
  readonly largeStates: LargeStateQueues
  /** [SG37] Whether it may overtake this process's other transactions on its rows. */
  readonly skipsQueue?: boolean
  /** [OB14] Whether it throws at once if an actor is still firing missed runs. */
  readonly yieldsToBacklog?: boolean
  catchUp(caller: Caller): Promise<Points>
}

type Body<Result> = (tx: Drafts) => Promise<Result>

interface Run<Result> extends Attempt<CallResult<Result>> {
  readonly changed: readonly Draft[]
  readonly afterCommit: readonly AfterCommit[]
  /** The operations, if they can be part of a batch. */
  readonly shareable: readonly RowOperation[] | undefined
  /** The time for which the body waited for anything but its reads. */
  readonly waitedMs: number
  /** The time for which it computed. */
  readonly busyMs: number
  /** [TQ7] Repeats the queries, and returns the operations with later positions for the unchanged ones. */
  refreshed(): Promise<readonly Operation[]>
}

const nothing: PrefetchedRows = new Map()
/** [TQ7] After such a wait, a second read costs little by comparison, and the deadline may leave no time for a retry. */
const longWaitMs = 1_000

/** Runs `body` until it commits without a conflict, or until the caller's deadline. */
export async function transact<Result>(
  parts: TransactionPorts,
  body: Body<Result>,
  caller: Caller,
): Promise<Result> {
  const backlogs = new TransactionBacklogs(parts.actorCalls, caller)
  for (let earlier: number | undefined; ; ) {
    const execution = new Execution(parts, body, caller, backlogs)
    try {
      return await execution.run()
    } catch (error) {
      if (error instanceof ConstraintsChanged || (error instanceof Refused && error.reason === 'invalid'))
        earlier = await parts.constraints.recover(error, execution.changedActors, caller, earlier)
      else if (parts.yieldsToBacklog) throw error
      else await backlogs.catchUp(error)
    }
  }
}

class Execution<Result> {
  readonly #parts: TransactionPorts
  readonly #body: Body<Result>
  readonly #backlogs: TransactionBacklogs
  readonly #caller: Caller
  readonly #taking: Taking
  readonly #reservation: StateReservation
  readonly #conflicts = new ConflictHistory()
  readonly #points = new Map<Group, number>()
  /** Rows from the leader. An attempt in a batch reuses them, so that the others need not wait for a read. */
  readonly #fetched = new Map<string, Found>()
  /** The rows that were claimed for the next attempt. */
  #claimed: ReadonlySet<string> | undefined
  #last: Run<Result> | undefined
  #afterAttempt: readonly (() => void)[] = []
  /** The drafts of the last attempt whose rows the commit has stored. */
  #stored: readonly Draft[] = []
  #held = new HeldRows()
  /** Whether the last attempt has read a row that may be stale or uncommitted. */
  #hasGuessed = false

  constructor(parts: TransactionPorts, body: Body<Result>, caller: Caller, backlogs: TransactionBacklogs) {
    const { groups, store, catchUp } = parts
    this.#parts = parts
    this.#body = body
    this.#backlogs = backlogs
    this.#caller = caller
    this.#reservation = new StateReservation(parts.largeStates, caller)
    this.#taking = new Taking({
      groups,
      environment: store.environment,
      caller,
      catchUp: () => catchUp(caller),
      onTaken: (row, found) => this.#held.add(row, found),
      loadNewerVersions: (actor, versions) => loadNewerVersions(store, actor, versions, caller),
    })
  }

  /** The definitions with which the last attempt has written. */
  get changedActors(): readonly Actor[] {
    return [...new Set(this.#last?.changed.map(({ actor }) => actor))]
  }

  async run(): Promise<Result> {
    try {
      const first = await this.#speculate()
      const mayQueue = this.#parts.skipsQueue !== true && (first?.waitedMs ?? 0) <= maxBodyWaitMs
      if (mayQueue && first?.shareable !== undefined && first.changed.length > 0) {
        await this.#commitShared(first.shareable)
      } else await this.#commitAlone([], first)
      const { result, afterCommit } = this.#last as Run<Result>
      const value = resultOf(result)
      for (const work of afterCommit) work(this.#storedRow)
      return value
    } finally {
      this.#endAttempt([])
      this.#reservation.release()
      this.#taking.end(this.#points)
    }
  }

  readonly #storedRow = (row: string): StoredActor | undefined =>
    this.#stored
      .find(({ rowKey }) => rowKey === row)
      ?.storedAs(this.#points.get(this.#parts.groups.of(row)) ?? 0)

  #endAttempt(next: readonly (() => void)[]): void {
    for (const work of this.#afterAttempt) work()
    this.#afterAttempt = next
  }

  async #commitShared(operations: readonly RowOperation[]): Promise<void> {
    const { sequencer, groups } = this.#parts
    const rerun: BatchMember['rerun'] = async batch => {
      this.#caller.spans?.[0]?.retry('conflict')
      this.#addConflict(batch)
      return (await this.#speculate(batch))?.shareable
    }
    const refreshClocks = (): Promise<void>[] =>
      [...new Set(operations.map(({ key }) => groups.of(key)))].flatMap(
        group => group.timeFor(undefined, this.#caller) ?? [],
      )
    let outcome: Outcome
    try {
      outcome = await sequencer.commit(operations, this.#caller, rerun, groups.remoteClient && refreshClocks)
    } catch (error) {
      throw this.#isLate ? this.#conflicts.addTo(error) : error
    }
    if ('results' in outcome) return this.#onCommitted(outcome.results)
    if (outcome.needsHold) this.#addConflict()
    await this.#commitAlone(outcome.contended, undefined, outcome.needsHold)
  }

  /** [TQ9] A batch rejects an attempt for a row that it has changed, or else for a range. */
  #addConflict(batch?: WriteBatch): void {
    const operations = this.#last?.shareable ?? []
    const failed = operations.find(one => batch?.isCurrent([one]) === false) ?? operations.find(hasRanges)
    if (failed !== undefined) this.#conflicts.add(failed)
  }

  async #commitAlone(contended: readonly OnKey[], first?: Run<Result>, needsHold = false): Promise<void> {
    const { store, groups } = this.#parts
    const caller = this.#caller
    let pending = first
    const attempt = async (ahead: PrefetchedRows): Promise<Run<Result>> => {
      const run = pending
      pending = undefined
      if (run === undefined) return this.#attempt(ahead)
      return run.waitedMs > longWaitMs ? { ...run, operations: await run.refreshed() } : run
    }
    const commit = async (
      operations: readonly Operation[],
      hasClaims: boolean,
    ): Promise<readonly OperationResult[]> => {
      // A client's token may be read-only, so its checks must not be sent with writes.
      const canShare = operations === first?.shareable && operations.every(({ key }) => groups.of(key).isHere)
      const results = await this.#inTurn(hasClaims, () =>
        canShare
          ? store.commitAnywhere(operations, caller)
          : store.commitAlone(operations, caller, hasClaims),
      )
      this.#onCommitted(results)
      return results
    }
    // [VD2] All of them: a transaction that has claimed a counter without its actor would yield to itself.
    const contendedWith = (): readonly OnKey[] =>
      (this.#last as Run<Result>).operations.flatMap(counterClaims)
    const committer = store.committer(caller)
    const claim = (rows: readonly OnKey[]): Promise<readonly Found[]> => {
      this.#claimed = new Set(rows.map(({ key }) => key))
      return committer.claim(rows)
    }
    // A quick attempt seldom loses its labels, and a further read would make it hold its locks much longer.
    const refresh = async (isNeeded: boolean): Promise<readonly Operation[]> => {
      const { operations, waitedMs, busyMs, refreshed } = this.#last as Run<Result>
      return isNeeded || waitedMs + busyMs > maxBodyWaitMs ? refreshed() : operations
    }
    const ports = { ...committer, commit, claim, contendedWith, refresh, conflicts: this.#conflicts }
    const failed = needsHold ? this.#last?.operations : undefined
    try {
      await untilCommitted(attempt, ports, contended, failed)
    } catch (error) {
      if (!(error instanceof Refused && this.#hasGuessed && first !== undefined)) throw error
      // [TB2] A stale row may have made the transaction too large.
      await this.#commitAlone([])
    }
  }

  /** Transactions that wait for this one's claims may occupy the whole queue. */
  #inTurn<T>(hasClaims: boolean, work: () => Promise<T>): Promise<T> {
    return hasClaims ? work() : this.#parts.store.callQueue.run(this.#caller, work)
  }

  /** [TB2] Resolves to undefined if the attempt fails in a way that no commit can validate. */
  async #speculate(batch?: WriteBatch): Promise<Run<Result> | undefined> {
    try {
      return await this.#attempt(nothing, (row, mayBeLocal) => {
        if (this.#isLate) throw this.#parts.bodies.late()
        this.#held.requireCapacity()
        const found = batch?.get(row) ?? (mayBeLocal ? this.#local(row) : undefined) ?? this.#fetched.get(row)
        this.#held.add(row, found)
        this.#hasGuessed ||= found !== undefined
        return found
      })
    } catch (error) {
      if (!this.#hasGuessed || this.#isLate || !(error instanceof DefiniteError)) throw error
      return undefined
    }
  }

  get #isLate(): boolean {
    return this.#parts.store.environment.nowMs() >= this.#caller.dueAt
  }

  /** [TB3] Undefined if the row must be read from the leader. */
  #local(row: string): Found | undefined {
    const { store, actorCalls } = this.#parts
    return store.isResponsive(row) ? actorCalls.cache.local(row) : undefined
  }

  async #attempt(ahead: PrefetchedRows, guess?: DraftPorts['guess']): Promise<Run<Result>> {
    const { store, bodies, groups, lists, runs, registry } = this.#parts
    const [caller, taking] = [this.#caller, this.#taking]
    const claimed = this.#claimed
    this.#claimed = undefined
    taking.end()
    if (this.#last !== undefined && caller.usage) caller.usage.retries += 1
    this.#hasGuessed = false
    this.#held = new HeldRows()
    const startedMs = store.tickMs()
    let readMs = 0
    const read: DraftPorts['read'] = async (rows, mayBeStale = false) => {
      if (this.#isLate) throw bodies.late()
      this.#held.requireCapacity()
      const sentMs = store.tickMs()
      const { key } = rows[0] as OnKey
      const isFast = guess !== undefined && mayBeStale && store.isResponsive(key)
      this.#hasGuessed ||= isFast
      const readRows = isFast ? store.guessRows : store.readRows
      const found = await this.#inTurn(ahead.size > 0, () => readRows(rows, caller))
      readMs += store.tickMs() - sentMs
      this.#held.add(key, found[0])
      this.#fetched.set(key, found[0] as Found)
      return found
    }
    const timeFor: DraftPorts['timeFor'] = (group, row) => {
      const sentMs = store.tickMs()
      return group.timeFor(row, caller)?.then(() => {
        readMs += store.tickMs() - sentMs
      })
    }
    const reserve: DraftPorts['reserve'] = (row, found) => {
      const bytes = this.#held.add(row, found)
      // Other transactions wait for a retry, because of its claims or its batch.
      if (this.#last !== undefined) return undefined
      const reserved = this.#reservation.add(bytes)
      if (reserved === undefined) return undefined
      this.#fetched.delete(row)
      const sinceMs = store.tickMs()
      return reserved.then(() => {
        readMs += store.tickMs() - sinceMs
      })
    }
    const backlogs = this.#backlogs
    backlogs.beginAttempt()
    // [CY3] Writers would get in during each pause, so a long body would lose every conflict. One that has finished
    // before probably finishes again.
    const graceMs = this.#last && Math.min(2 * this.#last.busyMs + maxBodyWaitMs, caller.dueAt - startedMs)
    const pace = new Pace(this.#parts.slicer, graceMs === undefined ? undefined : { graceMs })
    const drafts = new Drafts({
      pace,
      timeFor,
      reserve,
      backlogs,
      obligationsOf: this.#parts.constraints.known.obligationsOf,
      read,
      guess,
      ahead,
      groups,
      lists,
      taking,
      runs,
      registry,
      caller,
    })
    this.#endAttempt(drafts.afterAttempt)
    let used: readonly Draft[] = []
    const run = async (): Promise<Result> => {
      const value = await this.#body(drafts)
      used = await drafts.end()
      return value
    }
    const result = await bodies.run(run, caller.dueAt).finally(() => drafts.close())
    backlogs.endAttempt()
    if (drafts.failure !== undefined) throw drafts.failure
    const changed = used.filter(draft => draft.isChanged)
    // A body that has thrown writes nothing.
    const rewrites = 'value' in result ? drafts.rewrites : []
    const writes = changed.length + rewrites.length > 0
    if (writes) for (const draft of used) draft.checkCounterReads()
    store.requireCapacity(changed)
    for (const draft of changed) {
      const declared = this.#parts.constraints.beforeWrite(draft, caller)
      if (declared !== undefined) await declared
    }
    const operationsOf = (draft: Draft): readonly Operation[] =>
      commitOperations(draft, claimed?.has(draft.rowKey) === true)
    const collect = (): readonly Operation[] =>
      drafts.withQueryChecks(
        writes
          ? foldTombstoneChecks(used.flatMap(operationsOf).concat(rewrites))
          : drafts.checks(used.length),
      )
    const all = collect()
    // [OB12] The requests then stay in their outboxes, and the scheduler moves them.
    const keepsOutboxes =
      all.length > defaultSessionLimits.operations && changed.some(({ row }) => row?.outbox)
    if (keepsOutboxes) for (const draft of changed) draft.keepsOutbox = true
    const operations = keepsOutboxes ? collect() : all
    // Of several actors, the first stands for all.
    if (caller.open !== undefined)
      caller.open.path = actorIn(used[0]?.rowKey ?? operations[0]?.key ?? '')?.key ?? ''
    const isShareable = drafts.isShareable && operations.length > 0 && operations.every(isRowOperation)
    const pacedMs = pace.pausedMs > 0 ? pace.pausedMs + pace.busyMs : 0
    const waitedMs = store.tickMs() - startedMs - readMs - pacedMs
    this.#last = {
      result,
      operations,
      changed,
      defersHold: drafts.checksEmptyTake,
      afterCommit: drafts.afterCommit,
      shareable: isShareable ? operations : undefined,
      waitedMs,
      busyMs: pace.busyMs,
      refreshed: () => drafts.refreshed(operations),
    }
    return this.#last
  }

  #onCommitted(results: readonly (OperationResult | undefined)[]): void {
    const { groups, actorCalls } = this.#parts
    const { operations, changed } = this.#last as Run<Result>
    const points = this.#points
    // The version of the commit belongs to the last write of a row. Caching an earlier one under it would lose updates.
    const replaced = new Set<string>()
    for (const [at, result] of results.entries()) {
      const { key } = operations[at] as OnKey
      if (result === undefined) replaced.add(key)
      else if ('version' in result) {
        const group = groups.of(key)
        points.set(group, Math.max(points.get(group) ?? 0, result.version))
      }
    }
    for (const draft of changed) this.#parts.drops?.record(draft)
    this.#stored = replaced.size === 0 ? changed : changed.filter(({ rowKey }) => !replaced.has(rowKey))
    for (const draft of this.#stored)
      actorCalls.cache.changed(draft, points.get(groups.of(draft.rowKey)) ?? 0)
  }
}

function isRowOperation(operation: Operation): operation is RowOperation {
  // A later write in a batch would replace the guard (TX40).
  if ('unlessExists' in operation) return false
  return operation.op === 'check' || operation.op === 'put' || operation.op === 'delete'
}

/** Reads and commits rows through a session, in batches. A commit takes effect once, however often it is sent. */

import type { Operation, OperationResult, ScanAnswer, SessionRequest } from '@synod/actors'
import { ClaimPolicy } from '@synod/cluster/client/claim-policy.ts'
import { Refused, storageFull, Unavailable } from '@synod/cluster/client/errors.ts'
import {
  type Committer,
  type Found,
  hasRanges,
  type OnKey,
  type PrefetchedRows,
} from '@synod/cluster/client/optimistic-retry.ts'
import type { AgeBound } from '@synod/cluster/client/read-options.ts'
import { type CallResponse, readError, results } from '@synod/cluster/client/responses.ts'
import { Session } from '@synod/cluster/client/session.ts'
import { checkLogEntries, checkOperationCount, checkValueSizes } from '@synod/cluster/client/size-limits.ts'
import type { RetryReason } from '@synod/cluster/client/tracing.ts'
import { rejectionOf, storageGrowth } from '@synod/cluster/node/capacity/growth.ts'
import { growthOfChanges, type RowChange } from '../budget/commit-growth.ts'
import type { Actor } from '../model/actors/definition.ts'
import { keyspace } from '../model/actors/keys.ts'
import type { StoredActor } from '../model/actors/row.ts'
import { foundIn, rowsOf, storedActorOf } from '../model/actors/stored-actor.ts'
import type {
  Caller,
  CapacityCheck,
  Defer,
  Environment,
  EventLoop,
  SessionNode,
} from '../model/environment.ts'
import { CallQueue } from './call-queue.ts'
import { checkCollectionLimits } from './collection-limits.ts'
import { CommitBatcher, type GroupOf, Stalled } from './commit-batcher.ts'
import { batchedReads, type Read } from './read-batcher.ts'
import { holdReads } from './read-holds.ts'
import { SessionClient } from './session-client.ts'

/** A claim expires after this time anyway (TX31). */
const releaseTimeoutMs = 1_000
const maxPageRows = 1_000
/** More concurrency would not raise the throughput. */
const maxRunningCalls = 1_000
/** [TB3] A group counts as available for this long after its last response. */
const responsiveMs = 200
/** [TB11] Longer than a failover. */
const maxSharedMs = 2_000

type ReadMode = Pick<Extract<SessionRequest, { type: 'read' }>, 'claim' | 'fast'>
/** Whether the local replica of a row's group reaches no leader. False without such a replica: the first read then shows it. */
type LeaderCheck = (row: string) => boolean
type Page = Extract<ScanAnswer, { status: 'ok' }>

export class Store {
  readonly environment: Environment
  readonly defer: Defer
  readonly hasOneGroup: boolean
  /** [AP19] Limits the concurrent calls and transactions. */
  readonly callQueue: CallQueue
  /** Separate, because a claim waits for calls that need a place in the call queue. */
  readonly #claimQueue: CallQueue
  readonly #client: SessionClient
  readonly #session: Session
  /** For commits with claims, because a claim ends with the next commit of its session. */
  readonly #claimSession: Session
  readonly #capacityError: CapacityCheck
  readonly #commitBatcher: CommitBatcher
  /** A batched, linearizable read of one actor's rows. */
  readonly readRows: Read
  /** The same from the leader, without a quorum round. The rows may be stale, so a commit must validate them. */
  readonly guessRows: Read
  readonly paces = new ClaimPolicy(() => this.environment.nowMs())
  readonly #groupOf: GroupOf
  readonly #lacksLeader: LeaderCheck
  /** By group: when a quorum last served this process. */
  readonly #respondedMs = new Map<unknown, number>()
  #tickMs: number | undefined
  #claims = 0

  constructor(
    sessionNodes: readonly SessionNode[],
    environment: Environment & EventLoop,
    capacityError: CapacityCheck = () => undefined,
    groupOf?: GroupOf,
    lacksLeader: LeaderCheck = () => false,
  ) {
    this.#lacksLeader = lacksLeader
    this.hasOneGroup = groupOf === undefined
    this.defer = environment.defer ?? process.nextTick
    this.#groupOf = groupOf ?? (() => undefined)
    this.#commitBatcher = new CommitBatcher(
      (operations, caller, isShared) =>
        isShared && !this.hasOneGroup
          ? this.#untilStalled(caller, stallsAt => this.commitAlone(operations, caller, false, stallsAt))
          : this.commitAlone(operations, caller, false),
      groupOf,
      this.defer,
    )
    const batched = (mode?: () => ReadMode): Read =>
      batchedReads(
        (rows, caller, isShared) =>
          isShared && !this.hasOneGroup
            ? this.#untilStalled(caller, dueAt => this.read(rows, { ...caller, dueAt }, mode))
            : this.read(rows, caller, mode),
        this.#groupOf,
        this.defer,
      )
    this.readRows = batched()
    this.guessRows = batched(() => ({ fast: true }))
    this.#capacityError = capacityError
    this.#client = new SessionClient(sessionNodes, environment)
    this.environment = environment
    this.callQueue = new CallQueue(environment.nowMs, maxRunningCalls)
    this.#claimQueue = new CallQueue(environment.nowMs, maxRunningCalls)
    const name = `a.${environment.unique()}`
    this.#session = new Session(name)
    this.#claimSession = new Session(`${name}.t`)
  }

  /** [AP16] Throws `Refused` if the nodes are too full for these changes. */
  requireCapacity(changes: readonly RowChange[]): void {
    if (changes.length === 0 || this.#capacityError(storageGrowth.rows) === undefined) return
    const reason = rejectionOf(growthOfChanges(changes), this.#capacityError)
    if (reason !== undefined) throw storageFull(reason)
  }

  /** A clock that advances only between ticks, so that it measures waiting and not the CPU time of other calls. */
  tickMs(): number {
    if (this.#tickMs !== undefined) return this.#tickMs
    process.nextTick(() => {
      this.#tickMs = undefined
    })
    this.#tickMs = this.environment.nowMs()
    return this.#tickMs
  }

  /** [TB3] False if the group of this row is known to be unavailable, so that a commit would probably have an unknown outcome. */
  isResponsive(row: string): boolean {
    const respondedMs = this.#respondedMs.get(this.#groupOf(row))
    return (
      (respondedMs !== undefined && this.tickMs() - respondedMs < responsiveMs) || !this.#lacksLeader(row)
    )
  }

  #onResponse([first]: readonly OnKey[]): void {
    if (first !== undefined) this.#respondedMs.set(this.#groupOf(first.key), this.environment.nowMs())
  }

  /** [TB11] Gives a shared request an earlier deadline, and throws `Stalled` if it times out without effect. */
  async #untilStalled<T>({ dueAt }: Caller, request: (stallsAt: number) => Promise<T>): Promise<T> {
    const sentMs = this.environment.nowMs()
    const timeoutMs = Math.min(maxSharedMs, (dueAt - sentMs) / 2)
    try {
      return await request(sentMs + timeoutMs)
    } catch (error) {
      throw error instanceof Unavailable ? new Stalled(error.message) : error
    }
  }

  /** For the attempts of one transaction. `hasFastClaims`: [TB12] claimed rows may be stale. */
  committer(caller: Caller, hasFastClaims = false): Committer {
    const { environment } = this
    const startedAt = environment.nowMs()
    const number = ++this.#claims
    const claim = () => ({
      holder: `${this.#claimSession.name}/${number}`,
      triedMs: environment.nowMs() - startedAt,
    })
    const mode = (keys: readonly OnKey[]): ReadMode => {
      const fast = hasFastClaims && keys.every(({ key }) => this.isResponsive(key))
      return { claim: claim(), ...(fast && { fast }) }
    }
    return {
      commit: (operations, hasClaims) =>
        hasClaims ? this.commitAlone(operations, caller, true) : this.commitAnywhere(operations, caller),
      paces: this.paces,
      spansGroups: keys => this.spansGroups(keys),
      claim: keys => this.#claimQueue.run(caller, () => this.read(keys, caller, () => mode(keys))),
      hold: (operations, attemptMs) =>
        holdReads(
          {
            claim,
            groupOf: this.#groupOf,
            send: (checks, dueAt) =>
              this.commitAlone(checks, dueAt === undefined ? caller : { dueAt }, false),
            nowMs: () => environment.nowMs(),
          },
          operations,
          attemptMs,
        ),
      giveUp: keys => {
        // If this request is lost, the claims expire.
        this.read(keys, { dueAt: environment.nowMs() + releaseTimeoutMs }, () => ({
          claim: { ...claim(), over: true },
        })).catch(() => undefined)
      },
      onConflict: caller.spans && (() => recordRetry(caller, 'conflict')),
      leftMs: () => caller.dueAt - environment.nowMs(),
      // V8 copies an object quickly only if the copy adds no field.
      contendedWith: undefined,
      onCommitted: undefined,
    }
  }

  /** Reads the rows atomically, in a request of their own. */
  async read(keys: readonly OnKey[], caller: Caller, mode?: () => ReadMode): Promise<readonly Found[]> {
    const request = (deadlineMs: number): SessionRequest => ({ type: 'read', keys, ...mode?.(), deadlineMs })
    const response = await this.#client.send(request, caller)
    if (response.type !== 'read' || response.status !== 'ok') throw readError(response)
    if (mode === undefined) this.#onResponse(keys)
    return response.values
  }

  /** Reads an actor and its counters atomically, unless they were prefetched. */
  async readActor(
    actor: Actor,
    key: string,
    caller: Caller,
    prefetched: PrefetchedRows,
  ): Promise<StoredActor> {
    const rows = rowsOf(actor, key)
    return storedActorOf(actor, foundIn(prefetched, rows) ?? (await this.readRows(rows, caller)))
  }

  /** [AP78] Reads an actor with `guessRows`, so it may be stale. */
  async guessActor(actor: Actor, key: string, caller: Caller): Promise<StoredActor> {
    return storedActorOf(actor, await this.guessRows(rowsOf(actor, key), caller))
  }

  /** An actor with its counters, and their age. */
  async readWithin(
    actor: Actor,
    key: string,
    bound: AgeBound | undefined,
    caller: Caller,
  ): Promise<StoredActor & { readonly ageMs: number }> {
    const keys = rowsOf(actor, key)
    if (bound === undefined) return { ...storedActorOf(actor, await this.readRows(keys, caller)), ageMs: 0 }
    const { values, ageMs } = await this.readRowsWithin(keys, bound, caller)
    return { ...storedActorOf(actor, values), ageMs }
  }

  /** Without a bound, the read is linearizable. */
  async readRowsWithin(
    keys: readonly OnKey[],
    bound: AgeBound | undefined,
    caller: Caller,
  ): Promise<{ readonly values: readonly Found[]; readonly ageMs: number }> {
    const request = (deadlineMs: number): SessionRequest => ({ type: 'read', keys, ...bound, deadlineMs })
    const response = await this.#client.send(request, caller)
    if (response.type !== 'read' || response.status !== 'ok') throw readError(response)
    return { values: response.values, ageMs: response.ageMs ?? 0 }
  }

  /** A page of the rows with this prefix, after another row. */
  async scan(prefix: string, after: string | undefined, caller: Caller, limit = maxPageRows): Promise<Page> {
    const range = { keyspace, prefix, limit, ...(after !== undefined && { after }) }
    const response = await this.#client.send(deadlineMs => ({ type: 'scan', ...range, deadlineMs }), caller)
    if (response.type === 'scanned' && response.status === 'ok') return response
    throw readError(response)
  }

  /** Throws `Refused`, `Unavailable`, `IndefiniteError`. It may share a transaction with others. */
  commit(operations: readonly Operation[], caller: Caller): Promise<readonly OperationResult[]> {
    return this.#commitBatcher.commit(operations, caller)
  }

  /** Like `commit`, but the rows may lie in several groups. [TB21] It then shares a transaction only if it has queries. */
  commitAnywhere(operations: readonly Operation[], caller: Caller): Promise<readonly OperationResult[]> {
    return this.spansGroups(operations) && !operations.some(hasRanges)
      ? this.commitAlone(operations, caller, false)
      : this.commit(operations, caller)
  }

  spansGroups(rows: readonly OnKey[]): boolean {
    if (this.hasOneGroup || rows.length < 2) return false
    const first = this.#groupOf((rows[0] as OnKey).key)
    return rows.some(({ key }) => this.#groupOf(key) !== first)
  }

  /** In a transaction of its own. `hasClaims`: others wait for it. */
  async commitAlone(
    operations: readonly Operation[],
    caller: Caller,
    hasClaims: boolean,
    stallsAt?: number,
  ): Promise<readonly OperationResult[]> {
    checkCollectionLimits(operations)
    checkOperationCount(operations)
    const valueBytes = checkValueSizes(operations)
    if (!this.#client.isRemote) checkLogEntries(operations, valueBytes, this.#groupOf)
    const session = hasClaims ? this.#claimSession : this.#session
    const id = session.next()
    const { firstIncomplete } = session
    session.begin(id)
    if (caller.open !== undefined) {
      caller.open.transaction = id
      caller.open.sharedBy = caller.calls
    }
    try {
      const committed = commitResults(
        await this.#client.send(
          deadlineMs => ({ type: 'transact', operations, id, firstIncomplete, deadlineMs }),
          caller,
          stallsAt,
        ),
      )
      this.#onResponse(operations)
      return committed
    } finally {
      session.end(id)
    }
  }
}

function recordRetry({ spans = [] }: Caller, reason: RetryReason): void {
  for (const span of spans) span.retry(reason)
}

/** A client's member rejects these before its session does. As on a member, they are `Refused`. */
function commitResults(response: CallResponse): readonly OperationResult[] {
  if (response.type === 'failed' && response.status === 'insufficientStorage')
    throw storageFull(response.detail, response.trace)
  if (response.type === 'failed' && response.status === 'invalid')
    throw new Refused('invalid', 0, response.detail, response.trace)
  return results(response)
}

/** A batch of calls to one actor, and how its methods run on a row. */

import type { Operation, OperationResult } from '@synod/actors'
import type { AsyncContext } from '@synod/cluster/client/async-context.ts'
import { inSpan } from '@synod/cluster/client/tracing.ts'
import { collectionsOf } from '../collections/model/fields.ts'
import type { Actor } from '../model/actors/definition.ts'
import { Draft, type Method } from '../model/actors/draft.ts'
import { recordMethodOf } from '../model/actors/records.ts'
import type { Registry } from '../model/actors/registry.ts'
import type { StoredActor } from '../model/actors/row.ts'
import { countersOf } from '../model/actors/stored-actor.ts'
import { type Caller, dueSecond, shareTransactionId } from '../model/environment.ts'
import type { Obligations } from '../model/indexes/entry-changes.ts'
import { type TimerUniqueness, type UniqueEntry, uniqueEntriesAddedBy } from '../model/indexes/uniqueness.ts'
import { isOutboxBusy } from '../timers/model/agenda.ts'
import type { DropRecorder } from './dropped-runs.ts'
import type { StateReservation } from './large-states.ts'
import { type CacheEntry, forgetIfRemote, type RowCache } from './row-cache.ts'
import { backlogError } from './timer-backlog.ts'

export interface Call {
  readonly method: Method | undefined
  readonly caller: Caller
  /** [CX1] The method runs in this context. What the calls of a batch share runs in none. */
  readonly context: AsyncContext
  readonly resolve: (value: unknown) => void
  readonly reject: (error: unknown) => void
}

/** The calls to one actor. */
export interface ActorQueue {
  readonly entry: CacheEntry
  readonly key: string
  readonly waiting: Call[]
  /** [WT18] The calls that wait for missed timer runs, or for the next commit. They precede `waiting`. */
  readonly deferred: Call[]
  /** For the current batch: whether missed runs hold its methods, or no longer do because their commit was rejected. */
  backlog: 'holds' | 'rejected' | undefined
  /** A rejected batch runs again in parts, and a waiting call must not overtake any of them. */
  isSplitting: boolean
}

/** Calls that share a commit. */
export interface Batch {
  readonly queue: ActorQueue
  readonly entry: CacheEntry
  readonly actor: Actor
  readonly key: string
  /** Later calls join while the batch waits for a claim (AP119). */
  readonly calls: Call[]
  /** Only a large state needs one. */
  reservation: StateReservation | undefined
  /** Whether an attempt has looked up unique values. A retry then needs a read point. */
  hasLookedUp: boolean
  /** Represents all calls in requests. */
  readonly caller: Caller
}

export interface Execution {
  readonly draft: Draft
  /** They settle the calls after the commit. */
  readonly settlers: readonly (() => void)[]
  readonly added: readonly UniqueEntry[]
}

/** [UQ1] Looks up the values that calls add to unique indexes. The commit must include the checks. */
export type UniqueLookup = (
  entries: readonly UniqueEntry[],
  caller: Caller,
  mode: { readonly mayBeStale: boolean; readonly isHeld: boolean },
) => Promise<{ readonly checks: readonly Operation[]; readonly duplicates: readonly UniqueEntry[] }>

export interface UniquePorts {
  readonly lookUp: UniqueLookup
  /** [UQ3] Returns a promise if the constraints of the draft's type must be recorded before its commit. */
  beforeWrite(draft: Draft, caller: Caller): Promise<void> | undefined
  /** [UQ9] The recorded constraints that a write must obey, although its definition lacks them. */
  obligationsOf(actor: Actor): Obligations | undefined
  /** [UQ10] Throws unless the write should run again. The next call for the same write gets the result as `earlier`. */
  recover(error: unknown, actors: readonly Actor[], caller: Caller, earlier?: number): Promise<number>
}

export const maxBatchCalls = 100

export class BatchExecutor {
  readonly #cache: RowCache
  readonly #registry: Registry
  readonly #drops: DropRecorder

  constructor(cache: RowCache, registry: Registry, drops: DropRecorder) {
    this.#cache = cache
    this.#registry = registry
    this.#drops = drops
  }

  /** Fires the due timers, and then runs the methods, unless a backlog of timers holds them. */
  execute(
    batch: Batch,
    stored: StoredActor,
    timers: TimerUniqueness | undefined,
    obligations: Obligations | undefined,
  ): Execution {
    const { entry, actor, key, calls, queue } = batch
    const timerSpan =
      actor.definition.timers && calls.find(({ method }) => method === undefined)?.caller.spans?.[0]
    const draft = new Draft(actor, key, stored, entry.group, this.#registry, obligations).fireTimers(
      timers,
      timerSpan,
    )
    // The last part of a backlog holds the methods too, and can be rejected like any other.
    if (queue.deferred.length > 0) queue.backlog ??= 'holds'
    if (!draft.timers.isBehind || queue.backlog === 'rejected')
      return this.#runMethods(batch, draft, queue.deferred.length > 0)
    const cancelled = draft.timers.runIfCancelling(() => this.#runMethods(batch, draft, false))
    // The timers commit even if the backlog holds the methods.
    queue.backlog = cancelled ? undefined : 'holds'
    if (cancelled === undefined) return this.#runMethods(batch, draft, true)
    // [WT23] The calls that wait are earlier, so they must not run after this batch.
    const earlier = queue.deferred.length
    const rejectEarlier = (): void => {
      for (const call of queue.deferred.splice(0, earlier)) call.reject(backlogError(actor))
    }
    return { ...cancelled, settlers: [rejectEarlier, ...cancelled.settlers] }
  }

  /** The unique values are collected after each call, because a call must fail even if a later one removes its duplicate. */
  #runMethods({ queue: { deferred }, calls }: Batch, draft: Draft, mustWait: boolean): Execution {
    const added: UniqueEntry[] = []
    const settlers = calls.map((call, at) => {
      try {
        mustWait ||= at > 0 && isOutboxBusy(draft.row)
        if (mustWait && call.method !== undefined) return () => deferred.push(call)
        const result = runMethod(draft, call)
        return () => call.resolve(result)
      } catch (error) {
        return () => call.reject(error)
      } finally {
        added.push(...uniqueEntriesAddedBy(draft))
      }
    })
    return { draft, settlers, added }
  }

  onCommitted(
    { entry, calls, caller }: Batch,
    draft: Draft,
    settlers: Execution['settlers'],
    version: number,
  ): void {
    this.#cache.store(entry, draft, version)
    // A caller may make its next call before the batch has ended.
    if (entry.waiting?.length === 0) forgetIfRemote(entry)
    entry.hasMissedRuns = draft.timers.isBehind
    this.#drops.record(draft)
    shareTransactionId(calls, caller)
    for (const settle of settlers) settle()
  }
}

/** A due timer, a schema and a hidden counter would each change the result. A draft also puts counters before collections. */
export function isRecordRead(actor: Actor, method: Method | undefined): boolean {
  const { on, timers, schema, enumerableCounters } = actor.definition
  if (method === undefined || recordMethodOf(on[method.name]) !== 'get') return false
  if (countersOf(actor).length > 0 && (enumerableCounters === false || collectionsOf(actor).length > 0))
    return false
  return timers === undefined && schema?.args?.[method.name] === undefined
}

/** The write of the actor's row is the last operation of its commit. */
export function versionIn(results: readonly OperationResult[]): number {
  const written = results.at(-1)
  return written !== undefined && 'version' in written ? written.version : 0
}

/** Takes the next calls that can share a commit with `caller`. */
export function takeCalls(waiting: Call[], caller: Caller, limit: number, takesTimers: boolean): Call[] {
  const second = dueSecond(caller)
  let count = 0
  for (const call of waiting) {
    if (count >= limit || dueSecond(call.caller) !== second || (!takesTimers && call.method === undefined))
      break
    count += 1
  }
  return waiting.splice(0, count)
}

function runMethod(draft: Draft, { method, caller, context }: Call): unknown {
  if (method === undefined) return draft.timers.stuck
  const span = caller.spans?.[0]
  return context.runInAsyncScope(inSpan, undefined, span, () => draft.run(method, span))
}

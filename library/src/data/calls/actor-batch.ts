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
import type { Store } from '../store/store.ts'
import { OutboxFull } from '../timers/model/agenda.ts'
import type { DropRecorder } from './dropped-runs.ts'
import type { StateReservation } from './large-states.ts'
import { OutboxWait } from './outbox-wait.ts'
import { type CacheEntry, forgetIfRemote, type RowCache } from './row-cache.ts'
import type { BacklogGate } from './timer-backlog.ts'

export interface Call {
  readonly method: Method | undefined
  readonly caller: Caller
  readonly startMs: number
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
  /** [WT25] A call that waits for the outbox, and the later calls of its batch. */
  readonly deferred: Call[]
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
  /** Only an actor with timers can have a backlog, and only a large state needs a reservation. */
  readonly gate: BacklogGate | undefined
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
  readonly #store: Store
  readonly #cache: RowCache
  readonly #registry: Registry
  readonly #drops: DropRecorder

  constructor(store: Store, cache: RowCache, registry: Registry, drops: DropRecorder) {
    this.#store = store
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
    const added: UniqueEntry[] = []
    const {
      entry: { group, row },
      actor,
      key,
      calls,
      gate,
    } = batch
    if (gate === undefined) {
      const draft = new Draft(actor, key, stored, group, this.#registry, obligations).fireTimers()
      return { draft, settlers: this.#runMethods(batch, draft, added), added }
    }
    const timerSpan = calls.find(({ method }) => method === undefined)?.caller.spans?.[0]
    const { draft, results } = gate.attempt(
      row,
      stored.row,
      shared =>
        new Draft(actor, key, stored, group, this.#registry, obligations).fireTimers(
          shared,
          timers,
          timerSpan,
        ),
      draft => this.#runMethods(batch, draft, added),
    )
    // The timers commit even if a backlog holds the methods.
    return { draft, settlers: results, added: results.length > 0 ? added : uniqueEntriesAddedBy(draft) }
  }

  /**
   * Returns the functions that settle or defer the calls after the commit. `added` receives the unique values after each
   * call, because a call must fail even if a later one removes its duplicate.
   */
  #runMethods(
    { queue: { deferred }, entry, calls }: Batch,
    draft: Draft,
    added: UniqueEntry[],
  ): (() => void)[] {
    let isBlocked = deferred.length > 0
    return calls.map(call => {
      if (isBlocked && call.method !== undefined) return () => deferred.push(call)
      try {
        const result = runMethod(draft, call)
        return () => call.resolve(result)
      } catch (error) {
        if (error instanceof OutboxFull) {
          entry.outboxWait ??= new OutboxWait(this.#store.environment)
          isBlocked = entry.outboxWait.shouldWait(draft.row?.outbox ?? [], call.startMs, call.caller.dueAt)
        }
        return isBlocked ? () => deferred.push(call) : () => call.reject(error)
      } finally {
        added.push(...uniqueEntriesAddedBy(draft))
      }
    })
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
    entry.hasMissedRuns = draft.timers.hasMissedRuns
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

/** [WT18] Resolves the calls with this method, in a batch that a backlog holds and in the queue behind it. */
export function release(method: Method | undefined, calls: readonly Call[], waiting: Call[]): void {
  for (const call of calls) if (call.method === method) call.resolve(undefined)
  for (const call of waiting.splice(0)) {
    if (call.method === method) call.resolve(undefined)
    else waiting.push(call)
  }
}

function runMethod(draft: Draft, { method, caller, context }: Call): unknown {
  if (method === undefined) return draft.timers.stuck
  const span = caller.spans?.[0]
  return context.runInAsyncScope(inSpan, undefined, span, () => draft.run(method, span))
}

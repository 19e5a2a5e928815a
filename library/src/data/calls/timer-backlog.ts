/** [WT18] Holds a transaction back while one of its actors fires more missed runs than fit in one commit. */
import { type CallResult, resultOf } from '@synod/cluster/client/bodies.ts'
import { IndefiniteError, Refused, Unavailable } from '@synod/cluster/client/errors.ts'
import type { CallSpan } from '@synod/cluster/client/tracing.ts'
import type { Actor } from '../model/actors/definition.ts'
import { awaitBacklog, type Draft, type Method } from '../model/actors/draft.ts'
import type { Caller } from '../model/environment.ts'

interface ActorCalls {
  call(actor: Actor, key: string, method: Method, caller: Caller): Promise<unknown>
}

export class Backlogged extends Unavailable {}

export function backlogError({ type }: Actor): Unavailable {
  return new Backlogged(
    `an actor of type ${type} is still firing missed timer runs; the call applied no changes. ` +
      'Retry later, or call a method that cancels their schedule',
  )
}

/** For one transaction. An attempt that must wait for a backlog is abandoned, so that it holds no claims meanwhile. */
export class TransactionBacklogs {
  readonly #actorCalls: ActorCalls
  readonly #caller: Caller
  /** The drafts that the current attempt cannot commit, and whether a method may still cancel their backlog. */
  #held: Map<Draft, boolean> | undefined
  /** The rows whose missed runs cannot commit. */
  #rejected: Set<string> | undefined

  constructor(actorCalls: ActorCalls, caller: Caller) {
    this.#actorCalls = actorCalls
    this.#caller = caller
  }

  beginAttempt(): void {
    this.#held = undefined
  }

  /** Methods must run on the draft through `run`. */
  open(draft: Draft): Draft {
    if (draft.timers.isBehind && !this.#rejected?.has(draft.rowKey))
      this.#held = (this.#held ?? new Map()).set(draft, true)
    return draft
  }

  run(draft: Draft, method: Method, span: CallSpan | undefined): unknown {
    // Stack traces have ten frames. A further function here would cut off the line of the transaction's body (AP17).
    return this.#held?.has(draft) ? this.#runHeld(draft, method, span) : draft.run(method, span)
  }

  /** [WT23] Only a method that cancels the backlog succeeds. */
  #runHeld(draft: Draft, method: Method, span: CallSpan | undefined): unknown {
    const run = (): CallResult<unknown> => {
      try {
        return { value: draft.run(method, span) }
      } catch (error) {
        return { error }
      }
    }
    const result = this.#held?.get(draft) ? draft.timers.runIfCancelling(run) : undefined
    if (result === undefined) return this.requireCurrent(draft)
    this.#held?.delete(draft)
    return resultOf(result)
  }

  /** Throws if the draft is held. Call it before its state is used without a method. */
  requireCurrent(draft: Draft): Draft {
    if (!this.#held?.has(draft)) return draft
    // The body may catch the error, so a later cancellation must not make this attempt valid.
    this.#held.set(draft, false)
    throw backlogError(draft.actor)
  }

  /** Throws the error of a held draft again, because the body may have caught it. */
  endAttempt(): void {
    for (const { actor } of this.#held?.keys() ?? []) throw backlogError(actor)
  }

  /** Resolves when the transaction can start again. Throws `error` unless a backlog has caused it. */
  async catchUp(error: unknown): Promise<void> {
    const held = [...(this.#held?.keys() ?? [])]
    this.#held = undefined
    if (held.length === 0 || !(error instanceof Unavailable)) throw error
    const waits = held.map(({ actor, key, rowKey }) =>
      this.#actorCalls.call(actor, key, awaitBacklog, this.#caller).catch((cause: unknown) => {
        // Only the timers may have committed, so the transaction has had no effect, whatever their error says.
        if (!(cause instanceof Refused)) throw cause instanceof IndefiniteError ? error : cause
        this.#rejected = (this.#rejected ?? new Set()).add(rowKey)
      }),
    )
    await Promise.all(waits)
  }
}

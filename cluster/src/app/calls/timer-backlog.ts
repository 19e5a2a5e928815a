/** [WT18] Holds calls back while their actor fires more missed runs than fit in one commit. */
import { Refused, Unavailable } from '../../client/errors.ts'
import { awaitBacklog, type Draft } from '../model/actors/draft.ts'
import type { Caller, Environment } from '../model/environment.ts'
import type { ActorCalls } from './actor-calls.ts'

const pauseMs = { first: 10, max: 200 } as const
/** A call that has queued for most of its deadline must not mistake a short pause for a stall. */
const minStallMs = 500

function backlogError({ actor }: Draft): Unavailable {
  return new Unavailable(
    `an actor of type ${actor.type} is still firing missed timer runs; the call applied no changes. Retry later`,
  )
}

/** For the calls that share a commit. */
export class BacklogGate {
  #behind: Draft | undefined
  #isStalled = false
  readonly #hasMethods: boolean

  constructor(hasMethods: boolean) {
    this.#hasMethods = hasMethods
  }

  /** Whether the methods must not run on this draft. Call it in every attempt. */
  holds(draft: Draft): boolean {
    this.#behind = draft.isBehind && this.#hasMethods && !this.#isStalled ? draft : undefined
    return this.#behind !== undefined
  }

  /** Repeats `commit` until the methods have run. Calls `onHeld` after each commit without them. */
  async run(
    environment: Environment,
    caller: Caller,
    commit: () => Promise<void>,
    onHeld: () => void,
  ): Promise<void> {
    let progressAt = environment.nowMs()
    let minLagMs: number | undefined
    const stallMs = Math.max((caller.dueAt - progressAt) / 2, minStallMs)
    for (let waitMs: number = pauseMs.first; ; ) {
      const startedAt = environment.nowMs()
      try {
        await commit()
      } catch (error) {
        if (!(error instanceof Refused) || this.#behind === undefined || this.#isStalled) throw error
        // The state is too large or the storage is full, which only a method can repair.
        this.#isStalled = true
        continue
      }
      const draft = this.#behind
      if (draft === undefined) return
      onHeld()
      const nowMs = environment.nowMs()
      // A commit that is cut short would end in an indefinite error.
      if (nowMs + 2 * (nowMs - startedAt) + waitMs >= caller.dueAt) throw backlogError(draft)
      // A commit alone is no progress: runs may come due faster than they fire.
      minLagMs ??= draft.lagMs
      if (draft.lagMs < minLagMs) [minLagMs, progressAt] = [draft.lagMs, nowMs]
      this.#isStalled = nowMs - progressAt > stallMs
      const mustPause = !draft.isChanged || draft.isOutboxBusy
      if (mustPause) await environment.sleep(waitMs)
      waitMs = mustPause ? Math.min(2 * waitMs, pauseMs.max) : pauseMs.first
    }
  }
}

/** For one transaction. An attempt that meets a backlog is abandoned, so that it holds no claims while it waits. */
export class TransactionBacklogs {
  #behind: Draft[] = []
  readonly #stalled: string[] = []

  beginAttempt(): void {
    this.#behind = []
  }

  /** Throws if the attempt must not use the draft. */
  admit(draft: Draft): Draft {
    if (!draft.isBehind || this.#stalled.includes(draft.rowKey)) return draft
    this.#behind.push(draft)
    throw backlogError(draft)
  }

  /** Throws the error of `admit` again, because the body may have caught it. */
  endAttempt(): void {
    if (this.#behind[0] !== undefined) throw backlogError(this.#behind[0])
  }

  /** Resolves when the transaction can start again. Throws `error` unless a backlog has caused it. */
  async catchUp(error: unknown, actorCalls: Pick<ActorCalls, 'call'>, caller: Caller): Promise<void> {
    if (this.#behind.length === 0 || !(error instanceof Unavailable)) throw error
    const waits = this.#behind.splice(0).map(async ({ actor, key, rowKey }) => {
      if (await actorCalls.call(actor, key, awaitBacklog, caller)) this.#stalled.push(rowKey)
    })
    await Promise.all(waits)
  }
}

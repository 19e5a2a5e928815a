/** [WT18] Holds calls back while their actor fires more missed runs than fit in one commit. */
import { Refused, Unavailable } from '../../client/errors.ts'
import type { Draft, Method } from '../actors/draft.ts'
import type { Outside } from '../environment.ts'

/** A call that only waits for the backlog. It resolves to true if the backlog has stalled. */
export const awaitBacklog: Method = { name: '', args: undefined }

const pauseMs = { first: 10, max: 200 } as const

export function backlogError({ actor }: Draft): Unavailable {
  return new Unavailable(
    `an actor of type ${actor.type} is still firing missed timer runs; the call applied no changes. Retry later`,
  )
}

/** For the calls that share a commit. */
export class BacklogGate {
  #behind: Draft | undefined
  #isStalled = false

  /** Whether the methods must not run on this draft. Call it in every attempt. */
  holds(draft: Draft): boolean {
    this.#behind = draft.isBehind && !this.#isStalled ? draft : undefined
    return this.#behind !== undefined
  }

  /** Repeats `commit` until the methods have run. Calls `onHeld` after each commit without them. */
  async run(outside: Outside, dueAt: number, commit: () => Promise<void>, onHeld: () => void): Promise<void> {
    let progressAt = outside.nowMs()
    const stallMs = (dueAt - progressAt) / 2
    for (let waitMs: number = pauseMs.first; ; ) {
      const startedAt = outside.nowMs()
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
      const nowMs = outside.nowMs()
      // A commit that is cut short would end in an indefinite error.
      if (nowMs + 2 * (nowMs - startedAt) + waitMs >= dueAt) throw backlogError(draft)
      if (draft.isChanged) progressAt = nowMs
      this.#isStalled = nowMs - progressAt > stallMs
      const mustPause = !draft.isChanged || draft.isOutboxBusy
      if (mustPause) await outside.sleep(waitMs)
      waitMs = mustPause ? Math.min(2 * waitMs, pauseMs.max) : pauseMs.first
    }
  }
}

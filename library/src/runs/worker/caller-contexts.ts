/** [SG34] Gives the workers of a run the async context of the `run` call that has started it, and still waits for it. */
import { type AsyncContext, currentContext } from '@synod/cluster/client/async-context.ts'
import { detached, withoutSpan } from '@synod/cluster/client/tracing.ts'

export interface AwaitingCaller {
  /** Call it before a start commits, because a worker can receive the run before the caller has its response. */
  starts(journalId: string): void
  end(): void
}

export class CallerContexts {
  /** Each attempt to start has its own journal ID. So a caller whose key already exists matches no stored journal. */
  readonly #byJournalId = new Map<string, AsyncContext>()

  /** Captures the current context. */
  register(): AwaitingCaller {
    const context = currentContext()
    const ids: string[] = []
    let hasEnded = false
    return {
      starts: id => {
        // The body of a transaction can outlive its deadline.
        if (hasEnded) return
        ids.push(id)
        this.#byJournalId.set(id, context)
      },
      end: () => {
        hasEnded = true
        for (const id of ids) this.#byJournalId.delete(id)
      },
    }
  }

  /** The caller's span is not active in `run`, because each step has its own (OT5). */
  runWorker<Result>(journalId: string, run: () => Result): Result {
    const context = this.#byJournalId.get(journalId)
    return context === undefined ? detached(run) : context.runInAsyncScope(() => withoutSpan(run))
  }
}

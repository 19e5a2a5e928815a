/** The callers of `run`: each waits until its run has an outcome, whichever process works on it. */

import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import { ResultExpired } from '../../data/idempotency/model/records.ts'
import type { Environment } from '../../data/model/environment.ts'
import { messageOf, restoredError, SagaParked, Undone } from '../journal/errors.ts'
import { hasOutcome, isTerminal, nounOf, outstanding } from '../journal/journal.ts'
import type { StoredJournal } from '../journal/journal-format.ts'
import { resultOfRun } from '../journal/run-outcome.ts'
import { waitingFor } from '../journal/status.ts'
import type { JournalStore, RunName } from './journal-store.ts'

/** [SG39] A worker in this process, whose commits report the progress of the run. */
export interface LocalWorker {
  readonly ended: Promise<void>
  /** How long changes by other processes may go unnoticed. */
  readonly followAfterMs: number
}

/** How long a caller waits for the local replica to show its run, before it asks the leader. */
const unseenCheckMs = { first: 1_000, max: 30_000 } as const

export class Outcomes {
  readonly #store: JournalStore
  readonly #environment: Environment
  readonly #waiters = new Set<PromiseWithResolvers<StoredJournal>>()
  #isClosed = false

  constructor(store: JournalStore, environment: Environment) {
    this.#environment = environment
    this.#store = store
  }

  /** Resolves to the results of the steps, or to that of a workflow. `started`: the journal as the caller's own transaction saw it. */
  async of(name: RunName, started: StoredJournal, worker?: LocalWorker): Promise<unknown> {
    const journal = hasOutcome(started) ? started : await this.#wait(name, started, worker)
    const { failure } = journal
    const subject = `${nounOf(journal)} ${name.type} ${name.key}`
    if (failure !== null && journal.supersededBy !== undefined) {
      // Its successor does the work, as if the two requests had been merged (JB17).
      const next = { type: name.type, key: journal.supersededBy }
      const successor = await this.#store.read(next)
      if (successor !== undefined) return this.of(next, successor)
    }
    if (failure !== null) {
      const pending = outstanding(journal).map(step => step.name)
      const { stack } = journal
      const options =
        stack === undefined
          ? undefined
          : {
              cause: restoredError({
                name: stack.slice(0, stack.indexOf(':')),
                message: failure.message,
                stack,
              }),
            }
      throw new Undone(failure.message, failure.step, pending, options)
    }
    if (!isTerminal(journal)) {
      throw new SagaParked(`${subject} is parked until it is retried or cancelled (${waitingFor(journal)})`)
    }
    if (journal.argsDigest !== undefined) throw new ResultExpired(subject)
    return resultOfRun(journal)
  }

  get waiterCount(): number {
    return this.#waiters.size
  }

  get pending(): Promise<unknown>[] {
    return Array.from(this.#waiters, ({ promise }) => promise)
  }

  /** [SG10] The process leaves, so the callers that still wait cannot learn their outcomes. */
  close(): void {
    this.#isClosed = true
    this.interrupt(leaving)
  }

  /** Rejects the callers that are waiting now. */
  interrupt(cause: string): void {
    for (const { reject } of this.#waiters) reject(unknownOutcome(cause))
  }

  async #wait(
    name: RunName,
    started: StoredJournal,
    worker: LocalWorker | undefined,
  ): Promise<StoredJournal> {
    if (this.#isClosed) throw unknownOutcome(leaving)
    const waiter = Promise.withResolvers<StoredJournal>()
    // The run has started, so no error may claim that nothing happened.
    const giveUp = (error: unknown): void =>
      waiter.reject(
        unknownOutcome(error instanceof Unavailable ? 'the cluster is unavailable' : messageOf(error)),
      )
    let isSeen = false
    const onJournal = (journal: StoredJournal | undefined): void => {
      isSeen = true
      if (journal?.id !== started.id) confirm().catch(giveUp)
      else if (journal.revision >= started.revision && hasOutcome(journal)) waiter.resolve(journal)
    }
    // A replica without the journal is either behind, or has skipped its whole retention period.
    const confirm = async (): Promise<void> => {
      const journal = await this.#store.read(name, false)
      if (journal?.id === started.id) onJournal(journal)
      else
        waiter.reject(
          new IndefiniteError('the run was deleted, or its key expired before the outcome was read'),
        )
    }
    this.#waiters.add(waiter)
    const stops = [this.#store.subscribe(name, onJournal)]
    if (!this.#store.needsFollowing) {
      // If the run has already expired or was deleted, the replica will never report it.
      let cancel: (() => void) | undefined
      stops.push(() => cancel?.())
      const check = (delayMs: number): void => {
        if (isSeen || !this.#waiters.has(waiter)) return
        cancel = this.#environment.schedule(delayMs, () => {
          if (isSeen) return
          confirm().catch((error: unknown) =>
            error instanceof Unavailable ? check(Math.min(2 * delayMs, unseenCheckMs.max)) : giveUp(error),
          )
        })
      }
      check(unseenCheckMs.first)
    }
    try {
      if (worker !== undefined && this.#store.needsFollowing) {
        const timeout = Promise.withResolvers<void>()
        stops.push(this.#environment.schedule(worker.followAfterMs, timeout.resolve))
        const journal = await Promise.race([waiter.promise, worker.ended, timeout.promise])
        if (journal !== undefined) return journal
      }
      stops.push(this.#store.follow(name, giveUp))
      return await waiter.promise
    } finally {
      this.#waiters.delete(waiter)
      for (const stop of stops) stop()
    }
  }
}

const leaving = 'this process is leaving its cluster'

function unknownOutcome(cause: string): IndefiniteError {
  return new IndefiniteError(
    `${cause}; the run continues: call run again with the same key to get its outcome`,
  )
}

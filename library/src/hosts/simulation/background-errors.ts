/** [AP141] Finds the errors of application code that no caller receives: those that park a run or fail a timer or a message. */
import type { Group } from '../../data/groups/groups.ts'
import { subjectOf, type TimerFailure } from '../../data/model/actors/draft-timers.ts'
import { actorIn } from '../../data/model/actors/keys.ts'
import type { Saga } from '../../runs/journal/definition.ts'
import { messageOf, stackOf } from '../../runs/journal/errors.ts'
import type { StoredJournal } from '../../runs/journal/journal-format.ts'
import { statusOf } from '../../runs/journal/status.ts'
import { isInterruption } from '../../runs/worker/attempts.ts'

export interface BackgroundError {
  /** The type of the actor, saga or workflow. */
  readonly type: string
  readonly summary: string
  /** The stack of the error, or its message if it has none. */
  readonly details: string
}

/** Names identify these classes in every realm (AP117). */
const programmingErrors: readonly unknown[] = ['TypeError', 'ReferenceError', 'RangeError', 'SyntaxError']

/** Observes one seed. It draws no random numbers and sends no messages, so it does not change the run. */
export class BackgroundErrors {
  readonly #types: readonly string[]
  readonly #hasFaults: boolean
  readonly #report: (error: BackgroundError) => void
  /** The latest error of each run's steps. A journal stores neither its class nor the stack of a compensation. */
  readonly #thrown = new Map<string, { readonly name: string; readonly error: unknown }>()

  constructor(sagas: readonly Saga[], hasFaults: boolean, report: (error: BackgroundError) => void) {
    this.#types = sagas.map(({ type }) => type)
    this.#hasFaults = hasFaults
    this.#report = report
  }

  onTimerError(type: string, key: string, failure: TimerFailure): void {
    const { error } = failure
    const details = stackOf(error) ?? messageOf(error)
    this.#report({ type, summary: `${subjectOf(failure)} of ${type} ${key} failed`, details })
  }

  /** Observes a call or step, under the name that its trace has. */
  onCall(name: string, key: string, outcome: Promise<unknown>): void {
    const type = this.#types.find(one => name.startsWith(`${one}.`) || name === `${one} undo`)
    if (type === undefined) return
    const run = `${type} ${key}`
    outcome.then(
      () => {
        if (this.#thrown.get(run)?.name === name) this.#thrown.delete(run)
      },
      (error: unknown) => {
        if (!isInterruption(error)) this.#thrown.set(run, { name, error })
      },
    )
  }

  /** Follows commits instead of the log, because a program can end before a worker logs that its run has parked. */
  follow({ changeStream, journals }: Group): void {
    changeStream.follow({
      changed: ({ changes }) => {
        for (const { row, kept } of changes) {
          const journal = journals.isJournal(row, kept) ? journals.decode(row, kept) : undefined
          if (journal !== undefined) this.#inspect(row, journal)
        }
      },
      ended() {},
    })
  }

  #inspect(row: string, journal: StoredJournal): void {
    for (const { name, parked, isUnconfirmed, error: message = '' } of journal.steps) {
      if (parked === undefined) continue
      const { type = '', key = '' } = actorIn(row) ?? {}
      // A restart may need a confirmation, but a result that cannot be stored is a bug.
      const lacksResult = isUnconfirmed ?? journal.workflow?.hasUnstoredResult
      if (!lacksResult && statusOf(type, key, journal).needsConfirmation) return
      const { error } = this.#thrown.get(`${type} ${key}`) ?? {}
      const isBug =
        parked === 'replay' ||
        parked === 'error' ||
        (parked === 'maxAttempts' && programmingErrors.includes(Object(error).name))
      // Crashes and pauses can use up attempts, or leave a run without a worker.
      if (this.#hasFaults && !isBug) continue
      const stack = parked === 'replay' ? journal.stack : stackOf(error)
      const kind = journal.workflow === undefined ? 'saga' : 'workflow'
      this.#report({
        type,
        summary: `${kind} ${type} ${key} is parked at ${name}`,
        details: stack ?? message,
      })
    }
  }
}

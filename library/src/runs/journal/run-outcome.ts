/** The outcome of a run, as its callers and queries see it. */
import { copyValue } from '../../data/model/values/value.ts'
import type { SagaFailure } from './journal.ts'
import type { StoredJournal } from './journal-format.ts'
import { type RunPhase, runPhase } from './phase.ts'
import { resultsOf } from './results.ts'

/** The result of `db.runStatus`. */
export interface RunSnapshot<Result = unknown, Progress = unknown> {
  /** `completed`, `failed` and `cancelled` are final. */
  readonly phase: RunPhase
  /** What the running attempt of a job last passed to `progress`, or `{ done, total }` once a workflow has used `ctx.forEach`. */
  readonly progress?: Progress
  /** The result of a completed run. */
  readonly result?: Result
  /** True if a completed run has no `result`, because it has expired or could not be stored. */
  readonly isResultMissing?: true
  /** Why the run has failed. The message can quote any error, so it is not enumerable: a page gets it only if the query selects it. */
  readonly failure?: Omit<SagaFailure, 'message'> & { readonly message?: string }
}

/** Of a completed run. Throws `ResultUnavailable` if the result of a job could not be stored. */
export function resultOfRun(journal: StoredJournal): unknown {
  const [first] = journal.steps
  if (first?.isJob) return resultsOf(journal)[first.name]
  return journal.workflow === undefined ? resultsOf(journal) : copyValue(first?.result)
}

export function snapshotOf(journal: StoredJournal): RunSnapshot {
  const { failure, lease, argsDigest, steps } = journal
  const progress = (failure ? undefined : lease?.progress) ?? journal.workflow?.progress
  const current = copyValue({ phase: runPhase(journal), progress }) as RunSnapshot
  if (failure)
    return {
      ...current,
      failure: Object.defineProperty({ step: failure.step, cause: failure.cause }, 'message', {
        value: failure.message,
      }),
    }
  if (current.phase !== 'completed') return current
  const isMissing = argsDigest !== undefined || steps.some(({ resultError }) => resultError !== undefined)
  return isMissing ? { ...current, isResultMissing: true } : { ...current, result: resultOfRun(journal) }
}

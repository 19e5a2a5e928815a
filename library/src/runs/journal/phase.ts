/** [SG70] What a run is doing, in more detail than its state. Pure. */
import { isCompleted, type Operation } from '../workflows/model/state.ts'
import { isQueued, type Journal, outstanding, runState, type StepRecord } from './journal.ts'

/**
 * What a run is doing. Later releases may add phases.
 *
 * - `delayed`: its start date has not come, or the previous run with its deduplication ID has not ended.
 * - `queued`: it waits for a slot in a queue, or for a worker.
 * - `retrying`: the latest attempt of a step has failed, and the next one is pending or in progress.
 * - `waiting`: it waits for a signal, a date or a child.
 * - `failed` and `cancelled` divide the state `compensated` by the cause of the failure.
 */
export type RunPhase =
  | 'delayed'
  | 'queued'
  | 'running'
  | 'retrying'
  | 'waiting'
  | 'parked'
  | 'compensating'
  | 'completed'
  | 'failed'
  | 'cancelled'

export function runPhase(journal: Journal): RunPhase {
  const state = runState(journal)
  if (state === 'compensated') return journal.failure?.cause === 'cancelled' ? 'cancelled' : 'failed'
  if (state !== 'running' && state !== 'waiting') return state
  if (typeof journal.startAtMs === 'number' || journal.predecessor !== undefined) return 'delayed'
  if (latestError(journal) !== undefined) return 'retrying'
  if (journal.lease !== null) return 'running'
  const step = outstanding(journal)[0] as StepRecord
  const awaitsSlot = openOperations(journal).some(
    ({ queue, slot }) => queue !== undefined && slot === undefined,
  )
  if (journal.isDue || isQueued(journal, step) || awaitsSlot) return 'queued'
  // A run that is not due, and waits for nothing else, has the timer of its initial delay.
  return state === 'waiting' ? 'waiting' : 'delayed'
}

/** The error of a step that is being retried or is parked. */
export function latestError(journal: Journal): string | undefined {
  return [...outstanding(journal), ...openOperations(journal)].find(({ error }) => error !== undefined)?.error
}

function openOperations({ workflow }: Journal): Operation[] {
  return workflow?.open.filter(operation => !isCompleted(operation)) ?? []
}

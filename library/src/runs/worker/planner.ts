/** A planner supplies a worker with the code of a run: the step list of a saga, or a replayed workflow. */
import { type Saga, type Step, type Work, workOf } from '../journal/definition.ts'
import type { Fence, RunEvent, TaskOutcome } from '../journal/events.ts'
import type { Journal, StepRecord, Task } from '../journal/journal.ts'
import { inputFor } from '../journal/results.ts'
import type { Attempts } from './attempts.ts'
import type { JournalClient } from './journal-client.ts'
import type { RunName } from './journal-store.ts'

/** What a worker lends to a workflow while it holds the lease of its body. */
export interface LeaseScope {
  readonly client: JournalClient
  readonly attempts: Attempts
  readonly fence: Fence
  /** The outcome, and a claim of the next task if there is capacity for it. */
  eventsFor(outcome: TaskOutcome): RunEvent[]
  /** Returns whether the heap has room for calls of this size. `isUrgent`: the run cannot give up its lease. */
  reserve(bytes: number, isUrgent: boolean): boolean
}

export interface Planner {
  /** Must resolve before the other methods are used. */
  load?(): Promise<unknown>
  /** The code and options for the first step of a task. */
  work(task: Task): Work & Pick<Step, 'queue'>
  /** `unstored`: results that only the memory of this worker has. */
  input(journal: Journal, step: string, unstored: ReadonlyMap<string, unknown>): never
  idempotencyKey(step: StepRecord): string
  /** Runs the body of a workflow until it releases or loses the lease. */
  drive?(scope: LeaseScope): Promise<void>
  /** The worker has ended. */
  close?(): void
}

export function stepListPlanner(runType: Saga, key: string): Planner {
  return {
    // [QU8] A compensation uses the queue of its step.
    work: task => ({
      ...workOf(runType, task),
      queue: (runType.steps[task.steps[0] as string] as Step).queue,
    }),
    input: (journal, step, unstored) => inputFor(runType, journal, step, unstored),
    idempotencyKey: step => stepKey({ type: runType.type, key }, step),
  }
}

/** [SG45] It has a suffix only after a restart. */
export function stepKey(
  { type, key }: RunName,
  { name, generation }: Pick<StepRecord, 'name' | 'generation'>,
): string {
  return `${type}/${key}/${name}${generation ? `~${generation}` : ''}`
}

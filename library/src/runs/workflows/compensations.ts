/** The operations in a history that a failure must compensate, and their conversion into saga steps (WF12). */
import type { StepRecord } from '../journal/journal.ts'
import type { Request } from './context.ts'
import { type HistoryEntry, type Release, workflowLimits } from './model/state.ts'

interface Compensable {
  readonly index: number
  readonly entry: HistoryEntry
  /** Missing if the code does not match the history. */
  readonly request: Request | undefined
  /** The call of `ctx.undo` that has failed. Its attempts count against `undoOptions.maxAttempts`. */
  failedUndo?: HistoryEntry
}

export class Compensations {
  readonly #operations = new Map<string, Compensable>()

  get size(): number {
    return this.#operations.size
  }

  [Symbol.iterator](): Iterator<[id: string, Compensable]> {
    return this.#operations.entries()
  }

  get(id: string): Compensable | undefined {
    return this.#operations.get(id)
  }

  onEntry(entry: HistoryEntry, index: number, request: Request | undefined): void {
    const { name, kind, state, undo, undoes } = entry
    if (undo !== undefined && state !== 'rejected') this.#operations.set(name, { index, entry, request })
    const target = undoes === undefined ? undefined : this.#operations.get(undoes)
    if (target === undefined) return
    if (state !== 'done' && kind === 'call') target.failedUndo = entry
    // An abandoned attempt may take effect after its compensation (SG7).
    if (state === 'done' && !target.entry.abandoned) this.#operations.delete(target.entry.name)
  }

  /** The latest operations before this index. Their results stay in the history. */
  nextBatch(beforeIndex = Number.POSITIVE_INFINITY): Release {
    const left = [...this.#operations.values()].filter(({ index }) => index < beforeIndex)
    const next = left.slice(-workflowLimits.undoBatch)
    return {
      type: 'unwind',
      steps: next.map(stepFor),
      from: next[0]?.index ?? 0,
      isLast: next.length === left.length,
    }
  }
}

function stepFor({ entry, failedUndo }: Compensable): StepRecord {
  const { name, kind, state, undo, byKey, maxUndoAttempts, abandoned, generation, queue } = entry
  const step = { name, kind, state, undo, byKey, maxUndoAttempts, abandoned, generation, queue }
  const inDoubt = state === 'inDoubt' && {
    maxAttempts: entry.maxAttempts,
    failures: entry.failures,
    losses: entry.losses,
    error: byKey ? undefined : entry.thrown?.message,
  }
  const attempted = failedUndo && {
    undoLosses: failedUndo.losses,
    undoFailures: (failedUndo.failures ?? 0) + Number(failedUndo.state === 'rejected'),
    error: failedUndo.thrown?.message,
  }
  return { ...step, ...inDoubt, ...attempted }
}

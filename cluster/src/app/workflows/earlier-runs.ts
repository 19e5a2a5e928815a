/** [WF14] The history from before a restart: which outcomes the next execution reuses, and in which order. */
import { digestOf } from '../model/sagas/digest.ts'
import type { HistoryEntry, Operation } from '../model/workflows/state.ts'

interface Known {
  /** The latest entry with its ID, and its index. */
  readonly entry: HistoryEntry
  readonly index: number
  /** The index of the first entry with this outcome. */
  readonly rank: number
}

/** One earlier execution of the function, and how the new one has differed from it so far. */
interface Execution {
  /** The position of its last request, and of the last one that still has its effect. */
  any: number
  lasting: number
  /** By ID: the digest of the result, or null for a failure. */
  readonly outcomes: Map<string, string | null>
  /** [WF15] The first operation with another outcome. */
  diverged?: string
  /** [WF17] The names of the operations with another result. */
  readonly changed: Set<string>
}

interface Conflict {
  readonly message: string
  /** What `skip` confirms. */
  readonly code: string
}

/** Keeps a message within its limit. */
const maxNamedCauses = 6

export class EarlierRuns {
  /** By ID: why a request can be neither reused nor repeated safely. */
  readonly conflicts = new Map<string, Conflict>()
  readonly #known = new Map<string, Known>()
  readonly #executions = new Map<number | undefined, Execution>()
  readonly #failedStep: string | undefined

  constructor(failedStep: string | undefined) {
    this.#failedStep = failedStep
  }

  get size(): number {
    return this.#known.size
  }

  add(entry: HistoryEntry, index: number): void {
    const before = this.#known.get(entry.name)
    const keepsRank = before !== undefined && (hasSucceeded(before.entry) || entry.isReused)
    this.#known.set(entry.name, { entry, index, rank: keepsRank ? before.rank : index })
    const execution: Execution = this.#executions.get(entry.execution) ?? {
      any: 0,
      lasting: 0,
      outcomes: new Map(),
      changed: new Set(),
    }
    execution.any = Math.max(execution.any, entry.requestedAt ?? 0)
    if (isLasting(entry)) execution.lasting = Math.max(execution.lasting, entry.requestedAt ?? 0)
    execution.outcomes.set(entry.name, outcomeOf(entry))
    this.#executions.set(entry.execution, execution)
  }

  get(name: string): HistoryEntry | undefined {
    return this.#known.get(name)?.entry
  }

  /** The entry that replaces a new attempt, if any. */
  reusable(name: string, kind: Operation['kind']): HistoryEntry | undefined {
    const known = this.#known.get(name)
    if (known?.entry.kind !== kind || !this.#isReusable(known)) return undefined
    // A call in doubt with `undo` has been compensated.
    return {
      ...known.entry,
      ...(known.entry.undo && { undo: undefined, generation: (known.entry.generation ?? 0) + 1 }),
      isReused: true,
    }
  }

  #isReusable({ entry, index }: Known): boolean {
    const { any = 0, lasting = 0 } = this.#executions.get(entry.execution) ?? {}
    // A sleep after which nothing ran may be the timeout that failed the run.
    if (entry.kind === 'wait' && entry.accepts === undefined) return entry.isReused || any > index
    if (hasSucceeded(entry) || (entry.kind === 'child' && entry.state === 'done'))
      return entry.undo === undefined
    // The function has handled this failure, and the IDs of later effects depend on that.
    return entry.name !== this.#failedStep && (entry.isReused || lasting > index)
  }

  /** Undefined unless the operation is expected to have its earlier outcome. */
  rank(name: string): number | undefined {
    const known = this.#known.get(name)
    if (known === undefined) return undefined
    return this.#isReusable(known) ||
      (known.entry.kind !== 'wait' && known.rank < known.index) ||
      (known.entry.undo && hasSucceeded(known.entry))
      ? known.rank
      : undefined
  }

  /** The function sees this entry of the new execution. */
  onShown(entry: HistoryEntry): void {
    if (this.size === 0) return
    const outcome = outcomeOf(entry)
    for (const execution of this.#executions.values()) {
      const before = execution.outcomes.get(entry.name)
      // Unlike other new entries, a wait is not held back, so its branch can overtake the others.
      if (entry.kind === 'wait' && (before === undefined || !entry.isReused))
        execution.diverged ??= entry.name
      if (before === undefined || before === outcome) continue
      if (before === null || outcome === null) execution.diverged ??= entry.name
      else execution.changed.add(nameIn(entry.name))
    }
  }

  /** [WF15, WF17] */
  onRequested(id: string): void {
    const entry = this.get(id)
    if (entry === undefined || !(isLasting(entry) || entry.received !== undefined)) return
    const { diverged, changed } = this.#executions.get(entry.execution) as Execution
    if (diverged === undefined && changed.size === 0) return
    const subject = `${id} ${entry.state === 'done' ? 'took' : 'may have taken'} effect before the restart`
    const remedy = 'give it another name in the code, or cancel the run'
    const causes = [...changed].slice(-maxNamedCauses).join(', ')
    this.conflicts.set(
      id,
      diverged === undefined
        ? {
            code: `${nameIn(id)} after ${changed.size}`,
            message: `${subject}, but after another result of ${causes}. If it depends on that, ${remedy}. If no operation with its name does, confirm that with skip`,
          }
        : {
            code: id,
            message: `${subject}, but after another outcome of ${diverged}. If it is a different operation now, ${remedy}. If it is the same, confirm that with skip`,
          },
    )
  }
}

function nameIn(id: string): string {
  return id.slice(0, id.lastIndexOf('#'))
}

function outcomeOf(entry: HistoryEntry): string | null {
  if (!hasSucceeded(entry)) return null
  return entry.result === undefined ? '' : digestOf(entry.result)
}

function hasSucceeded({ state, thrown }: HistoryEntry): boolean {
  return state === 'done' && thrown === undefined
}

function isLasting({ kind, state, undo }: HistoryEntry): boolean {
  // A failed child keeps the effects of its steps without `undo`.
  return kind === 'child' || (kind !== 'wait' && state !== 'rejected' && undo === undefined)
}

/** [WF14] The history from before a restart: which outcomes the next execution reuses, and in which order. */
import type { HistoryEntry, Operation } from '../model/workflows/state.ts'

interface Known {
  /** The latest entry with its ID, and its index. */
  readonly entry: HistoryEntry
  readonly index: number
  /** The index of the first entry with this outcome. */
  readonly rank: number
  /** The index of the first entry with its ID. */
  readonly first: number
}

export class EarlierRuns {
  /** By ID: why a request can be neither reused nor repeated safely. */
  readonly conflicts = new Map<string, string>()
  readonly #known = new Map<string, Known>()
  /** By execution: the position of its last request, and of the last one that still has its effect. */
  readonly #lastRequests = new Map<number | undefined, { any: number; lasting: number }>()
  readonly #failedStep: string | undefined
  /** The first operation whose outcome is different now. */
  #diverged: Known | undefined

  constructor(failedStep: string | undefined) {
    this.#failedStep = failedStep
  }

  get size(): number {
    return this.#known.size
  }

  add(entry: HistoryEntry, index: number): void {
    const before = this.#known.get(entry.name)
    const keepsRank = before !== undefined && (hasSucceeded(before.entry) || entry.isReused)
    this.#known.set(entry.name, {
      entry,
      index,
      rank: keepsRank ? before.rank : index,
      first: before?.first ?? index,
    })
    const last = this.#lastRequests.get(entry.execution) ?? { any: 0, lasting: 0 }
    last.any = Math.max(last.any, entry.requestedAt ?? 0)
    if (isLasting(entry)) last.lasting = Math.max(last.lasting, entry.requestedAt ?? 0)
    this.#lastRequests.set(entry.execution, last)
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
    const { any = 0, lasting = 0 } = this.#lastRequests.get(entry.execution) ?? {}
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
    const known = this.#known.get(entry.name)
    if (known === undefined || hasSucceeded(known.entry) === hasSucceeded(entry)) return
    if (this.#diverged === undefined || known.first < this.#diverged.first) this.#diverged = known
  }

  /** [WF15] */
  onRequested(name: string): void {
    const [known, diverged] = [this.#known.get(name), this.#diverged]
    if (
      known === undefined ||
      diverged === undefined ||
      !isLasting(known.entry) ||
      known.index < diverged.first
    )
      return
    this.conflicts.set(
      name,
      `${name} took effect before the restart, but after another outcome of ${diverged.entry.name}. If it is a different ` +
        'operation now, give it another name in the code. If it is the same, confirm that with skip',
    )
  }
}

function hasSucceeded({ state, thrown }: HistoryEntry): boolean {
  return state === 'done' && thrown === undefined
}

function isLasting({ kind, state, undo }: HistoryEntry): boolean {
  // A failed child keeps the effects of its steps without `undo`.
  return kind === 'child' || (kind !== 'wait' && state !== 'rejected' && undo === undefined)
}

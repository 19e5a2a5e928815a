/** The history from before a restart: which outcomes still hold (WF15), and what the function had seen before each request. */
import { digestOf } from '../journal/digest.ts'
import type { HistoryEntry, Origin, RestartRecord, WorkflowState } from './model/state.ts'

/** One earlier execution of the function. */
export interface Execution {
  /** The index of its first entry, and of its first failure or timeout. */
  readonly start: number
  firstFailure: number
  /** The position of its last request, and of the last one that still has its effect. */
  lastRequest: number
  lastEffect: number
  /** By ID, as `outcomeOf` returns them. */
  readonly outcomes: Map<string, string | null>
  /** The values of `Origin.basis` through which it has passed. */
  readonly bases: Set<string>
  readonly hadOtherArgs: boolean
}

/** The latest entry with an ID. */
export interface EarlierOperation {
  readonly entry: HistoryEntry
  readonly index: number
  readonly execution: Execution
  readonly origin: Origin
  /** The index of the first entry with this outcome. */
  readonly rank: number
}

export class EarlierRuns {
  readonly operations = new Map<string, EarlierOperation>()
  readonly executions = new Map<number | undefined, Execution>()
  /** By index: the origin of the requests that followed the entry. A first execution sees its history in order. */
  readonly #origins: Origin[] = []
  readonly #failedStep: string | undefined
  readonly #restart: RestartRecord | undefined
  readonly #argsChangedAt: number | undefined

  constructor({ failedStep, argsChangedAt, restart }: WorkflowState) {
    this.#failedStep = failedStep
    this.#restart = restart
    this.#argsChangedAt = argsChangedAt
  }

  /** The basis before the first outcome. A function with other arguments can request other operations. */
  get initialBasis(): string {
    return `${this.#argsChangedAt ?? ''}`
  }

  add(entry: HistoryEntry, index: number): void {
    const { name, requestedAt = 0 } = entry
    const execution: Execution = this.executions.get(entry.execution) ?? {
      start: index,
      firstFailure: Number.POSITIVE_INFINITY,
      lastRequest: 0,
      lastEffect: 0,
      outcomes: new Map(),
      bases: new Set(['']),
      hadOtherArgs: index < (this.#argsChangedAt ?? 0),
    }
    this.executions.set(entry.execution, execution)
    const originAt = (position: number): Origin =>
      position > execution.start ? (this.#origins[position - 1] as Origin) : { basis: '' }
    const outcome = entry.isCancelled ? null : outcomeOf(entry)
    const previous = this.operations.get(name)
    const implied = entry.isReused && previous ? previous.origin : originAt(requestedAt)
    const origin = entry.origin?.basis === undefined ? implied : entry.origin
    const keepsRank = previous !== undefined && (hasSucceeded(previous.entry) || entry.isReused)
    this.operations.set(name, { entry, index, execution, origin, rank: keepsRank ? previous.rank : index })
    this.#origins.push({ basis: nextBasis(originAt(index).basis, entry, outcome), after: name })
    execution.bases.add((execution.start === 0 ? originAt(index + 1) : origin).basis as string)
    execution.outcomes.set(name, outcome)
    execution.lastRequest = Math.max(execution.lastRequest, requestedAt)
    if (isLasting(entry)) execution.lastEffect = Math.max(execution.lastEffect, requestedAt)
    if (outcome === null) execution.firstFailure = Math.min(execution.firstFailure, index)
  }

  /** Whether it has changed something that was not compensated, or has consumed a signal. */
  hasEffect(operation: EarlierOperation): boolean {
    const { entry } = operation
    if (this.#isDiscarded(operation) && entry.state === 'done') return false
    return isLasting(entry) || entry.received !== undefined
  }

  /** Whether its outcome replaces a new attempt. */
  stillHolds(operation: EarlierOperation): boolean {
    const { entry, index, execution } = operation
    if (this.#isDiscarded(operation) || entry.undoes !== undefined) return false
    // A sleep after which nothing ran may be the timeout that failed the run.
    if (isSleep(entry)) return entry.isReused || execution.lastRequest > index
    if (hasSucceeded(entry) || (entry.kind === 'child' && entry.state === 'done'))
      return entry.undo === undefined
    const isUnhandled =
      entry.name === this.#failedStep ||
      entry.isCancelled ||
      this.#restart?.retried?.some(([first, last]) => first <= index && index <= last)
    // Another attempt could succeed beside the fallback that the function has chosen.
    return !isUnhandled && (entry.isReused || execution.lastEffect > index)
  }

  /** Its place in `ResultOrder`. Undefined unless the operation is expected to have its earlier outcome. */
  rank(id: string): number | undefined {
    const operation = this.operations.get(id)
    if (operation === undefined) return undefined
    const { entry, rank, index } = operation
    const isRepeated = entry.kind !== 'wait' && (rank < index || hasSucceeded(entry))
    return isRepeated || this.stillHolds(operation) ? rank : undefined
  }

  /** The counters with which an operation runs again. Only a call with an unknown outcome keeps its key (SG45). */
  nextAttempt(id: string): Pick<HistoryEntry, 'generation' | 'earlierStarts'> {
    const { entry } = this.operations.get(id) ?? {}
    if (entry === undefined) return {}
    return {
      generation: (entry.generation ?? 0) + Number(entry.undo !== undefined || entry.state !== 'inDoubt'),
      earlierStarts: (entry.earlierStarts ?? 0) + (entry.starts ?? 0) || undefined,
    }
  }

  #isDiscarded({ index }: EarlierOperation): boolean {
    return this.#restart?.discarded?.includes(index) === true
  }
}

/** The digest of the result, or null for a failure or timeout. */
export function outcomeOf(entry: HistoryEntry): string | null {
  if (!hasSucceeded(entry)) return null
  return `${entry.received ?? ''} ${entry.result === undefined ? '' : digestOf(entry.result)}`
}

export function nextBasis(basis: string | undefined, entry: HistoryEntry, outcome: string | null): string {
  const { name, state, thrown } = entry
  return digestOf(
    `${basis} ${name} ${outcome ?? [state, thrown?.name, thrown?.code, thrown?.message]}`,
  ).slice(0, 16)
}

export function isSleep({ kind, accepts }: HistoryEntry): boolean {
  return kind === 'wait' && accepts === undefined
}

export function hasSucceeded({ state, thrown }: HistoryEntry): boolean {
  return state === 'done' && thrown === undefined
}

function isLasting({ kind, state, undo, undoes }: HistoryEntry): boolean {
  // A failed child keeps the effects of its steps without `undo`.
  return kind === 'child' || (kind !== 'wait' && state !== 'rejected' && (undo ?? undoes) === undefined)
}

/**
 * Decides whether a request of a restarted function is an operation from before the restart (WF17). An ID like `bill#1`
 * only counts requests, so it proves nothing once the function has seen another outcome. Two requests are the same if:
 *
 * 1. the function had seen the same outcomes in the same order before both, and had not called `ctx.now()`, whose
 *    value is the only other input that changes;
 * 2. both have the same explicit `id`; or
 * 3. both are the only request with their name, and no earlier operation has had another result, or has failed in only one
 *    of the executions.
 *
 * Any other request parks the run if it could be an earlier effect. A replay never depends on these decisions.
 */

import {
  type EarlierOperation,
  type EarlierRuns,
  type Execution,
  isSleep,
  nextBasis,
  outcomeOf,
} from './earlier-runs.ts'
import { cancellationId, labelOf, nameOf } from './model/operation-ids.ts'
import type { HistoryEntry, Operation, Origin } from './model/state.ts'

export type Decision =
  | { readonly type: 'run' }
  | { readonly type: 'reuse'; readonly entry: HistoryEntry }
  /** It may be another sleep. Sleeping again repeats no effect. */
  | { readonly type: 'sleepAgain'; readonly entry: HistoryEntry }
  /** `code` identifies what `skip` confirms. */
  | { readonly type: 'park'; readonly code: string; readonly message: string }

export interface MatchRequest extends Pick<Operation, 'name' | 'kind' | 'id'> {
  readonly origin: Origin
  /** Whether the function had called `ctx.now()` before it. */
  readonly followsClockRead: boolean
}

/** How the new execution has differed from an earlier one so far. */
interface Difference {
  /** The first operation that has failed in only one of them, or a wait that has ended only now. */
  outcome?: string
  /** The names of the operations that have returned another value. */
  readonly results: Set<string>
}

/** Keeps a message within its limit. */
const maxNamedCauses = 5

export class OperationMatcher {
  readonly #earlier: EarlierRuns
  readonly #confirmed: ReadonlySet<string>
  readonly #differences = new Map<Execution, Difference>()
  /** The outcomes that the function has seen, by ID. */
  readonly #shown = new Map<string, string | null>([[cancellationId, null]])
  /** The labels that any execution has requested more than once. */
  readonly #repeated = new Set<string>()
  /** By label and execution: the effects that no request has been proven to be. */
  readonly #unmatched = new Map<string, Map<Execution | undefined, Set<string>>>()
  #origin: Origin

  constructor(earlier: EarlierRuns, confirmed: readonly string[] = []) {
    this.#earlier = earlier
    this.#origin = { basis: earlier.initialBasis }
    this.#confirmed = new Set(confirmed)
    for (const execution of earlier.executions.values())
      this.#differences.set(execution, { results: new Set() })
    for (const [id, operation] of earlier.operations) {
      this.#count(id)
      if (earlier.hasEffect(operation)) for (const ids of this.#unmatchedSetsOf(operation)) ids.add(id)
    }
  }

  /** The origin of the requests that the function makes now. */
  get origin(): Origin {
    return this.#origin
  }

  onShown(entry: HistoryEntry): void {
    const { name, kind, isReused } = entry
    const outcome = outcomeOf(entry)
    this.#origin = { basis: nextBasis(this.#origin.basis, entry, outcome), after: name }
    this.#shown.set(name, outcome)
    for (const [execution, difference] of this.#differences) {
      const before = execution.outcomes.get(name)
      if (kind === 'wait' && (before === undefined || !isReused)) difference.outcome ??= name
      if (before === undefined || before === outcome) continue
      if (before === null || outcome === null) difference.outcome ??= name
      else difference.results.add(nameOf(entry))
    }
  }

  /** Decides the requests of one activation. It marks the origin of each request that only rule 3 has matched. */
  decide(requests: readonly MatchRequest[]): Decision[] {
    for (const { name } of requests) this.#count(name)
    // A new request is safe only once the earlier effects of its name are accounted for.
    const decisions = requests.map(request => this.#match(request))
    return requests.map((request, at) => decisions[at] ?? this.#checkNew(request))
  }

  /** Undefined if nothing remains of an earlier operation with this ID. */
  #match(request: MatchRequest): Decision | undefined {
    const earlier = this.#earlier.operations.get(request.name)
    if (earlier === undefined) return undefined
    const { entry, origin } = earlier
    const isSameKind = entry.kind === request.kind
    const holds = isSameKind && this.#earlier.stillHolds(earlier)
    if (!holds && !this.#earlier.hasEffect(earlier)) return undefined
    const accepted: Decision = holds ? { type: 'reuse', entry: reused(entry) } : { type: 'run' }
    const hasSameBasis = isSameKind && origin.basis === request.origin.basis
    const isUnique = isSameKind && !this.#repeated.has(labelOf(request.name))
    const mayDependOnTime = this.#mayDependOnTime(request)
    if (hasSameBasis && mayDependOnTime && !isUnique) return clockConflict(request.name)
    const isProven =
      (hasSameBasis && !origin.isMatchedByName && !mayDependOnTime) || (isUnique && request.id !== undefined)
    if (!isProven) {
      if (isSleep(entry))
        return this.#hasSameCause(request, earlier) ? accepted : { type: 'sleepAgain', entry: reused(entry) }
      const conflict = this.#conflict(request, earlier)
      if (!this.#confirmed.has(conflict.code) && !this.#confirmed.has(request.name)) {
        if (!hasSameBasis && !this.#matchesByName(request, earlier, isUnique)) return conflict
        // The effect stays unmatched, so that a second request with its name parks the run.
        request.origin.isMatchedByName = true
        return accepted
      }
    }
    for (const ids of this.#unmatchedSetsOf(earlier)) ids.delete(request.name)
    return accepted
  }

  /** Signals arrive in their earlier order at any time. */
  #mayDependOnTime({ kind, followsClockRead }: MatchRequest): boolean {
    return followsClockRead && kind !== 'wait' && !this.#confirmed.has(clockCode)
  }

  #matchesByName(request: MatchRequest, earlier: EarlierOperation, isUnique: boolean): boolean {
    if (!this.#isSamePath(request, earlier)) return false
    // A failure without an effect has no stale input to confirm.
    if (!this.#earlier.hasEffect(earlier)) return true
    return isUnique && this.#differenceFrom(earlier).results.size === 0 && !earlier.execution.hadOtherArgs
  }

  /** Whether no failure or timeout has led either execution elsewhere. */
  #isSamePath(request: MatchRequest, earlier: EarlierOperation): boolean {
    const followsFailure = earlier.execution.firstFailure < (earlier.entry.requestedAt ?? 0)
    return (
      this.#differenceFrom(earlier).outcome === undefined &&
      (!followsFailure || this.#hasSameCause(request, earlier))
    )
  }

  /** Whether both requests followed the same operation, which succeeded both times or failed both times. */
  #hasSameCause(request: MatchRequest, { origin: { after }, execution }: EarlierOperation): boolean {
    if (after !== request.origin.after) return false
    return (
      after === undefined || (execution.outcomes.get(after) === null) === (this.#shown.get(after) === null)
    )
  }

  #conflict(request: MatchRequest, earlier: EarlierOperation): Decision & { readonly type: 'park' } {
    const { outcome, results } = this.#differenceFrom(earlier)
    const { name, state } = earlier.entry
    const effect = state === 'done' ? 'took effect' : 'may have taken effect'
    const subject = `${name} ${this.#earlier.hasEffect(earlier) ? effect : 'failed'} before the restart`
    // A call in doubt keeps its key, so `from` would not resolve the conflict.
    const remedy = `Otherwise cancel the run${state === 'inDoubt' ? '' : `; a restart with from: '${name}' runs it again`}`
    if (!this.#isSamePath(request, earlier))
      return {
        type: 'park',
        code: name,
        message: `${subject}, but after another outcome of ${outcome ?? 'an earlier operation'}, so it may be a different operation now. If it is the same, confirm that with skip. ${remedy}. ${idAdvice}`,
      }
    const cause =
      results.size === 0
        ? `other ${earlier.execution.hadOtherArgs ? 'arguments from its parent' : 'operations'}`
        : `another result of ${[...results].slice(-maxNamedCauses).join(', ')}`
    return {
      type: 'park',
      code: `${labelOf(name)} after ${results.size}`,
      message: `${subject}, but after ${cause}. If no operation with its name depends on that, confirm that with skip. ${remedy}. ${idAdvice}`,
    }
  }

  /** A request that would run could be an earlier effect that had another number, or no `id`. */
  #checkNew(request: MatchRequest): Decision {
    const { name, id, origin } = request
    const groups = [labelOf(name), id === undefined ? `${nameOf(request)}[]` : nameOf(request)]
    for (const [execution, ids] of groups.flatMap(group => [...(this.#unmatched.get(group) ?? [])])) {
      const [other] = ids
      if (other === undefined) continue
      // That execution made this request too, and gave it an ID other than that of the effect.
      if (labelOf(other) === labelOf(name) && execution?.bases.has(origin.basis as string)) {
        if (this.#mayDependOnTime(request)) return clockConflict(other)
        continue
      }
      const code = `${nameOf(request)} is not ${other}`
      if (this.#confirmed.has(code)) continue
      return {
        type: 'park',
        code,
        message: `${name} could repeat ${other}, which ran before the restart. If no further operation with this name does, confirm that with skip. Otherwise cancel the run. ${idAdvice}`,
      }
    }
    return { type: 'run' }
  }

  /** An effect is listed under its label, and with an `id` also under `name[]`. */
  #unmatchedSetsOf({ entry, execution, origin }: EarlierOperation): Set<string>[] {
    const groups =
      entry.id === undefined ? [labelOf(entry.name)] : [labelOf(entry.name), `${nameOf(entry)}[]`]
    // An execution that has only matched it by name is no evidence for its identity.
    const source = origin.isMatchedByName ? undefined : execution
    return groups.map(group => {
      const bySource = this.#unmatched.get(group) ?? new Map<Execution | undefined, Set<string>>()
      const ids = bySource.get(source) ?? new Set<string>()
      this.#unmatched.set(group, bySource.set(source, ids))
      return ids
    })
  }

  #count(id: string): void {
    if (!id.endsWith('#1')) this.#repeated.add(labelOf(id))
  }

  #differenceFrom({ execution }: EarlierOperation): Difference {
    return this.#differences.get(execution) as Difference
  }
}

const idAdvice = 'To avoid this in future runs, give each of these operations an id'

const clockCode = 'ctx.now()'

function clockConflict(id: string): Decision {
  return {
    type: 'park',
    code: clockCode,
    message: `${id} ran before the restart, but ctx.now() has changed, so it may be a different operation now. If the time does not select the items that the function processes, confirm that with skip. Otherwise cancel the run. ${idAdvice}`,
  }
}

function reused({ isCancelled: _, undo, ...entry }: HistoryEntry): HistoryEntry {
  // A call in doubt with `undo` has been compensated, so its key is used up.
  return { ...entry, ...(undo && { generation: (entry.generation ?? 0) + 1 }), isReused: true }
}

/** Decides when the active run of a deduplication ID gives way to its successor (../SPEC.md, JB16 and JB17). Pure. */
import { irreversibleCall, isTerminal, type Journal, outstanding, runState } from '../../journal/journal.ts'
import { isFailing } from '../../journal/step-transitions.ts'
import { hasEnded } from '../../journal/succession.ts'
import { isCompleted } from '../../workflows/model/state.ts'

export const handoverLimits = {
  /** A shorter outage cancels no run. An error does not show whether the service or the arguments have caused it. */
  failingMs: 180_000,
  /** For a run that cannot be cancelled. It is longer, because parking that run needs an operator. */
  uncancellableMs: 3_600_000,
} as const

/** A step that keeps failing, or is parked. */
export interface Failing {
  /** Changes when the run makes progress, stops failing, or begins its compensation. */
  readonly id: string
  /** In Unix milliseconds. */
  readonly sinceMs: number
}

export interface FailingStep extends Failing {
  /** No attempt is running, so a cancellation would abort nothing that could still succeed. */
  readonly isIdle: boolean
}

export type Handover =
  | { readonly action: 'release' | 'supersede' | 'force' | 'park' }
  /** `untilMs`: when the decision changes even if the journals do not. */
  | { readonly action: 'wait'; readonly untilMs?: number }

export function failingStepOf(journal: Journal, wallMs: number): FailingStep | undefined {
  const { workflow, failure, lease } = journal
  const operations = workflow?.open.filter(one => !isCompleted(one)) ?? []
  const step = [...outstanding(journal), ...operations].find(isFailing)
  if (step === undefined) return undefined
  const isForward = failure === null && workflow?.cancellation === undefined
  // If the journal has no date for the error, the oldest recorded attempt counts.
  const { failingSinceMs = step.times?.[1] } = step
  return {
    id: `${step.name} ${workflow?.epoch ?? 0} ${isForward ? 'forward' : 'backward'}${step.failingSinceMs ?? ''}`,
    sinceMs: (isForward ? failingSinceMs : undefined) ?? wallMs,
    isIdle: lease === null || step.backoffMs !== undefined || step.parked !== undefined,
  }
}

/** A missing journal was deleted, or has expired. */
export function decideHandover(
  active: Journal | undefined,
  successor: Journal | undefined,
  failing: FailingStep | undefined,
  wallMs: number,
): Handover {
  if (active === undefined || hasEnded(active)) return { action: 'release' }
  if (failing === undefined || isTerminal(active) || successor?.failure !== null) return { action: 'wait' }
  const action = actionAgainst(active)
  const limitMs = action === 'force' || action === 'park' ? 'uncancellableMs' : 'failingMs'
  // A job has nothing to compensate, so it gives way as soon as the successor must start.
  const jobLimitMs = successor.predecessor === undefined ? 0 : successor.dueByMs
  const untilMs = Math.max(
    successor.notBefore?.atMs ?? 0,
    Math.min(
      failing.sinceMs + handoverLimits[limitMs],
      (active.steps[0]?.isJob && action !== 'park' ? jobLimitMs : undefined) ?? Number.POSITIVE_INFINITY,
    ),
  )
  if (wallMs < untilMs) return { action: 'wait', untilMs }
  return { action: failing.isIdle ? action : 'wait' }
}

function actionAgainst(active: Journal): Exclude<Handover['action'], 'wait'> {
  // With `dedupe`, the newer request does not make the earlier one obsolete, so both run.
  if (active.followedBy === 'dedupe') return 'release'
  // A job cannot compensate a recorded transaction, so it must keep the rest of its work.
  const hasChangedActors = active.steps[0]?.isJob && active.transactions !== undefined
  if (active.failure === null && irreversibleCall(active) === undefined && !hasChangedActors)
    return active.workflow?.cancellation === undefined ? 'supersede' : 'force'
  return runState(active) === 'parked' ? 'release' : 'park'
}

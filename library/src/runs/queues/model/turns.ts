/** Alternates between first attempts and retries, so that neither starves the other (../SPEC.md, QU20). Pure. */
import { withinBytes } from './bounded-list.ts'

/** Undefined until a retry has had a turn. */
export interface Turns {
  /** The lanes whose latest turn went to a retry. The empty name stands for all lanes together. */
  readonly retried: readonly string[]
  /** The priority of the latest retry. */
  readonly priority: string
}

/** A step that could start now. Higher priorities sort first. */
export interface Contender {
  readonly lane: string
  readonly priority: string
  readonly isRetry: boolean
}

/**
 * The priorities in which to look for the next retry, given all of them in order. They rotate, because steps that keep failing
 * would otherwise starve the retries of lower priorities.
 */
export function retryPriorities(
  turns: Turns | undefined,
  priorities: readonly string[],
  first: Contender | undefined,
): string[] {
  const last = turns?.priority ?? ''
  const eligible = priorities.filter(priority => first === undefined || priority <= first.priority)
  return [...eligible.filter(priority => priority > last), ...eligible.filter(priority => priority <= last)]
}

/** Steps of one lane also compete for its workers, so the turns of other lanes must not decide between them. */
export function nextInTurn<Step extends Contender>(
  turns: Turns | undefined,
  first: Step | undefined,
  retry: Step | undefined,
): Step | undefined {
  if (first === undefined || retry === undefined) return first ?? retry
  return turns?.retried.includes(first.lane === retry.lane ? first.lane : '') ? first : retry
}

export function afterTurn(
  turns: Turns | undefined,
  { lane, priority, isRetry }: Contender,
): Turns | undefined {
  const others = turns?.retried.filter(name => name !== '' && name !== lane) ?? []
  if (isRetry) return { retried: withinBytes(['', lane, ...others]), priority }
  return turns && { ...turns, retried: others }
}

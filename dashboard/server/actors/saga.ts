/** A saga or a `once` record as the pages show it. */
import {
  applicableCommands,
  type RunCommandName,
  type RunDetails,
  type RunKind,
  runKind,
  type StepStatus,
} from '@synod/cli'
import { decodeJournal, decodeOnce, onceType, runStatusOf } from '@synod/cli/edge'
import { displayedState } from '@synod/cli/overview'

export interface SagaStep extends Omit<StepStatus, 'result'> {
  /** JSON. */
  readonly result?: string
}

/** Values are JSON text, because the feed cannot carry `null`. */
export interface SagaView extends Omit<RunDetails, 'steps' | 'args' | 'unusedSignals' | 'progress'> {
  readonly kind: RunKind
  readonly progress?: string
  /** Like `parked at charge: connection refused`. */
  readonly summary: string
  readonly steps: readonly SagaStep[]
  /** Missing once they have expired. */
  readonly args?: string
  readonly unusedSignals?: string
  /** The signals that its steps wait for. Missing if it cannot receive any. */
  readonly signals?: readonly string[]
  readonly commands: readonly RunCommandName[]
}

/** The summary of a journal or a `once` record. Undefined if the state is that of an ordinary actor. */
export function runSummaryIn(type: string, key: string, state: unknown): string | undefined {
  if (typeof state !== 'object' || state === null) return undefined
  if (type === onceType) {
    const record = decodeOnce(state)
    return record && (record.isExpired ? 'completed; the result has expired' : 'completed')
  }
  const journal = decodeJournal(state)
  return Array.isArray(journal?.steps) ? sagaView(runStatusOf(type, key, journal)).summary : undefined
}

export function sagaView(details: RunDetails): SagaView {
  const { args, unusedSignals, steps, progress, ...rest } = details
  const { state, waitingFor, failure, workflow } = details
  const shown = displayedState(details)
  const outcome = failure === undefined ? shown : `${shown}: ${failure.message}`
  const signals = steps
    .filter(step => step.state === 'waiting' || step.state === 'pending')
    .flatMap(({ signal }) => signal?.split(' or ') ?? [])
  const canReceive =
    state !== 'completed' && failure === undefined && (workflow !== undefined || signals.length > 0)
  return {
    ...rest,
    kind: runKind(details),
    ...(progress !== undefined && { progress: JSON.stringify(progress) }),
    summary: waitingFor === undefined ? outcome : `${shown} at ${waitingFor}`,
    steps: steps.map(stepView),
    commands: applicableCommands(details),
    ...(canReceive && { signals: [...new Set(signals)] }),
    ...(args !== undefined && { args: JSON.stringify(args) }),
    ...(unusedSignals !== undefined && { unusedSignals: JSON.stringify(unusedSignals) }),
  }
}

export function stepView({ result, ...step }: StepStatus): SagaStep {
  return { ...step, ...(result !== undefined && { result: JSON.stringify(result) }) }
}

/** A saga or a `once` record as the pages show it. */
import { applicableCommands, type SagaCommandName, type SagaDetails } from '@synod/cluster/cli'
import { decodeJournal, decodeOnce, onceType, sagaStatusOf } from '@synod/cluster/edge'

type StepDetails = SagaDetails['steps'][number]

export interface SagaStep
  extends Pick<StepDetails, 'name' | 'state' | 'failedAttempts' | 'isParked' | 'error'> {
  /** JSON. */
  readonly result?: string
}

/** Values are JSON text, because the feed cannot carry `null`. */
export interface SagaView extends Pick<SagaDetails, 'type' | 'key' | 'state' | 'failure'> {
  /** Like `parked at charge: connection refused`. */
  readonly summary: string
  readonly steps: readonly SagaStep[]
  /** Missing once they have expired, and for a `once` record. */
  readonly args?: string
  readonly commands: readonly SagaCommandName[]
}

/** Undefined if the state is that of an ordinary actor. */
export function sagaIn(type: string, key: string, state: unknown): SagaView | undefined {
  if (typeof state !== 'object' || state === null) return undefined
  if (type === onceType) return onceView(key, state)
  const journal = decodeJournal(state)
  return Array.isArray(journal?.steps) ? sagaView(sagaStatusOf(type, key, journal)) : undefined
}

export function sagaView(details: SagaDetails): SagaView {
  const { type, key, state, waitingFor, failure, args, steps } = details
  const outcome = failure === undefined ? state : `${state}: ${failure.message}`
  return {
    type,
    key,
    state,
    summary: waitingFor === undefined ? outcome : `${state} at ${waitingFor}`,
    steps: steps.map(({ result, ...step }) => ({
      ...step,
      ...(result !== undefined && { result: JSON.stringify(result) }),
    })),
    commands: applicableCommands(details),
    ...(failure !== undefined && { failure }),
    ...(args !== undefined && { args: JSON.stringify(args) }),
  }
}

function onceView(key: string, state: object): SagaView | undefined {
  const record = decodeOnce(state)
  if (record === undefined) return undefined
  const { result, isExpired } = record
  const step: StepDetails = {
    name: 'transaction',
    state: 'done',
    failedAttempts: 0,
    isParked: false,
    ...(result !== undefined && { result }),
  }
  const view = sagaView({ type: onceType, key, state: 'completed', steps: [step] })
  return isExpired ? { ...view, summary: 'completed; the result has expired' } : view
}

/** The errors of sagas. */
import { inspect, types } from 'node:util'
import { DefiniteError, IndefiniteError, SynodError } from '../../../client/errors.ts'

/**
 * Throw it from a `call` that did not happen and never will, for any attempt with its key. The saga then compensates the
 * earlier steps. From a compensation, it parks the saga.
 */
export class Impossible extends SynodError {
  static override readonly code: string = 'SYNOD_IMPOSSIBLE'
  override readonly name = 'Impossible'
}

/** The saga failed. Its steps are compensated, except for `pendingSteps`. `message` is that of the original error. */
export class Undone extends SynodError {
  static override readonly code: string = 'SYNOD_UNDONE'
  override readonly name = 'Undone'
  /** The step that failed, or that was next when the saga timed out or was cancelled. */
  readonly step: string
  /** The steps whose compensation is still in progress, or parked. */
  readonly pendingSteps: readonly string[]

  constructor(message: string, step: string, pendingSteps: readonly string[] = []) {
    super(message)
    this.step = step
    this.pendingSteps = pendingSteps
  }
}

/** The saga is parked. It completes if an operator retries it successfully, and is compensated if it is cancelled. */
export class SagaParked extends IndefiniteError {
  static override readonly code: string = 'SYNOD_SAGA_PARKED'

  constructor(message: string) {
    super(message)
    // The type of `name` is fixed by the base class.
    Object.assign(this, { name: 'SagaParked' })
  }
}

/** Code read the result of a step that this saga did not run, or whose result could not be stored. */
export class ResultUnavailable extends SynodError {
  static override readonly code: string = 'SYNOD_RESULT_UNAVAILABLE'
  override readonly name = 'ResultUnavailable'
}

/** The saga does not exist, or the command does not apply in its state. No changes were applied. */
export class SagaCommandRejected extends DefiniteError {
  static override readonly code: string = 'SYNOD_SAGA_COMMAND_REJECTED'
  override readonly name = 'SagaCommandRejected'
}

/** [SG3] Aborts a transaction whose event the journal did not accept. */
export class Fenced extends Error {}

export const maxMessageLength = 1_000

/** A text that a journal can store, for any thrown value. */
export function messageOf(error: unknown): string {
  const message: unknown = error instanceof Error || types.isNativeError(error) ? error.message : error
  return (typeof message === 'string' ? message : inspect(message)).slice(0, maxMessageLength).toWellFormed()
}

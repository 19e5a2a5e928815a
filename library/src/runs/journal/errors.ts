/** The errors of runs. */

import { inspect, types } from 'node:util'
import { DefiniteError, IndefiniteError, SynodError } from '@synod/cluster/client/errors.ts'
import * as is from '@synod/cluster/config/option-rules.ts'
import { checkOptions, checkValue } from '@synod/cluster/config/unknown-options.ts'
import type { StoredError } from '../workflows/model/state.ts'

/**
 * Throw it from a `call` that did not happen and never will, for any attempt with its key. The run then compensates the
 * earlier steps. From a compensation, it parks the run.
 */
export class Impossible extends SynodError {
  static override readonly code: string = 'SYNOD_IMPOSSIBLE'
  override readonly name = 'Impossible'
}

/** The run failed. Its steps are compensated, except for `pendingSteps`. `message` is that of the original error, and `cause` has its stack. */
export class Undone extends SynodError {
  static override readonly code: string = 'SYNOD_UNDONE'
  override readonly name = 'Undone'
  /** The step that failed, or that was next when the run timed out or was cancelled. */
  readonly step: string
  /** The steps whose compensation is still in progress, or parked. */
  readonly pendingSteps: readonly string[]

  constructor(message: string, step: string, pendingSteps: readonly string[] = [], options?: ErrorOptions) {
    super(message, options)
    this.step = step
    this.pendingSteps = pendingSteps
  }
}

/** The run is parked. It completes if an operator retries it successfully, and is compensated if it is cancelled. */
export class SagaParked extends IndefiniteError {
  static override readonly code: string = 'SYNOD_SAGA_PARKED'

  constructor(message: string) {
    super(message)
    // The type of `name` is fixed by the base class.
    Object.assign(this, { name: 'SagaParked' })
  }
}

/** Code read the result of a step that this run did not execute, or whose result could not be stored. */
export class ResultUnavailable extends SynodError {
  static override readonly code: string = 'SYNOD_RESULT_UNAVAILABLE'
  override readonly name = 'ResultUnavailable'
}

/** The run does not exist, or the command does not apply in its state. No changes were applied. */
export class SagaCommandRejected extends DefiniteError {
  static override readonly code: string = 'SYNOD_SAGA_COMMAND_REJECTED'
  override readonly name = 'SagaCommandRejected'
}

/** Throw it from a call to retry after this delay, instead of the backoff. It is not logged. Without `pauseQueue`, it counts towards `maxAttempts`. */
export class RetryAfter extends SynodError {
  static override readonly code: string = 'SYNOD_RETRY_AFTER'
  override readonly name = 'RetryAfter'
  /** The delay before the next attempt. */
  readonly delayMs: number
  /** Whether the step's queue starts nothing else during the delay. Use it for a service's rate limit. */
  readonly pauseQueue: boolean

  constructor(delayMs: number, options?: { readonly pauseQueue?: boolean | undefined }) {
    super(`it asked for a retry after ${delayMs} ms`)
    this.delayMs = Math.ceil(checkValue('the delay of RetryAfter', delayMs, is.delay))
    checkOptions('RetryAfter', options, { pauseQueue: is.boolean }, { pause: 'pauseQueue' })
    this.pauseQueue = options?.pauseQueue === true
  }
}

/** A step, transaction or child of a workflow has failed. Unless the workflow catches this error, it is compensated. */
export class StepFailed extends SynodError {
  static override readonly code: string = 'SYNOD_STEP_FAILED'
  override readonly name = 'StepFailed'
  /** The ID of the operation, like `charge#1`. */
  readonly step: string
  /** Whether it may have taken effect, like a call that has used all its attempts. */
  readonly isInDoubt: boolean
  /** A copy of the original error, with its `name`, `message`, `code` and `stack`, but not its class. */
  declare readonly cause: Error & { readonly code?: string | number }

  /** @internal */
  constructor(step: string, error: StoredError, isInDoubt: boolean) {
    super(error.message, { cause: restoredError(error) })
    this.step = step
    this.isInDoubt = isInDoubt
  }
}

/** The pending operations of a workflow throw this after `cancel`, the deadline, or an uncaught error. */
export class Cancelled extends SynodError {
  static override readonly code: string = 'SYNOD_CANCELLED'
  override readonly name = 'Cancelled'
}

/** Whether an uncaught error fails a workflow. Any other error is a bug, which parks it. */
export function isRunFailure(error: unknown): error is Error {
  if (error instanceof AggregateError) return error.errors.length > 0 && error.errors.every(isRunFailure)
  return error instanceof StepFailed || error instanceof Impossible || error instanceof Cancelled
}

const maxCauseDepth = 8

/** The IDs of the operations whose errors are this error, its causes, or its aggregated errors. */
export function failedStepsIn(error: unknown, depth = 0): string[] {
  if (error instanceof StepFailed) return [error.step]
  if (!(error instanceof Error) || depth === maxCauseDepth) return []
  const parts: unknown[] = [error.cause, error instanceof AggregateError ? error.errors : []].flat()
  return parts.flatMap(part => failedStepsIn(part, depth + 1))
}

/** [SG3] Aborts a transaction whose event the journal did not accept. */
export class Fenced extends Error {}

/** [WF4] A workflow's `ctx` was used outside its function, for example in a step. */
export class MisplacedContext extends TypeError {
  readonly code = 'SYNOD_USAGE'

  constructor(method: string) {
    super(`ctx.${method} was called inside a step or a transaction: call it in the workflow's function`)
  }
}

export const maxMessageLength = 1_000

/** A text that a journal can store, for any thrown value. */
export function messageOf(error: unknown): string {
  const message: unknown = error instanceof Error || types.isNativeError(error) ? error.message : error
  return (typeof message === 'string' ? message : inspect(message)).slice(0, maxMessageLength).toWellFormed()
}

const stackLimits = { errors: 4, frames: 6, length: 2 * maxMessageLength } as const

/** [SG44] The stack of an error and of its causes. It omits their other properties, which often hold credentials. */
export function stackOf(thrown: unknown): string | undefined {
  const chain: Error[] = []
  for (
    let error = thrown;
    (error instanceof Error || types.isNativeError(error)) && chain.length < stackLimits.errors;
  ) {
    chain.push(error)
    error = error.cause ?? (error as Partial<AggregateError>).errors?.[0]
  }
  const share = Math.floor(stackLimits.length / chain.length)
  const parts = chain.map(error => {
    const frames = String(error.stack)
      .split('\n')
      .filter(line => /^\s+at |^Caused by: /.test(line))
    return [`${error.name}: ${messageOf(error)}`.slice(0, share / 2), ...frames.slice(0, stackLimits.frames)]
      .join('\n')
      .slice(0, share)
  })
  return parts.join('\nCaused by: ').toWellFormed() || undefined
}

export function storedError(error: unknown): StoredError {
  const { name = 'Error', code } = Object(error) as { name?: unknown; code?: unknown }
  return {
    name: messageOf(name),
    message: messageOf(error) || messageOf(name),
    code:
      typeof code === 'string' ? messageOf(code) : Number.isSafeInteger(code) ? (code as number) : undefined,
    stack: stackOf(error),
  }
}

export function restoredError({ name, message, code, stack = `${name}: ${message}` }: StoredError): Error {
  return Object.assign(new Error(message), { name, stack }, code !== undefined && { code })
}

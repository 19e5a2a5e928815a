/** The ways in which a client's call can fail. Each error says whether the call may have taken effect. */

import type { Refusal } from '@synod/actors'
import { SynodError } from '@synod/runtime/protocol'

export { SynodError }

class CallError extends SynodError {
  /** The id of the call's trace, if a node answered: `pnpm cluster trace <id>` shows how the call went. */
  declare readonly trace?: string

  constructor(detail: string, trace?: string) {
    super(detail)
    if (trace !== undefined) this.trace = trace
  }
}

/** The call did not take effect. */
export class DefiniteError extends CallError {
  static override readonly code: string = 'SYNOD_DEFINITE'
  override readonly name: string = 'DefiniteError'
  readonly definite = true
}

/**
 * The cluster could not take the call in time (`unavailable`, `overloaded`). Nothing happened, so trying again is
 * safe.
 */
export class Unavailable extends DefiniteError {
  static override readonly code: string = 'SYNOD_UNAVAILABLE'
  override readonly name = 'Unavailable'
}

/** Refused for a reason in the request: a failed check or a bound. The transaction changed nothing. */
export class Refused extends DefiniteError {
  static override readonly code: string = 'SYNOD_REFUSED'
  override readonly name = 'Refused'
  readonly reason: Refusal
  /** The index of the refused operation. */
  readonly operation: number
  constructor(reason: Refusal, operation: number, detail: string, trace?: string) {
    super(detail, trace)
    this.reason = reason
    this.operation = operation
  }
}

/** The call may or may not have taken effect. Read the data that it would have changed to find out. */
export class IndefiniteError extends CallError {
  static override readonly code: string = 'SYNOD_INDEFINITE'
  override readonly name = 'IndefiniteError'
  readonly definite = false
}

/** The ways in which a client's call can fail. Each error says whether the call may have taken effect. */

import type { Refusal } from '@synod/actors'
import { SynodError } from '@synod/runtime/protocol'

export { SynodError }

class CallError extends SynodError {
  /** The id of the request trace, if a node responded. View it with `synod trace ID`. */
  declare readonly trace?: string

  constructor(detail: string, trace?: string) {
    super(detail)
    if (trace !== undefined) this.trace = trace
  }
}

/** The call failed, and no changes were applied. */
export class DefiniteError extends CallError {
  static override readonly code: string = 'SYNOD_DEFINITE'
  override readonly name: string = 'DefiniteError'
  /** The outcome is known. */
  readonly definite = true
}

/** The cluster was unreachable or overloaded. No changes were applied, so the call is safe to retry. */
export class Unavailable extends DefiniteError {
  static override readonly code: string = 'SYNOD_UNAVAILABLE'
  override readonly name = 'Unavailable'
}

/** The token of a client is invalid, revoked or expired, lacks a permission, or is for another cluster. No changes were applied. */
export class AccessDenied extends DefiniteError {
  static override readonly code: string = 'SYNOD_ACCESS_DENIED'
  override readonly name = 'AccessDenied'
}

/** [CL40] An `AccessDenied`, because `instanceof` compares codes, that handlers for `Unavailable` still catch. */
export class TokenRejected extends Unavailable {
  static override readonly code: string = AccessDenied.code

  constructor(detail: string) {
    super(detail)
    Object.assign(this, { name: 'AccessDenied' })
  }
}

/** An operation was rejected, for example by a check, a bound or a size limit. No changes were applied. */
export class Refused extends DefiniteError {
  static override readonly code: string = 'SYNOD_REFUSED'
  override readonly name = 'Refused'
  /** `missing`, `outOfBounds`, `checkFailed`, `notANumber`, `notAList`, `tooLarge`, `invalid` or `unsupported`. */
  readonly reason: Refusal
  /** The index of the rejected operation. */
  readonly operation: number
  /** True if the library reports `tooLarge` because the cluster is full. The same call can succeed once there is space. */
  declare readonly isStorageFull?: true
  constructor(reason: Refusal, operation: number, detail: string, trace?: string) {
    super(detail, trace)
    this.reason = reason
    this.operation = operation
  }
}

/** [AP16] `isStorageFull` distinguishes it from an oversized value, which has the same reason. */
export function storageFull(detail: string, trace?: string): Refused {
  const error = new Refused('tooLarge', 0, `insufficient storage: ${detail}`, trace)
  return Object.assign(error, { isStorageFull: true } as const)
}

/** The outcome is unknown: the call may have taken effect, or may still do so. Retry it only if it is idempotent. */
export class IndefiniteError extends CallError {
  static override readonly code: string = 'SYNOD_INDEFINITE'
  override readonly name = 'IndefiniteError'
  /** The outcome is unknown. */
  readonly definite = false
}

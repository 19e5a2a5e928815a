/** The errors of erasure. */
import { DefiniteError, IndefiniteError, SynodError } from '@synod/cluster/client/errors.ts'

/** The tenant has unfinished sagas or undelivered messages. Nothing was erased, and nothing will be. */
export class ErasureBlocked extends DefiniteError {
  static override readonly code: string = 'SYNOD_ERASURE_BLOCKED'
  override readonly name = 'ErasureBlocked'
  /** Some or all of the unfinished sagas. */
  readonly sagas: readonly { readonly type: string; readonly key: string }[]

  constructor(message: string, sagas: ErasureBlocked['sagas']) {
    super(message)
    this.sagas = sagas
  }
}

/**
 * A part of the tenant may have been erased, or its sagas cancelled. An interrupted erasure resumes automatically;
 * call `erase` again to make sure that it has finished.
 */
export class ErasureIncomplete extends IndefiniteError {
  static override readonly code: string = 'SYNOD_ERASURE_INCOMPLETE'

  constructor(message: string, cause?: unknown) {
    super(message)
    // The type of `name` is fixed by the base class.
    Object.assign(this, { name: 'ErasureIncomplete', cause })
  }
}

/** The work for this key finished before its tenant was erased, and was not repeated. Its outcome is no longer stored. */
export class KeyErased extends SynodError {
  static override readonly code: string = 'SYNOD_KEY_ERASED'
  override readonly name = 'KeyErased'
}

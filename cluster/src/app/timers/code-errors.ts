/** [AP141] Distinguishes the application's mistakes from faults of the cluster. */
import { Refused, SynodError } from '../../client/errors.ts'
import { Invalid } from '../model/actors/schema.ts'
import { UniqueViolation } from '../model/indexes/uniqueness.ts'

/** Whether a commit of a timer or an outbox would also fail like this in a healthy cluster. */
export function isCodeError(error: unknown): boolean {
  if (error instanceof Refused) return error.reason === 'tooLarge' && !error.isStorageFull
  return error instanceof Invalid || ['SYNOD_USAGE', 'SYNOD_OUT_OF_RANGE'].includes(Object(error).code)
}

/** The same for a request in an outbox. The method of a message may throw anything. */
export function isRequestError(error: unknown): boolean {
  return isCodeError(error) || error instanceof UniqueViolation || !(error instanceof SynodError)
}

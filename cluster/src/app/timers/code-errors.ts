/** [AP141] Distinguishes the application's mistakes from faults of the cluster. */
import { Refused } from '../../client/errors.ts'
import { Invalid } from '../model/actors/schema.ts'

/** Whether a commit of a timer or an outbox would also fail like this in a healthy cluster. */
export function isCodeError(error: unknown): boolean {
  if (error instanceof Refused) return error.reason === 'tooLarge' && !error.isStorageFull
  return error instanceof Invalid || ['SYNOD_USAGE', 'SYNOD_OUT_OF_RANGE'].includes(Object(error).code)
}

/** [AP141] Distinguishes the application's mistakes from faults of the cluster. */
import { Refused, SynodError } from '@synod/cluster/client/errors.ts'
import { Impossible } from '../../runs/journal/errors.ts'
import { OutOfBounds } from '../model/actors/counter.ts'
import { RecordExists, RecordNotFound } from '../model/actors/records.ts'
import { Invalid } from '../model/actors/schema.ts'
import { UniqueViolation } from '../model/indexes/uniqueness.ts'

/** Whether a commit of a timer or an outbox would also fail like this in a healthy cluster. */
export function isCodeError(error: unknown): boolean {
  if (error instanceof Refused) return error.reason === 'tooLarge' && !error.isStorageFull
  return error instanceof Invalid || ['SYNOD_USAGE', 'SYNOD_OUT_OF_RANGE'].includes(Object(error).code)
}

/** The library's errors with which a receiver refuses. `PublicError` is in a higher layer, so its code identifies it. */
const refusals: readonly unknown[] = [
  ...[UniqueViolation, RecordExists, RecordNotFound, OutOfBounds, Impossible].map(({ code }) => code),
  'SYNOD_PUBLIC_ERROR',
]

/** The same for a request in an outbox. The method of a message may throw anything. */
export function isRequestError(error: unknown): boolean {
  return isCodeError(error) || !(error instanceof SynodError) || refusals.includes(error.code)
}

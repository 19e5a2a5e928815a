/** Converts a transaction's outcome to an HTTP response. */
import type { Outcome } from '@synod/actors'
import type { Context } from 'hono'
import { requestOf } from './http-request.ts'
import type { ServiceReply } from './node.ts'
import { type PlainResponse, type ProblemExtra, problemResponse, responseOf } from './problem.ts'
import type { OpenRequest } from './request-recorder.ts'

/** How many seconds a client should wait before it tries again. */
const retryAfter = { 'Retry-After': '1' }

/** A group drops a result once the caller has it, or after a timeout, and cannot distinguish the two. */
const tooOld =
  'the result is no longer stored: the transaction may have committed, and will not run again (an Idempotency-Key is retained for 7 days by default)'

const resultExpired =
  'the request with this Idempotency-Key committed earlier and was not executed again; its large response has expired. Read the current data, and do not resend the request with a new key'

type Failure = Exclude<Outcome['status'], 'committed' | 'refused'> | 'insufficientStorage' | 'resultExpired'

/** [EO9] Distinguishes an expired result, whose transaction committed, from an expired id. */
export function failureOf({
  status,
  committed,
}: Exclude<Outcome, { status: 'committed' | 'refused' }>): Failure {
  return committed ? 'resultExpired' : status
}

/** The response to any definite or indefinite failure, except a rejection for a reason in the request itself. */
export function failure(c: Context, status: Failure, detail: string, transaction?: string): Response {
  return responseOf(c, failureAnswer(requestOf(c), status, detail, transaction))
}

/** `open`: the request, if it is recorded. */
export function failureAnswer(
  open: OpenRequest | undefined,
  status: Failure,
  detail: string,
  transaction?: string,
): PlainResponse {
  const extra: ProblemExtra = transaction === undefined ? {} : { members: { transaction } }
  switch (status) {
    case 'unavailable':
    case 'overloaded':
      return problemResponse(open, 503, status, detail, { ...extra, headers: retryAfter })
    case 'insufficientStorage':
      return problemResponse(open, 507, 'insufficient-storage', detail, extra)
    case 'conflictingRequest':
      return problemResponse(open, 422, 'conflicting-request', detail, extra)
    case 'expired':
      return problemResponse(open, 410, 'expired', tooOld, extra)
    case 'resultExpired':
      return problemResponse(open, 410, 'result-expired', resultExpired, {
        members: { ...extra.members, outcome: 'committed' },
      })
    case 'unknown':
      return problemResponse(open, 504, 'outcome-unknown', detail, extra)
  }
}

/** The response to a failed request without a transaction. A read cannot leave anything indefinite behind. */
export function readFailure(
  c: Context,
  asked: Exclude<ServiceReply<never>, { status: 'answered' }>,
): Response {
  return failure(c, asked.status === 'unknown' ? 'unavailable' : asked.status, asked.detail)
}

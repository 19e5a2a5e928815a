/** Converts a node's response to results, or to an error that says whether the call took effect. */
import type { OperationResult, ReadAnswer, ScanAnswer, TransactAnswer } from '@synod/actors'
import type { SocketFailure } from '../node/socket/socket-frame.ts'
import type { NoAnswer } from './connection.ts'
import { DefiniteError, IndefiniteError, Refused, TokenRejected, Unavailable } from './errors.ts'
import { type Traced, withTrace } from './trace-hint.ts'

/** An error response identifies its trace. */
export type CallResponse = (Omit<TransactAnswer, 'id'> | ReadAnswer | ScanAnswer | SocketFailure | NoAnswer) &
  Traced

/** Expands an abbreviated response (`briefAnswers`). */
export function committed(results: readonly OperationResult[]): CallResponse {
  return { type: 'transacted', outcome: { status: 'committed', results } }
}

export function results(response: CallResponse): readonly OperationResult[] {
  const { trace } = response
  if (response.type === 'transacted') {
    const { outcome } = response
    if (outcome.status === 'committed') return outcome.results
    if (outcome.status === 'refused') {
      throw new Refused(outcome.reason, outcome.operation, outcome.detail, trace)
    }
    throw failed(outcome.status, outcome.detail, response)
  }
  if (response.type === 'noAnswer') {
    if (response.sent && response.isDenied)
      throw new IndefiniteError(
        `access was denied while the call was in flight${causeText(response)}; the outcome is unknown`,
      )
    throw response.sent
      ? new IndefiniteError(`no node responded in time${causeText(response)}; the outcome is unknown`)
      : notSent(response)
  }
  if (response.type === 'failed') throw failed(response.status, response.detail, response)
  throw new Error(`unexpected response to a transaction: ${response.type}`)
}

function failed(status: string, detail: string, traced: Traced): Error {
  const { trace } = traced
  switch (status) {
    case 'unavailable':
    case 'overloaded':
      return new Unavailable(withTrace(`${status}: ${detail}`, traced), trace)
    case 'unknown':
    // The transaction may have committed, but its result is no longer stored.
    case 'expired':
      return new IndefiniteError(withTrace(detail, traced), trace)
    default:
      return new DefiniteError(`${status}: ${detail}`, trace)
  }
}

export function readError(response: CallResponse): Error {
  if (response.type === 'noAnswer') {
    return response.sent && !response.isDenied
      ? new Unavailable(`no node responded in time${causeText(response)}`)
      : notSent(response)
  }
  if (response.type === 'transacted' || response.status === 'ok')
    return new Error(`unexpected response to a read: ${response.type}`)
  return response.status === 'invalid' || response.status === 'refused'
    ? new DefiniteError(response.detail, response.trace)
    : new Unavailable(withTrace(response.detail, response), response.trace)
}

function notSent(response: NoAnswer): Unavailable {
  if (response.isDenied) return new TokenRejected(`${response.trouble}; no changes were applied`)
  if (response.behindOthers === true) {
    return new Unavailable(
      'not sent in time, because earlier calls are still pending: make fewer concurrent calls',
    )
  }
  return new Unavailable(
    `no node could be reached in time${causeText(response)}; if the membership has changed, connect to the current nodes`,
  )
}

/** `trouble` describes one attempt. Another attempt may have applied the changes. */
function causeText({ trouble }: NoAnswer): string {
  return trouble === undefined ? '' : ` (${trouble.replace('; no changes were applied', '')})`
}

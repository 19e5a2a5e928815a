/** Interprets a node's answers for the caller: results, or an error that says whether the call took effect. */
import type { OperationResult, ReadAnswer, ScanAnswer, TransactAnswer } from '@synod/actors'
import type { SocketFailure } from '../node/socket/socket-frame.ts'
import type { NoAnswer } from './connection.ts'
import { DefiniteError, IndefiniteError, Refused, Unavailable } from './errors.ts'
import { type Traced, withTrace } from './trace-hint.ts'

/** The answer of an error says where to see how the call went. */
export type CallAnswer = (Omit<TransactAnswer, 'id'> | ReadAnswer | ScanAnswer | SocketFailure | NoAnswer) &
  Traced

/** The answer for which a brief one stands (`briefAnswers`). */
export function committed(results: readonly OperationResult[]): CallAnswer {
  return { type: 'transacted', outcome: { status: 'committed', results } }
}

export function results(answer: CallAnswer): readonly OperationResult[] {
  const { trace } = answer
  if (answer.type === 'transacted') {
    const { outcome } = answer
    if (outcome.status === 'committed') return outcome.results
    if (outcome.status === 'refused') {
      throw new Refused(outcome.reason, outcome.operation, outcome.detail, trace)
    }
    throw failed(outcome.status, outcome.detail, answer)
  }
  if (answer.type === 'noAnswer') {
    throw answer.sent
      ? new IndefiniteError(`no node responded in time${because(answer)}; the outcome is unknown`)
      : unreached(answer)
  }
  if (answer.type === 'failed') throw failed(answer.status, answer.detail, answer)
  throw new Error(`unexpected response to a transaction: ${answer.type}`)
}

function failed(status: string, detail: string, traced: Traced): Error {
  const { trace } = traced
  switch (status) {
    case 'unavailable':
    case 'overloaded':
      return new Unavailable(withTrace(`${status}: ${detail}`, traced), trace)
    case 'unknown':
    // The transaction may have committed, but its answer is no longer kept.
    case 'expired':
      return new IndefiniteError(withTrace(detail, traced), trace)
    default:
      return new DefiniteError(`${status}: ${detail}`, trace)
  }
}

export function readError(answer: CallAnswer): Error {
  if (answer.type === 'noAnswer') {
    return answer.sent ? new Unavailable(`no node responded in time${because(answer)}`) : unreached(answer)
  }
  if (answer.type === 'transacted' || answer.status === 'ok')
    return new Error(`unexpected response to a read: ${answer.type}`)
  // The client has validated the value, so the node does not know the field.
  if (answer.status === 'invalid' && answer.detail.includes('maxAgeMs'))
    return new DefiniteError(
      'follower reads need release 0.3.0: upgrade this node, or omit maxAgeMs',
      answer.trace,
    )
  return answer.status === 'invalid' || answer.status === 'refused'
    ? new DefiniteError(answer.detail, answer.trace)
    : new Unavailable(withTrace(answer.detail, answer), answer.trace)
}

function unreached(answer: NoAnswer): Unavailable {
  if (answer.behindOthers === true) {
    return new Unavailable(
      'not sent in time, because earlier calls are still pending: make fewer concurrent calls',
    )
  }
  return new Unavailable(
    `no node could be reached in time${because(answer)}; if the membership has changed, connect to the current nodes`,
  )
}

/** `trouble` describes one attempt. Another attempt may have applied the changes. */
function because({ trouble }: NoAnswer): string {
  return trouble === undefined ? '' : ` (${trouble.replace('; no changes were applied', '')})`
}

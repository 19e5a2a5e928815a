/** Turns the outcome of a transaction into the answer for the client. Pure. */

import type { Decision } from '../services/logic.ts'
import type { ServiceAnswer } from '../services/messages.ts'
import type { Operation, RefusedOutcome } from '../transactions/operations.ts'
import { paymentKeyspace, stockKeyspace } from './keyspaces.ts'
import type { ShopRefusal } from './messages.ts'

/** Undefined if the values have changed since the read, so that another round begins. */
export function explain(
  refused: RefusedOutcome,
  operations: readonly Operation[],
): ServiceAnswer | undefined {
  if (refused.reason === 'checkFailed') return undefined
  const operation = operations[refused.operation]
  if (operation === undefined) return refuse('badRequest', refused.detail)
  const id = operation.key.split('/')[0] ?? operation.key
  const takes = operation.op === 'add' && operation.amount < 0
  if (operation.keyspace === stockKeyspace) {
    if (refused.reason === 'missing') return refuse('unknownItem', `there is no item ${id}`)
    if (refused.reason === 'outOfBounds' && takes) {
      return refuse('outOfStock', `item ${id} is out of stock: ${-operation.amount} wanted`)
    }
  }
  if (operation.keyspace === paymentKeyspace) {
    if (refused.reason === 'missing') return refuse('unknownUser', `there is no user ${id}`)
    if (refused.reason === 'outOfBounds' && takes) {
      return refuse('outOfCredit', `user ${id} does not have enough credit: ${-operation.amount} wanted`)
    }
  }
  if (refused.reason === 'outOfBounds') {
    return refuse('badRequest', `${operation.keyspace} ${id} would grow beyond ${Number.MAX_SAFE_INTEGER}`)
  }
  return refuse('badRequest', refused.detail)
}

/** The positions in an order's transaction under an id: anchor, check, put or delete, credit, items (order.ts). */
const creditPosition = 3

/** The same for a recorded refusal, whose operations are known only by position. */
export function explainRecorded(refused: RefusedOutcome): ServiceAnswer | undefined {
  if (refused.reason === 'checkFailed') return undefined
  const ofCredit = refused.operation === creditPosition
  if (refused.operation < creditPosition) return refuse('badRequest', refused.detail)
  if (refused.reason === 'missing') return refuse(ofCredit ? 'unknownUser' : 'unknownItem', refused.detail)
  if (refused.reason === 'outOfBounds') return refuse(ofCredit ? 'outOfCredit' : 'outOfStock', refused.detail)
  return refuse('badRequest', refused.detail)
}

export function refused(code: ShopRefusal, detail: string): Decision {
  return { kind: 'answer', answer: refuse(code, detail) }
}

function refuse(code: ShopRefusal, detail: string): ServiceAnswer {
  return { status: 'refused', code, detail }
}

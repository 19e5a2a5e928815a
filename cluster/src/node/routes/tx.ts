/** One-shot transactions (`POST /tx`), and their outcomes (`GET /tx/{id}`). */
import { isRead } from '@synod/actors'
import type { Context } from 'hono'
import { smallBytes } from '../backpressure/byte-budget.ts'
import { bytesOfResults } from '../backpressure/value-bytes.ts'
import { jsonBody } from '../gateway/body.ts'
import { withBufferSpace } from '../gateway/buffer-limits.ts'
import { requestOf } from '../gateway/http-request.ts'
import { askSession, type TransactingNode, withShownValues } from '../gateway/node.ts'
import { parseTransaction, transactionJsonSchema } from '../gateway/operations.ts'
import { failure, failureOf } from '../gateway/outcome.ts'
import { problem } from '../gateway/problem.ts'
import { parameter, type Route } from '../gateway/route.ts'
import { type Guarded, guardedTransact } from './raw-writes.ts'
import { responses } from './schemas.ts'
import { readHandle } from './tx-id.ts'

export function txRoutes(node: TransactingNode, deadlineMs: number): readonly Route[] {
  const tag = 'transactions'
  return [
    {
      method: 'POST',
      path: '/tx',
      tag,
      operationId: 'runTransaction',
      summary: 'Run operations as one atomic, serializable transaction',
      result: responses.transaction,
      body: transactionJsonSchema,
      answers: {
        200: 'The transaction committed.',
        400: 'An operation is invalid or exceeds a limit.',
        403: 'An operation writes to a keyspace of the shop, the token lacks a permission, or the origin or host name is not allowed.',
        409: 'A check failed, or a value would exceed its bounds. No changes were applied.',
        504: 'The request timed out, and the outcome is unknown.',
      },
      handle: c => run(c, node, deadlineMs),
    },
    {
      method: 'GET',
      path: '/tx/{id}',
      tag,
      operationId: 'getTransaction',
      summary: 'Get the outcome of a transaction',
      result: responses.transaction,
      answers: {
        200: 'The transaction committed.',
        404: 'The transaction has not run yet. It still can if its request is in flight. The outcome of a read-only transaction is not stored.',
        409: 'The transaction was rejected. No changes were applied.',
        410: 'The result is no longer stored.',
        504: 'The request timed out, and the outcome is unknown.',
      },
      handle: c => lookup(c, node, deadlineMs),
    },
  ]
}

async function run(c: Context, node: TransactingNode, deadlineMs: number): Promise<Response> {
  const operations = parseTransaction(await jsonBody(c))
  const asked = await guardedTransact(c, node, deadlineMs, operations)
  if (asked.status !== 'answered') return failure(c, asked.status, asked.detail)
  return outcomeResponse(c, node, asked.result, operations.every(isRead))
}

async function lookup(c: Context, node: TransactingNode, deadlineMs: number): Promise<Response> {
  const handle = parameter(c, 'id')
  const open = requestOf(c)
  const asked = await askSession(
    node,
    { type: 'lookup', ...readHandle(handle, open?.principal), deadlineMs },
    open,
  )
  if (asked.status !== 'answered') return failure(c, asked.status, asked.detail)
  const answer = asked.result
  if (answer.type !== 'transacted') throw new Error(`the session answered a lookup with ${answer.type}`)
  const { outcome } = answer
  // The coordinating group says so, not this node: it was asked, and knows nothing.
  return outcome.status === 'unavailable'
    ? notKnown(c, handle)
    : outcomeResponse(c, node, { outcome, id: handle })
}

function notKnown(c: Context, transaction: string): Response {
  const detail =
    'the transaction has not run yet; if its request may still be in flight, repeat this lookup. ' +
    'A read-only transaction may have run, because its outcome is not stored: send it again'
  return problem(c, 404, 'not-found', detail, { members: { transaction } })
}

function outcomeResponse(
  c: Context,
  node: TransactingNode,
  { outcome, id, warnings }: Guarded,
  isReadOnly = false,
): Promise<Response> | Response {
  if (outcome.status === 'refused') {
    const { reason, operation, detail } = outcome
    const status = reason === 'invalid' || reason === 'tooLarge' ? 400 : 409
    const hint = reason === 'missing' ? '; set `initial` to create it' : ''
    return problem(c, status, 'refused', detail + hint, { members: { id, reason, operation } })
  }
  if (outcome.status !== 'committed') return failure(c, failureOf(outcome), outcome.detail, id)
  const results = withShownValues(node.rawWriteGuard?.(), outcome.results)
  const answer = () => c.json<object>({ id, status: 'committed', results, warnings })
  const bytes = bytesOfResults(results) + (warnings === undefined ? 0 : JSON.stringify(warnings).length)
  if (bytes <= smallBytes) return answer()
  if (isReadOnly) {
    // [TX50] The results are not stored, so the client must repeat the request.
    const reject = (): Response =>
      failure(c, 'overloaded', 'too many large responses are queued on this node; retry later')
    return withBufferSpace(c, node.memory.replies, bytes, answer, reject)
  }
  const detail =
    'the transaction committed, but too many large responses are queued on this node; fetch its results later with GET /tx/{id}'
  return withBufferSpace(c, node.memory.replies, bytes, answer, () => failure(c, 'unknown', detail, id))
}

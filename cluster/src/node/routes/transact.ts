/**
 * Runs a transaction of the caller's own operations (`/tx`, `/kv`). If the request has an `Idempotency-Key`, a key
 * derived from it coordinates the transaction (GW11). The answer reads as if there were no such key.
 */
import { anchored, anchorKey, type Operation, type OperationResult, type Outcome } from '@synod/actors'
import type { Context } from 'hono'
import { requestOf } from '../gateway/http-request.ts'
import { askSession, type ServiceReply, type TransactingNode } from '../gateway/node.ts'
import { maxOperations } from '../gateway/operations.ts'
import { HttpProblem } from '../gateway/problem.ts'
import { admitRetries, recordedIdempotency } from './idempotency.ts'
import { writeHandle } from './tx-id.ts'

export interface Transacted {
  readonly outcome: Outcome
  /** The id for `GET /tx/{id}`. */
  readonly id: string
}

/** Throws `HttpProblem` if an `Idempotency-Key` leaves no room for the operation that it adds. */
export async function transact(
  c: Context,
  node: TransactingNode,
  deadlineMs: number,
  operations: readonly Operation[],
): Promise<ServiceReply<Transacted>> {
  const [first] = operations
  if (first === undefined) throw new Error('a transaction must have operations')
  refuseConditions(c)
  const keyed = await recordedIdempotency(c, node, deadlineMs)
  if (keyed.status !== 'answered') return keyed
  const under = keyed.result
  if (under !== undefined && operations.length === maxOperations) {
    const max = maxOperations - 1
    throw new HttpProblem(
      `${operations.length} operations: at most ${max} fit in a transaction with an Idempotency-Key`,
    )
  }
  const all = anchored(node.anchors, under?.id, operations)
  const open = requestOf(c)
  const request = { type: 'transact', operations: all, deadlineMs, ...under } as const
  const asked = await admitRetries(c, node, request, via => askSession(via, request, open))
  if (asked.status !== 'answered') return asked
  const { result } = asked
  if (result.type !== 'transacted') throw new Error(`the session answered a transaction with ${result.type}`)
  if (open !== undefined) open.transaction = result.id
  const { keyspace, key } = under === undefined ? first : anchorKey(node.anchors, under.id)
  const id = writeHandle({ id: result.id, keyspace, key }, open?.principal)
  const outcome = under === undefined ? result.outcome : withoutAnchor(result.outcome, operations.length)
  return { status: 'answered', result: { outcome, id } }
}

function withoutAnchor(outcome: Outcome, count: number): Outcome {
  switch (outcome.status) {
    case 'committed':
      return { ...outcome, results: ownResults(outcome.results, count) }
    case 'refused':
      return { ...outcome, operation: Math.max(0, outcome.operation - 1) }
    default:
      return outcome
  }
}

/** An `add` reports its new value only when it is alone. The anchor joins it, so `anchored` also reads the key. */
function ownResults([, ...own]: readonly OperationResult[], count: number): readonly OperationResult[] {
  const read = own[count]
  return read !== undefined && 'value' in read ? [{ value: read.value as number }] : own
}

/** If the condition were ignored, a write that should only create a key would replace its value. */
function refuseConditions(c: Context): void {
  const condition = ['If-Match', 'If-None-Match', 'If-Unmodified-Since'].find(
    name => c.req.header(name) !== undefined,
  )
  if (condition === undefined) return
  throw new HttpProblem(
    `${condition}: conditional headers are not supported; use POST /kv/{keyspace}/{key}/cas, or a check in POST /tx`,
  )
}

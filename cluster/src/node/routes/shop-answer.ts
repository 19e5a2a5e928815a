/** Asks a service of the shop, and puts its answer in terms of HTTP. */
import { type ServiceAnswer, sizeOf } from '@synod/actors'
import type { Json } from '@synod/runtime/protocol'
import type { Context } from 'hono'
import { readResponse } from '../gateway/buffer-limits.ts'
import { requestOf } from '../gateway/http-request.ts'
import { askActor, type ServiceReply, type TransactingNode } from '../gateway/node.ts'
import { failureAnswer, failureOf } from '../gateway/outcome.ts'
import { type PlainResponse, problemResponse, responseOf } from '../gateway/problem.ts'
import type { OpenRequest } from '../gateway/request-recorder.ts'
import { admitRetries, recordedIdempotency } from './idempotency.ts'
import type { ShopRoute } from './shop.ts'
import { writeHandle } from './tx-id.ts'

type Asking = Pick<ShopRoute, 'tag' | 'request' | 'deadlineMs'>

export async function serveShop(
  c: Context,
  node: TransactingNode,
  { tag, request, deadlineMs }: Asking,
): Promise<Response> {
  const asked = request(c.req)
  const open = requestOf(c)
  const key = c.req.method === 'GET' ? undefined : await recordedIdempotency(c, node, deadlineMs)
  if (key !== undefined && key.status !== 'answered') return responseOf(c, shopAnswer(key, open))
  const message = { ...asked, ...key?.result, deadlineMs }
  const first = key?.result?.id
  // [SV9] A batch writes its rows again until its second record exists.
  const isBatch = 'type' in asked && asked.type === 'batchInit'
  const id = first && isBatch ? { ...first, sequence: first.sequence + 1 } : first
  const reply = await admitRetries(c, node, { id, deadlineMs }, via =>
    askActor<ServiceAnswer>(via, tag, message, open),
  )
  return readResponse(c, node, bytesOf(reply), () => responseOf(c, shopAnswer(reply, open)))
}

/** An order may have thousands of items. */
function bytesOf(asked: ServiceReply<ServiceAnswer>): number {
  if (asked.status !== 'answered' || asked.result.status !== 'ok') return 0
  const { items } = asked.result.body as { readonly items?: Json }
  return items === undefined ? 0 : sizeOf(items)
}

const textHeaders = { 'Content-Type': 'text/plain; charset=UTF-8' }
const jsonHeaders = { 'Content-Type': 'application/json' }

/** Notes the transaction and the problem in `open`, if there are any. */
export function shopAnswer(asked: ServiceReply<ServiceAnswer>, open: OpenRequest | undefined): PlainResponse {
  if (asked.status !== 'answered') return failureAnswer(open, asked.status, asked.detail)
  const answer = asked.result
  if (open !== undefined && 'transaction' in answer) open.transaction = answer.transaction?.id
  switch (answer.status) {
    case 'ok':
      return typeof answer.body === 'string'
        ? { status: 200, headers: textHeaders, body: answer.body }
        : { status: 200, headers: jsonHeaders, body: JSON.stringify(answer.body) }
    case 'refused':
      return problemResponse(open, 400, 'refused', answer.detail, { members: { reason: answer.code } })
    default: {
      const { transaction } = answer
      return failureAnswer(
        open,
        failureOf(answer),
        answer.detail,
        transaction && writeHandle(transaction, open?.principal),
      )
    }
  }
}

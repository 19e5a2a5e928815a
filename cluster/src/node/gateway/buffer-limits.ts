/** Reserves buffer space for large HTTP bodies until the response is sent or the client is gone. */
import type { ServerResponse } from 'node:http'
import type { Context } from 'hono'
import type { BodyQueue } from '../backpressure/body-queue.ts'
import { smallBytes } from '../backpressure/byte-budget.ts'
import type { GatewayNode } from './node.ts'
import { failure } from './outcome.ts'

/** A client that reads nothing for this long is disconnected. Each write that the kernel accepts restarts the time. */
export const unreadMs = 10_000

type HandlerResult = Response | Promise<Response>

/** `reject` responds if the space does not become available in time. */
export async function withBufferSpace(
  c: Context,
  queue: BodyQueue,
  bytes: number,
  respond: () => HandlerResult,
  reject: () => HandlerResult,
): Promise<Response> {
  const { outgoing } = (c.env ?? {}) as { readonly outgoing?: ServerResponse }
  if (outgoing === undefined) return respond()
  if (!(await queue.enter(bytes))) return reject()
  if (outgoing.destroyed) queue.leave(bytes)
  else outgoing.once('close', () => queue.leave(bytes))
  const response = await respond()
  // Shorter than for other responses, because other requests may wait for the space.
  outgoing.socket?.setTimeout(unreadMs)
  return response
}

/** Responds to a read of `bytes` bytes. Without buffer space, the client must retry. */
export function readResponse(
  c: Context,
  node: GatewayNode,
  bytes: number,
  respond: () => Response,
): HandlerResult {
  if (bytes <= smallBytes) return respond()
  const detail = 'too many large responses are buffered at this node: request fewer at once'
  return withBufferSpace(c, node.memory.replies, bytes, respond, () => failure(c, 'overloaded', detail))
}

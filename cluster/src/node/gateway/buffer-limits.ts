/**
 * Large bodies and answers over HTTP keep their room until the answer has left or the client is gone (SPEC.md, GW23).
 * Clients that read nothing are disconnected. Small bodies and answers skip all this.
 */
import type { ServerResponse } from 'node:http'
import type { Context } from 'hono'
import type { Gate } from '../backpressure/body-queue.ts'
import { smallBytes } from '../backpressure/byte-budget.ts'
import type { GatewayNode } from './node.ts'
import { failure } from './outcome.ts'

/** How long a client may read nothing of its waiting answer. Node notices each part that the kernel takes. */
export const unreadMs = 10_000

type Answer = Response | Promise<Response>

/** `refuse` gives the answer if there was no room in time. */
export async function withRoom(
  c: Context,
  gate: Gate,
  bytes: number,
  answer: () => Answer,
  refuse: () => Answer,
): Promise<Response> {
  const { outgoing } = (c.env ?? {}) as { readonly outgoing?: ServerResponse }
  if (outgoing === undefined) return answer()
  if (!(await gate.enter(bytes))) return refuse()
  if (outgoing.destroyed) gate.leave(bytes)
  else outgoing.once('close', () => gate.leave(bytes))
  const response = await answer()
  // Shorter than for other answers (GW17), because others may wait for the room.
  outgoing.socket?.setTimeout(unreadMs)
  return response
}

/** Answers a read that has `bytes` bytes. If there is no room, the client can read again. */
export function readResponse(c: Context, node: GatewayNode, bytes: number, answer: () => Response): Answer {
  if (bytes <= smallBytes) return answer()
  const detail = 'too many large responses are buffered at this node: request fewer at once'
  return withRoom(c, node.memory.replies, bytes, answer, () => failure(c, 'overloaded', detail))
}

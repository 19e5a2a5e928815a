/** External messages and requests, which come from the host or from another node, and their responses. */
import { assert, type Request } from '../actor.ts'
import { type Address, address, type NodeId } from '../address.ts'
import { bury, type Core } from './core.ts'
import { deepFreeze } from './freeze.ts'
import type { Answer, DeadLetterReason, Envelope } from './ports.ts'

/** The sender address of messages that no actor sent. */
export const externalSender = '' as Address

export function receive(core: Core, envelope: Envelope): void {
  const { to, from, message, request, trace, cause = 0 } = envelope
  if (core.ports.freeze) deepFreeze(message)
  core.delivery.cause = cause
  if (!core.delivery.admits(to, message)) {
    if (request === undefined) bury(core, envelope, 'overloaded')
    else rejectRequest(core, to, request, message, 'overloaded')
  } else if (request === undefined) {
    if (!core.delivery.deliver(from, to, message, trace)) bury(core, envelope, 'no such actor')
  } else if (envelope.isReply) complete(core, from, request.id, message as Answer)
  else {
    const reason = core.delivery.request(to, request, message, trace)
    if (reason !== undefined) rejectRequest(core, to, request, message, reason)
  }
}

export function tell(core: Core, to: Address, message: unknown, trace: string | undefined): void {
  if (core.ports.freeze) deepFreeze(message)
  core.delivery.cause = core.ports.recorder?.event ?? 0
  core.delivery.send(externalSender, to, message, trace)
}

export function ask(
  core: Core,
  to: Address,
  message: unknown,
  timeoutMs: number,
  done: (answer: Answer) => void,
  trace: string | undefined,
): void {
  const { ports, requests, limits } = core
  assert(timeoutMs >= 0, 'a request must have a time-out: a number from 0')
  if (ports.freeze) deepFreeze(message)
  if (requests.size >= limits.requests) {
    requests.refuse(done, { outcome: 'refused', reason: 'overloaded' })
    return
  }
  core.delivery.cause = ports.recorder?.event ?? 0
  const request = { node: ports.node, id: requests.open(done, ports.clock().monotonicMs + timeoutMs) }
  const reason = core.delivery.request(to, request, message, trace)
  if (reason !== undefined) rejectRequest(core, to, request, message, reason)
}

/** Notifies the caller that its request will never be handled. */
export function rejectRequest(
  core: Core,
  to: Address,
  request: Request,
  message: unknown,
  reason: DeadLetterReason,
): void {
  bury(core, { to, from: externalSender, message, request, cause: core.delivery.cause }, reason)
  recordResponse(core, to, request)
  respond(core, to, request, { outcome: 'refused', reason }, undefined)
}

/** Call it during the event that responds, even if the response is held. */
export function recordResponse({ ports }: Core, from: Address, request: Request): void {
  if (request.node === ports.node) ports.recorder?.replied(from, request)
}

export function respond(
  core: Core,
  from: Address,
  request: Request,
  result: Answer,
  trace: string | undefined,
): void {
  if (request.node === core.ports.node) complete(core, from, request.id, result)
  else core.delivery.answer(from, request, result, trace)
}

/** [KN36] The caller need not wait for a response. */
export function onUnsent(core: Core, envelope: Envelope, reason: DeadLetterReason): void {
  const { from, request, isReply, trace } = envelope
  bury(core, envelope, reason)
  if (request === undefined) return
  if (isReply !== true) core.requests.complete(request.id, { outcome: 'refused', reason })
  else if (reason === 'cannot be sent') {
    // The request was handled, and a rejection would imply that it had no effect.
    core.delivery.answer(from, request, { outcome: 'timeout', reason }, trace)
  }
}

function complete(core: Core, from: Address, id: number, result: Answer): void {
  if (core.requests.complete(id, result)) return
  const node: NodeId = core.ports.node
  const to = address(node, 'kernel', 'asker')
  bury(core, { to, from, message: result, request: { node, id }, isReply: true }, 'late reply')
}

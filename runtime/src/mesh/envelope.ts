/**
 * Checks the form of a peer's envelopes before the kernel sees them (SPEC.md, MS9). A peer may send from its own
 * actors to this node's actors, send requests in its own name, and answer requests of this node.
 */
import type { Address, NodeId } from '../address.ts'
import type { Answer, Envelope } from '../kernel/ports.ts'
import { FrameError, isCount } from './frame-error.ts'

const extraWidth = 5

type Mutable<T> = { -readonly [Key in keyof T]: T[Key] }
/** An envelope whose cause, its position on the link, is filled in by the link. */
export type Arriving = Envelope & { cause: number }

/** `fields`: [kind, incarnation, turn, strings, routes, messages, extras]; see `encodeEnvelopes`. */
export function readEnvelopes(fields: readonly unknown[], peer: NodeId, self: NodeId): Arriving[] {
  const [, , , strings, routes, messages, extras] = fields
  if (!Array.isArray(strings) || !Array.isArray(routes) || !Array.isArray(messages)) {
    throw new FrameError('invalid fields in an envelope frame')
  }
  if (routes.length !== messages.length * 2) throw new FrameError('route and message counts differ')
  const owners = strings.map(text => (isOf(self, text) ? self : isOf(peer, text) ? peer : undefined))
  const envelopes = new Array<Mutable<Arriving>>(messages.length)
  for (let index = 0; index < messages.length; index++) {
    const to = routes[2 * index]
    const from = routes[2 * index + 1]
    // A list used as an index would become a text, level by level, and deep nesting would exhaust the stack.
    if (!isCount(to) || !isCount(from)) throw new FrameError('a route that is not a number')
    if (owners[to] !== self) throw new FrameError('an envelope for an actor of another node')
    if (owners[from] !== peer && strings[from] !== '') throw new FrameError('an envelope from a third node')
    envelopes[index] = {
      to: strings[to] as Address,
      from: strings[from] as Address,
      message: messages[index],
      cause: 0,
    }
  }
  if (extras !== null && extras !== undefined) readExtras(extras, envelopes, peer, self)
  return envelopes
}

function readExtras(extras: unknown, envelopes: Mutable<Envelope>[], peer: NodeId, self: NodeId): void {
  if (!Array.isArray(extras) || extras.length % extraWidth !== 0)
    throw new FrameError('invalid length of envelope extras')
  for (let at = 0; at < extras.length; at += extraWidth) {
    const [index, node, id, isReply, trace] = extras.slice(at, at + extraWidth)
    const envelope = isCount(index) ? envelopes[index] : undefined
    if (envelope === undefined) throw new FrameError('extras without an envelope')
    if (typeof trace === 'string') envelope.trace = trace
    else if (trace !== null) throw new FrameError('the trace context is not a string')
    if (node === null) continue
    if (node !== (isReply === true ? self : peer)) throw new FrameError('a request on behalf of another node')
    if (!isCount(id)) throw new FrameError('a request without a number')
    envelope.request = { node, id }
    if (isReply !== true) continue
    if (!isAnswer(envelope.message)) throw new FrameError('a malformed reply')
    envelope.isReply = true
  }
}

function isAnswer(message: unknown): message is Answer {
  if (typeof message !== 'object' || message === null) return false
  const { outcome, reason } = message as { outcome?: unknown; reason?: unknown }
  const hasReason = typeof reason === 'string'
  return (
    outcome === 'answered' ||
    (outcome === 'refused' && hasReason) ||
    (outcome === 'timeout' && (hasReason || reason === undefined))
  )
}

/** Whether the text has the form `node/type/name`, with this node. */
function isOf(node: NodeId, text: unknown): boolean {
  if (typeof text !== 'string') throw new FrameError('a non-string entry in the string table')
  if (text[node.length] !== '/' || !text.startsWith(node)) return false
  const next = text.indexOf('/', node.length + 1)
  return next > node.length + 1 && next < text.length - 1
}

/**
 * Detours of one node (../relay/SPEC.md), as its actors use them. Messages to a node whose link is broken go over
 * another node. The receiver gets them as if they had come from their sender directly.
 */
import { type Address, address, type Event, type NodeId, nodeOf, type Outbox } from '@synod/runtime/protocol'
import type { MessageKind } from './log.ts'

export const relayType = 'relay'

export function relayOn(node: NodeId): Address {
  return address(node, relayType, 'main')
}

/** To the relay of the node between, and from there to the relay of the receiver's node. */
export interface Pass {
  readonly type: 'pass'
  readonly from: Address
  readonly to: Address
  readonly message: unknown
  /** See `Outbox.send`. The sender cannot observe the second link. */
  readonly dedupKey?: string
}

/** To the relay of an actor's own node, from one that began while the node ran. */
export interface UsesDetours {
  readonly type: 'usesDetours'
}

/** From the relay of an actor's own node. */
export type FromRelay =
  | { readonly type: 'passed'; readonly from: Address; readonly message: unknown }
  /** `over`: node → the node between. `away`: nodes that are not heard and have no detour. */
  | {
      readonly type: 'detours'
      readonly over: Readonly<Record<string, NodeId>>
      readonly away: readonly NodeId[]
    }

export const relayMessages: Record<(Pass | UsesDetours)['type'], MessageKind> = {
  usesDetours: { reach: 'local', about: 'heartbeat' },
  pass: { reach: 'between nodes', about: 'transaction' },
}
export const fromRelayMessages: Record<FromRelay['type'], MessageKind> = {
  passed: { reach: 'local', about: 'transaction' },
  detours: { reach: 'local', about: 'heartbeat' },
}

/** What an actor knows of detours. */
export interface Detours {
  readonly self: Address
  /** Node → the node between. Empty as long as all links work. */
  readonly over: Map<NodeId, NodeId>
}

export function sendOver(
  { self, over }: Detours,
  out: Pick<Outbox, 'send'>,
  to: Address,
  message: unknown,
  dedupKey?: string | number,
): void {
  const between = over.size === 0 ? undefined : over.get(nodeOf(to))
  if (between === undefined) {
    out.send(to, message, dedupKey)
    return
  }
  const pass: Pass = {
    type: 'pass',
    from: self,
    to,
    message,
    ...(dedupKey !== undefined && { dedupKey: `${self} ${to} ${dedupKey}` }),
  }
  out.send(relayOn(between), pass, pass.dedupKey)
}

/**
 * The events that an event stands for: a message that was passed on arrives from its sender, and a node counts as
 * reachable as long as there is a detour. Undefined, almost always: it stands for itself.
 */
export function arriving<Message>(
  { over }: Detours,
  event: Event<Message | FromRelay>,
): readonly Event<Message>[] | undefined {
  if (event.kind === 'peer' && !event.reachable && over.has(event.node)) return []
  if (event.kind !== 'message' || !isFromRelay(event.message)) return undefined
  const { message, now } = event
  if (message.type === 'passed') {
    return [{ kind: 'message', from: message.from, message: message.message as Message, now }]
  }
  const before = [...over.keys()]
  over.clear()
  for (const [node, between] of Object.entries(message.over)) over.set(node as NodeId, between)
  const found = [...over.keys()].filter(node => !before.includes(node))
  const lost = message.away.filter(node => before.includes(node) && !over.has(node))
  return [
    ...found.map(node => ({ kind: 'peer', node, reachable: true, now }) as const),
    ...lost.map(node => ({ kind: 'peer', node, reachable: false, now }) as const),
  ]
}

function isFromRelay(message: unknown): message is FromRelay {
  const type = (message as { readonly type?: unknown } | null)?.type
  return type === 'passed' || type === 'detours'
}

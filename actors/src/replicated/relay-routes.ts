/** How actors send and receive through relay routes (../relay/SPEC.md). Messages call a route a `detour`. */
import { type Address, address, type Event, type NodeId, nodeOf, type Outbox } from '@synod/runtime/protocol'
import type { MessageKind } from './log.ts'

export const relayType = 'relay'

export function relayOn(node: NodeId): Address {
  return address(node, relayType, 'main')
}

/** To the relay of the intermediate node, and from there to the relay of the receiver's node. */
export interface Pass {
  readonly type: 'pass'
  readonly from: Address
  readonly to: Address
  readonly message: unknown
  /** See `Outbox.send`. The sender cannot observe the second link. */
  readonly dedupKey?: string
}

/** To the local relay, from an actor that was started after its node. */
export interface RouteSubscription {
  readonly type: 'usesDetours'
}

/** From the local relay. */
export type FromRelay =
  | { readonly type: 'passed'; readonly from: Address; readonly message: unknown }
  /** `over`: destination → intermediate node. `away`: unreachable nodes without a route. */
  | {
      readonly type: 'detours'
      readonly over: Readonly<Record<string, NodeId>>
      readonly away: readonly NodeId[]
    }

export const relayMessages: Record<(Pass | RouteSubscription)['type'], MessageKind> = {
  usesDetours: { reach: 'local', about: 'heartbeat' },
  pass: { reach: 'between nodes', about: 'transaction' },
}
export const fromRelayMessages: Record<FromRelay['type'], MessageKind> = {
  passed: { reach: 'local', about: 'transaction' },
  detours: { reach: 'local', about: 'heartbeat' },
}

export interface RelayRoutes {
  readonly self: Address
  /** Destination → intermediate node. Empty while all links work. */
  readonly over: Map<NodeId, NodeId>
  /** [DT5] The latest hint about each direct link. */
  readonly isLinked: Map<NodeId, boolean>
}

export function sendRouted(
  { self, over }: RelayRoutes,
  out: Pick<Outbox, 'send'>,
  to: Address,
  message: unknown,
  dedupKey?: string | number,
): void {
  const via = over.size === 0 ? undefined : over.get(nodeOf(to))
  if (via === undefined) {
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
  out.send(relayOn(via), pass, pass.dedupKey)
}

/**
 * Translates an event: a relayed message arrives from its original sender, and a node is reachable while it has a route.
 * Undefined if the event needs no translation.
 */
export function unwrapRelayed<Message>(
  { over, isLinked }: RelayRoutes,
  event: Event<Message | FromRelay>,
): readonly Event<Message>[] | undefined {
  if (event.kind === 'peer') isLinked.set(event.node, event.reachable)
  if (event.kind === 'peer' && !event.reachable && over.has(event.node)) return []
  if (event.kind !== 'message' || !isFromRelay(event.message)) return undefined
  const { message, now } = event
  if (message.type === 'passed') {
    return [{ kind: 'message', from: message.from, message: message.message as Message, now }]
  }
  const before = [...over.keys()]
  over.clear()
  for (const [node, via] of Object.entries(message.over)) over.set(node as NodeId, via)
  const found = [...over.keys()].filter(node => !before.includes(node))
  const lost = before.filter(node => !over.has(node) && !(isLinked.get(node) ?? !message.away.includes(node)))
  return [
    ...found.map(node => ({ kind: 'peer', node, reachable: true, now }) as const),
    ...lost.map(node => ({ kind: 'peer', node, reachable: false, now }) as const),
  ]
}

function isFromRelay(message: unknown): message is FromRelay {
  const type = (message as { readonly type?: unknown } | null)?.type
  return type === 'passed' || type === 'detours'
}

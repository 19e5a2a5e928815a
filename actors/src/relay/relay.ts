/**
 * A node's relay, `<node>/relay/main`: finds routes around broken links, and forwards messages for other nodes (SPEC.md).
 *
 * After Alfatafta and others, "Toward a Generic Fault Tolerance Technique for Partial Network Partitioning" (OSDI 2020).
 * There, all nodes exchange their connectivity. Here, a node sends probes through its peers.
 */
import {
  type ActorType,
  type Address,
  assert,
  type Event,
  type NodeId,
  type Now,
  nodeOf,
  type Outbox,
  unreachable,
} from '@synod/runtime/protocol'
import {
  type FromRelay,
  type Pass,
  type RouteSubscription,
  relayOn,
  relayType,
} from '../replicated/relay-routes.ts'

type ToRelay = Pass | RouteSubscription

/** A probe and its acknowledgement. Between relays, inside a `Pass`. */
export type RelayMessage = { readonly type: 'detourAsked' } | { readonly type: 'detourFound' }

export interface RelayConfig {
  readonly nodes: readonly NodeId[]
  /** The local actors that subscribe to routes. */
  readonly users: readonly Address[]
}

interface Route {
  readonly between: NodeId
  readonly heardAt: number
}

export interface RelayState {
  readonly node: NodeId
  /** The founding members, and every node that has been reachable since the start. */
  readonly others: NodeId[]
  readonly users: Set<Address>
  /** Nodes that are not directly reachable. */
  readonly away: Set<NodeId>
  readonly detours: Map<NodeId, Route>
  isTicking: boolean
}

/** A route expires after three unacknowledged probes. */
const probeIntervalMs = 1_000
const routeExpiryMs = 3_500

export const relay: ActorType<RelayState, ToRelay, RelayConfig> = {
  type: relayType,
  observesPeers: true,

  start: ({ node, config }) => ({
    node,
    others: config.nodes.filter(other => other !== node),
    users: new Set(config.users),
    away: new Set(),
    detours: new Map(),
    isTicking: false,
  }),

  receive(state, event, out) {
    onEvent(state, event, out)
    const isNeeded = state.away.size + state.detours.size > 0
    if (isNeeded && !state.isTicking) out.setTimer('ask', probeIntervalMs)
    state.isTicking = isNeeded
  },

  check({ detours, node }) {
    for (const [to, { between }] of detours) {
      assert(between !== node && between !== to, '[DT1] a detour leads over a third node')
    }
  },

  describe: ({ away, detours }) => ({
    away: [...away].sort(),
    detours: Object.fromEntries([...detours].map(([node, { between }]) => [node, between])),
  }),
}

function onEvent(state: RelayState, event: Event<ToRelay>, out: Outbox): void {
  switch (event.kind) {
    case 'peer':
      onPeer(state, event.node, event.reachable, out)
      return
    case 'timer':
      onTick(state, event.now, out)
      return
    case 'message':
      if (event.message.type === 'usesDetours') state.users.add(event.from)
      else onPass(state, nodeOf(event.from), event.message, event.now, out)
      return
    case 'request':
      return
    default:
      unreachable(event)
  }
}

/** [DT3] A route ends when its intermediate node becomes unreachable. */
function onPeer(state: RelayState, node: NodeId, isReachable: boolean, out: Outbox): void {
  if (isReachable) {
    if (!state.others.includes(node)) state.others.push(node)
    state.away.delete(node)
    if (state.detours.has(node)) probeDirectly(node, state, out)
    return
  }
  state.away.add(node)
  const ended = [...state.detours].flatMap(([to, { between }]) => (between === node ? [to] : []))
  for (const to of ended) state.detours.delete(to)
  if (ended.length > 0) publishRoutes(state, out)
  for (const to of [node, ...ended]) if (state.away.has(to)) probe(state, to, out)
}

/** [DT3] A direct acknowledgement shows that the link works in both directions. */
function probeDirectly(node: NodeId, state: RelayState, out: Outbox): void {
  sendVia(state, node, node, { type: 'detourAsked' }, out)
}

/** [DT1] Through every reachable node. */
function probe(state: RelayState, node: NodeId, out: Outbox): void {
  for (const via of state.others) {
    if (via !== node && !state.away.has(via)) sendVia(state, node, via, { type: 'detourAsked' }, out)
  }
}

function sendVia({ node }: RelayState, to: NodeId, via: NodeId, message: RelayMessage, out: Outbox): void {
  out.send(relayOn(via), { type: 'pass', from: relayOn(node), to: relayOn(to), message } satisfies Pass)
}

/** [DT2] A message is relayed only once, so it cannot loop. */
function onPass(state: RelayState, sender: NodeId, pass: Pass, now: Now, out: Outbox): void {
  const { from, to } = pass
  const receiver = nodeOf(to)
  if (receiver !== state.node) {
    if (nodeOf(from) === sender && !state.away.has(receiver)) out.send(relayOn(receiver), pass, pass.dedupKey)
  } else if (to === relayOn(state.node)) {
    onProbeMessage(state, nodeOf(from), sender, pass.message as RelayMessage, now, out)
  } else {
    out.send(to, { type: 'passed', from, message: pass.message } satisfies FromRelay)
  }
}

/** [DT1] A probe also establishes the reverse route, even if its sender is directly reachable. */
function onProbeMessage(
  state: RelayState,
  from: NodeId,
  between: NodeId,
  message: RelayMessage,
  { monotonicMs }: Now,
  out: Outbox,
): void {
  if (message.type === 'detourAsked') sendVia(state, from, between, { type: 'detourFound' }, out)
  if (between === from) {
    if (message.type === 'detourFound' && state.detours.delete(from)) publishRoutes(state, out)
    return
  }
  const known = state.detours.get(from)
  const isFresh = known !== undefined && monotonicMs - known.heardAt <= probeIntervalMs * 1.5
  if (isFresh && known.between !== between) return
  state.detours.set(from, { between, heardAt: monotonicMs })
  if (known?.between === between) return
  publishRoutes(state, out)
  if (!state.away.has(from)) probeDirectly(from, state, out)
}

/** [DT3] Routes end without a recent confirmation. */
function onTick(state: RelayState, { monotonicMs }: Now, out: Outbox): void {
  state.isTicking = false
  const routeCount = state.detours.size
  for (const [node, { heardAt }] of state.detours) {
    if (monotonicMs - heardAt > routeExpiryMs) state.detours.delete(node)
  }
  for (const node of state.away) probe(state, node, out)
  for (const node of state.detours.keys()) if (!state.away.has(node)) probeDirectly(node, state, out)
  // Repeated, because a subscriber may have restarted.
  if (routeCount > 0) publishRoutes(state, out)
}

function publishRoutes({ users, detours, away }: RelayState, out: Outbox): void {
  const message: FromRelay = {
    type: 'detours',
    over: Object.fromEntries([...detours].map(([node, { between }]) => [node, between])),
    away: [...away].filter(node => !detours.has(node)),
  }
  for (const user of users) out.send(user, message)
}

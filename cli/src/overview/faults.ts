/** The injected faults of a cluster, and their effect on the messages of a link. */
import { describeFault } from '@synod/cluster/launcher/faults/describe-fault.ts'
import type { FaultOrder, MessageFault } from '@synod/cluster/launcher/faults/fault-requests.ts'
import type { FaultRuleReport } from '@synod/cluster/node/status/node-status.ts'
import type { ClusterAnswers } from './assemble.ts'
import { undoOf } from './health/remedies.ts'
import type { FaultView } from './overview.ts'

export type ActiveFaults = Readonly<Record<string, FaultView & { readonly order: FaultOrder }>>

/** The launcher's faults, and the rules that were sent directly to a node. Only the former can be undone from here. */
export function faultsOf({ atMs, launcher, nodes, before }: ClusterAnswers): ActiveFaults {
  const faults: Record<string, ActiveFaults[string]> = {}
  for (const { id, text, order, sinceMs } of launcher?.faults ?? [])
    faults[id] = { text, kind: order.kind, order, sinceMs, undo: undoOf(id, order) }
  const ids = nodes.map(({ id }) => id)
  for (const { id: node, now } of nodes) {
    for (const rule of now?.faults ?? []) {
      const order = orderOf(rule, node, ids)
      // `partition-1/n1-n2` is a part of the launcher's `partition-1`.
      if (order === undefined || launcher?.faults.some(({ id }) => id === rule.id.split('/')[0])) continue
      const id = `${rule.id} on ${node}`
      const sinceMs = before?.faults[id]?.sinceMs ?? atMs
      faults[id] = { text: describeFault(order), kind: order.kind, order, sinceMs }
    }
  }
  return faults
}

/** Undefined for a rule about the messages to another node, because rules apply on arrival. */
export function orderOf(
  rule: FaultRuleReport,
  node: string,
  nodes: readonly string[],
): FaultOrder | undefined {
  const { action, from, to = node, messageType, probability = 1, delayMs, jitterMs, seed } = rule
  if (to !== node) return undefined
  if (action === 'slow-disk') return { kind: action, node, delayMs, jitterMs, seed }
  if (action === 'cut' && probability === 1) {
    const senders = from === undefined ? nodes.filter(id => id !== node) : [from]
    return { kind: 'partition', sides: [senders, [node]], oneWay: true }
  }
  const messages = { ...(from && { from }), to, ...(messageType && { messageType }), probability, seed }
  if (action === 'cut' || action === 'drop') return { kind: 'drop', ...messages }
  if (action === 'delay') return { kind: action, ...messages, delayMs, jitterMs }
  return { kind: action, ...messages, delayMs }
}

export function isMessageFault<Order extends { readonly kind: string }>(
  order: Order,
): order is Order & MessageFault {
  return ['drop', 'delay', 'duplicate', 'reorder'].includes(order.kind)
}

/** What injected faults do to the messages in one direction. */
export interface Impairment {
  /** The probability that a message is lost. */
  readonly loss: number
  /** The mean additional delay. */
  readonly delayMs: number
  /** Faults that apply only to these message types are not part of the figures. */
  readonly messageTypes: readonly string[]
}

/** Heartbeats bypass these faults, so that their round trip alone does not show what messages experience. */
export function impairmentOf(orders: readonly FaultOrder[], from: string, to: string): Impairment {
  const matching = orders
    .filter(isMessageFault)
    .filter(order => (order.from ?? from) === from && (order.to ?? to) === to && order.probability > 0)
  let [delivered, delayMs] = [1, 0]
  for (const order of matching.filter(({ messageType }) => messageType === undefined)) {
    if (order.kind === 'drop') delivered *= 1 - order.probability
    if (order.kind === 'delay') delayMs += order.probability * (order.delayMs + order.jitterMs / 2)
    if (order.kind === 'reorder') delayMs += (order.probability * order.delayMs) / 2
  }
  return { loss: 1 - delivered, delayMs, messageTypes: matching.flatMap(order => order.messageType ?? []) }
}

/** Whether the fault stops every message in this direction. */
export function blocks(order: FaultOrder, from: string, to: string): boolean {
  if (order.kind !== 'partition') return impairmentOf([order], from, to).loss === 1
  const [sender, receiver] = [from, to].map(id => order.sides.findIndex(side => side.includes(id)))
  return sender !== -1 && receiver !== -1 && sender !== receiver && (!order.oneWay || sender === 0)
}

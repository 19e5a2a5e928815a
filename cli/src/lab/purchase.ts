/** The machines of a purchase, and what a protocol is told there. */
import { type AnyActorType, address, type NodeId, nodeId, type Placement } from '@synod/runtime/protocol'

const shop = nodeId('shop')
export const machines = [shop, nodeId('stock'), nodeId('bank')] as const
export const customer = nodeId('customer')

/** `refuses`: the machine cannot do its part. */
export function placeOn(node: NodeId, type: AnyActorType, name: string, refuses = false): Placement {
  const others = machines.filter(other => other !== node).map(other => address(other, type.type, name))
  return { type, name, config: { others, refuses } }
}

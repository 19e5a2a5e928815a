/** Responds to a peer's poll with this node's report. It is independent of the protocols, and stores nothing. */
import { type ActorType, type Address, address, type NodeId } from '@synod/runtime/protocol'
import type { GossipReport, gossipPoll } from './messages.ts'

type ReadReport = () => GossipReport

export const gossipResponder: ActorType<ReadReport, typeof gossipPoll, ReadReport> = {
  type: 'fullness',
  start: ({ config }) => config,
  receive(read, event, out) {
    if (event.kind === 'request') out.reply(event.request, read())
  },
  describe: read => ({ lacks: read().lacks }),
}

export const gossipAddress = (node: NodeId): Address => address(node, gossipResponder.type, 'main')

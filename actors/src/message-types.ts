/**
 * The messages of a node's actors, by the type of the receiving actor: the subject of each message, and whether it goes
 * from node to node, where faults can affect it. Each folder contributes its own table. The compiler keeps tables and
 * message unions in step.
 */

import { registerMessages } from './registers/message-kinds.ts'
import { coordinatorType } from './registers/quorum.ts'
import { replicaMessages } from './replica/messages.ts'
import type { Endorsed } from './replicated/endorsement.ts'
import { replicaType } from './replicated/group.ts'
import type { HasGroupEnded } from './replicated/group-lifecycle.ts'
import type { MessageKind, Messages } from './replicated/log.ts'
import { fromLogMessages } from './replicated/log-messages.ts'
import { fromRelayMessages, relayMessages, relayType } from './replicated/relay-routes.ts'
import { replications } from './replications.ts'
import type { LeaderElected, SessionAnswer, SessionRequest } from './sessions/messages.ts'
import { session } from './sessions/session.ts'
import type { DirectoryMessage, MapAnswer } from './sharding/messages.ts'
import { orders, payment, stock } from './shop/shop.ts'
import { toSessionMessages, toShardMessages } from './transactions/message-kinds.ts'

const shardMap = { reach: 'between nodes', about: 'shard map' } as const
const toDirectory: Record<DirectoryMessage['type'], MessageKind> = {
  getMap: shardMap,
  change: shardMap,
  assigned: shardMap,
  notLeader: shardMap,
}
const toMapReader: Record<(MapAnswer | HasGroupEnded)['type'], MessageKind> = {
  map: shardMap,
  hasGroupEnded: { ...shardMap, reach: 'local' },
}

const fromHost: Record<LeaderElected['type'], MessageKind> = {
  leaderElected: { reach: 'local', about: 'election' },
}

const fromLog: Record<Endorsed['type'], MessageKind> = {
  endorsed: { reach: 'local', about: 'read', call: 'answers' },
}

const asked = { reach: 'local', about: 'transaction', call: 'asks' } as const
const requests: Record<SessionRequest['type'], MessageKind> = {
  transact: { ...asked, transaction: 'id' },
  lookup: { ...asked, transaction: 'id' },
  bulk: asked,
  read: { ...asked, about: 'read' },
  scan: { ...asked, about: 'read' },
  routes: { ...asked, about: 'shard map' },
}

const answered = { reach: 'local', about: 'transaction', call: 'answers' } as const
const toService: Record<SessionAnswer['type'], MessageKind> = {
  transacted: { ...answered, transaction: 'id' },
  bulkDone: answered,
  read: { ...answered, about: 'read' },
  scanned: { ...answered, about: 'read' },
  routes: { ...answered, about: 'shard map' },
}

export const messages: Messages = {
  ...registerMessages,
  [coordinatorType]: { ...requests, ...registerMessages[coordinatorType] },
  ...Object.assign({}, ...Object.values(replications).map(replication => replication.messages)),
  [replicaType]: {
    ...toDirectory,
    ...toShardMessages,
    ...fromLogMessages,
    ...replicaMessages,
    ...fromLog,
    ...fromRelayMessages,
  },
  [session.type]: {
    ...requests,
    ...toSessionMessages,
    ...toMapReader,
    ...fromHost,
    ...fromLog,
    ...fromRelayMessages,
  },
  [relayType]: relayMessages,
  ...Object.fromEntries([orders, stock, payment].map(({ type }) => [type, toService])),
}

function of(reach: MessageKind['reach']): readonly string[] {
  const types = Object.values(messages).flatMap(kinds =>
    Object.entries(kinds).flatMap(([type, kind]) => (kind.reach === reach ? [type] : [])),
  )
  return [...new Set(types)].sort()
}

/** The message types by reach. A fault names a message by its type, whichever actor receives it. */
export const messageTypes = { betweenNodes: of('between nodes'), local: of('local') } as const

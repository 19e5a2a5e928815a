/** Responds to the queries that other members and clients send to this member. */

import type { Log } from '@synod/cluster/node/logging/log.ts'
import type { Request } from '@synod/runtime/protocol'
import type { DropReport } from '../../timers/model/timer-pass.ts'
import type { Group } from '../groups.ts'
import type { Renewal, WorkQuery } from './client-protocol.ts'
import { type HandlerPorts, handleQuery } from './handlers.ts'
import { exchangeRooms } from './room-host.ts'
import { type AnyQuery, type QueryCompletion, serverAddress } from './server.ts'

export interface ResponderPorts extends HandlerPorts {
  readonly log: Log
  readonly drops?: { receive(report: DropReport): void }
  readonly renew?: (renewals: readonly Renewal[]) => Promise<void>
  readonly onWorkQuery?: ((query: WorkQuery) => void) | undefined
  readonly onWorkerWanted?: (group: Group, type: string) => void
}

const replyTimeoutMs = 1_000

/** Never rejects. If the response is lost, the sender retries. */
export async function respond(
  group: Group,
  query: AnyQuery,
  request: Request,
  ports: ResponderPorts,
): Promise<void> {
  const response = await responseTo(group, query, ports).catch((error: unknown) => {
    ports.log('warn', 'a query of another process failed', { group: group.name, err: error })
    return undefined
  })
  const completion: QueryCompletion = { type: 'app.answered', request, answer: response }
  await ports.node.ask(serverAddress(group.replica.node), completion, replyTimeoutMs)
}

async function responseTo(
  group: Group,
  query: AnyQuery,
  ports: ResponderPorts,
): Promise<QueryCompletion['answer']> {
  const { changeStream, replica, offers } = group
  if (query.type === 'work') ports.onWorkQuery?.(query)
  if (query.type === 'work' && query.wanted !== undefined) ports.onWorkerWanted?.(group, query.wanted)
  if (query.type === 'work' && query.renewals !== undefined) {
    await ports.renew?.(query.renewals)
    return { items: [] }
  }
  // Without `replicas`, `isHere` is true even before the replica has its rows.
  if (!changeStream.hasState || !replica.members.includes(replica.node)) return undefined
  if (query.type === 'rooms') return exchangeRooms(group, query, ports.environment)
  if (query.type !== 'work') return await handleQuery(group, query, ports)
  if (replica.leads && 'dropped' in query) {
    ports.drops?.receive(query.dropped)
    return { items: [] }
  }
  if (replica.leads && query.changedQueue !== undefined) {
    offers.exchange?.request(query.changedQueue)
    return { items: [], waitingLanes: offers.exchange?.waitingLanes(query.changedQueue) ?? [] }
  }
  if (replica.leads && query.completed !== undefined)
    return { items: [], recorded: (await offers.exchange?.complete(query.completed)) ?? [] }
  const isPoll = query.limit > 0 || query.lanes !== undefined
  if (isPoll && replica.leads) return await offers.poll(query)
  offers.announce(query.types)
  return undefined
}

/** [AP71] Sends a query to the members of a group, one at a time, starting with the local replica. */

import { AccessDenied, Unavailable } from '@synod/cluster/client/errors.ts'
import { type NodeId, nodeOf } from '@synod/runtime/protocol'
import type { Caller, SessionNode } from '../../model/environment.ts'
import { ScanLog } from '../../replica/scan-reports.ts'
import { CallQueue } from '../../store/call-queue.ts'
import type { SessionEndpoint } from '../../store/session-client.ts'
import type { Group } from '../groups.ts'
import type { WorkResponse } from './client-protocol.ts'
import { handleQuery } from './handlers.ts'
import { IndexComparisons } from './index-comparisons.ts'
import {
  type Barrier,
  isFold,
  maxFoldMs,
  maxQueryWaitMs,
  type NotReady,
  type QueryResponses,
} from './protocol.ts'
import type { ResponderPorts } from './responder.ts'
import type { RoomsResponse } from './room-protocol.ts'
import { type AnyQuery, maxChunkMs, type ResponseChunk, type ServerRequest, serverAddress } from './server.ts'

/** A response, its sender, and when the query was sent, by the local clock. */
export type Received<Query extends AnyQuery> = (QueryResponses & {
  readonly work: WorkResponse
  readonly rooms: RoomsResponse
})[Query['type']] & {
  readonly askedAt: number
  readonly member: NodeId
}

export interface RoundOptions<Query extends AnyQuery> {
  /** If it returns false, the next member is queried. */
  readonly isGood?: (response: Received<Query>) => boolean
  /** Starts this many members after the one that responded last. */
  readonly turn?: number
  /** Queries this member first. */
  readonly prefer?: NodeId | undefined
  /** If it passes while the members' indexes are not ready, the round throws `Unavailable` with their progress. */
  readonly dueAt?: number
}

/** The network's share of a query's timeout. */
const travelMs = 1_000
/** Between rounds. */
const pauseMs = 20
/** With less time left, the next round might not start before the deadline. */
const lastRoundMs = 100
/** Each takes one of the 20,000 requests that a node may have open. Further subscriptions are queued. */
const maxLongPolls = 5_000

export class RemoteClient {
  readonly scans: ScanLog
  readonly comparisons: IndexComparisons
  readonly #sessionNodes: readonly SessionNode[]
  readonly #ports: ResponderPorts
  readonly #lastResponder = new Map<Group, NodeId>()
  readonly #longPolls: CallQueue
  #failovers = 0

  /** The first node is that of this process. */
  constructor(sessionNodes: readonly SessionNode[], ports: ResponderPorts) {
    this.scans = new ScanLog(ports.log, ports.environment)
    this.comparisons = new IndexComparisons(this, ports.environment)
    this.#sessionNodes = sessionNodes
    this.#ports = ports
    this.#longPolls = new CallQueue(ports.environment.nowMs, maxLongPolls)
  }

  /** Throws `Unavailable` if no member responds in time, and `AccessDenied` if none accepts the token. */
  ask<Query extends AnyQuery>(group: Group, query: Query, caller: Caller): Promise<Received<Query>> {
    const round = (): Promise<Received<Query> | undefined> =>
      this.round(group, query, { dueAt: caller.dueAt })
    return this.until(group, caller, round, 'barrier' in query ? query.barrier : undefined)
  }

  /** Repeats `round` until it has a result. `barrier` is that of its query, for the error message. */
  async until<Result>(
    group: Group,
    { dueAt }: Caller,
    round: () => Promise<Result | undefined>,
    barrier?: Barrier,
  ): Promise<Result> {
    const { environment } = this.#ports
    for (;;) {
      const result = await round()
      if (result !== undefined) return result
      if (environment.nowMs() >= dueAt) {
        const members = group.replica.members.join(', ')
        const { problems } = this.#sessionNodes[0] as SessionEndpoint
        const cause = problems === undefined ? '' : ` (${problems})`
        throw new Unavailable(
          `no member of ${group.name} (${members}) ${failureOf(barrier)}${cause}; no changes were applied`,
        )
      }
      await environment.sleep(pauseMs)
      const { access } = this.#sessionNodes[0] as SessionEndpoint
      if (access?.aborted) throw new AccessDenied(access.reason.message)
    }
  }

  /** Sends a query to two other members, in case one is down, and ignores their responses. */
  notify(group: Group, query: AnyQuery): void {
    const others = this.#order(group, 0).filter(member => member !== group.replica.node)
    for (const member of others.slice(0, 2))
      void this.#queryRemote(member, group, query, Number.NEGATIVE_INFINITY)
  }

  /** Queries each member at most once. Returns the first acceptable response, or else the last one. */
  async round<Query extends AnyQuery>(
    group: Group,
    query: Query,
    { isGood = () => true, turn = 0, prefer, dueAt = Number.POSITIVE_INFINITY }: RoundOptions<Query> = {},
  ): Promise<Received<Query> | undefined> {
    const { environment } = this.#ports
    const sent = query as AnyQuery
    let last: Received<Query> | undefined
    let notReady: string | undefined
    const failovers = this.#failovers
    const order = this.#order(group, turn)
    for (const member of prefer === undefined ? order : new Set([prefer, ...order])) {
      const askedAt = environment.nowMs()
      if (askedAt > dueAt) break
      const response = await (member === group.replica.node && sent.type !== 'work' && sent.type !== 'rooms'
        ? handleQuery(group, sent, this.#ports, dueAt)
        : this.#queryRemote(member, group, sent, dueAt))
      if (response === undefined) {
        // The deadline may end this round, and the next one must not wait for the same member again.
        if (this.#lastResponder.get(group) === member)
          this.#lastResponder.set(group, order[(order.indexOf(member) + 1) % order.length] as NodeId)
        continue
      }
      if ('notReady' in response) {
        notReady = `${member}: ${(response as NotReady).notReady}`
        continue
      }
      last = { ...response, askedAt, member } as Received<Query>
      if (!isGood(last)) continue
      this.#lastResponder.set(group, member)
      return last
    }
    // Concurrent rounds that fail through the same node must not rotate back to it.
    if (!(await this.#keepsNode(query)) && this.#failovers === failovers) this.#failovers += 1
    if (notReady === undefined) return last
    if (environment.nowMs() + lastRoundMs >= dueAt) throw new Unavailable(notReady)
    // The alternative to waiting for that index is a scan, which is slower than building it.
    return undefined
  }

  /**
   * Only a simulation has several nodes to send through. A query, like a commit, changes to another one only if its own has died.
   * Otherwise it would reach the other side of a partition, and make an unavailable group seem available.
   */
  async #keepsNode(query: AnyQuery): Promise<boolean> {
    const nodes = this.#sessionNodes
    if (nodes.length === 1 || !('barrier' in query) || query.barrier?.subscribes) return false
    const { ask, session } = nodes[this.#failovers % nodes.length] as SessionNode
    const reply = await ask(
      serverAddress(nodeOf(session)),
      { type: 'app.more', id: -1, from: 0 },
      lastRoundMs,
    )
    return reply.outcome === 'answered'
  }

  #order(group: Group, turn: number): readonly NodeId[] {
    const { node, members } = group.replica
    const others = members.filter(member => member !== node)
    const known = others.indexOf(this.#lastResponder.get(group) as NodeId)
    const first =
      (turn + (known < 0 ? Math.floor(this.#ports.environment.random() * others.length) : known)) %
      others.length
    return [...(group.isHere ? [node] : []), ...others.slice(first), ...others.slice(0, first)]
  }

  async #queryRemote(
    member: NodeId,
    group: Group,
    query: AnyQuery,
    dueAt: number,
  ): Promise<object | undefined> {
    const isImmediate = query.type === 'time' || query.type === 'rooms'
    const fullTimeoutMs = travelMs + (isImmediate ? 0 : isFold(query) ? maxFoldMs : maxQueryWaitMs)
    // A barrier waits throughout an outage, which must not delay the error beyond the deadline.
    const leftMs =
      'barrier' in query ? Math.max(lastRoundMs, dueAt - this.#ports.environment.nowMs()) : fullTimeoutMs
    const timeoutMs = Math.min(fullTimeoutMs, leftMs)
    // Calls wait for the time, and do not pass their deadline.
    const waitUntil = query.type === 'time' ? Number.NEGATIVE_INFINITY : dueAt
    const send = () =>
      this.#send(member, { type: 'app.question', group: group.name, question: query }, timeoutMs, waitUntil)
    const isLongPoll = query.type === 'changes' && query.waitMs > 0
    const first = await (isLongPoll ? this.#longPolls.run({ dueAt: Number.POSITIVE_INFINITY }, send) : send())
    const chunks = []
    for (let chunk = first; chunk !== undefined; ) {
      chunks.push(chunk.items)
      if (chunk.rest === undefined) return { ...first?.answer, items: chunks.flat() }
      chunk = await this.#send(member, { type: 'app.more', ...chunk.rest }, timeoutMs, waitUntil)
    }
    return undefined
  }

  async #send(
    member: NodeId,
    request: ServerRequest,
    timeoutMs: number,
    dueAt: number,
  ): Promise<ResponseChunk | undefined> {
    const node = this.#sessionNodes[this.#failovers % this.#sessionNodes.length] as SessionEndpoint
    const maxWaitMs = Math.min(maxChunkMs, dueAt - this.#ports.environment.nowMs())
    const reply = await node.ask(serverAddress(member), request, timeoutMs, undefined, undefined, {
      maxWaitMs,
    })
    return (reply.outcome === 'answered' && (reply.result as ResponseChunk | null)) || undefined
  }
}

function failureOf(barrier: Barrier | undefined): string {
  if (barrier === undefined) return 'responded in time'
  const state = barrier.maxAgeMs > 0 ? `at most ${barrier.maxAgeMs} ms old` : 'current'
  return `confirmed in time that its data is ${state}, which needs a leader and a majority`
}

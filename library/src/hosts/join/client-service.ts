/** The member's side of `connect`: responds to handshakes, and forwards queries to replicas. */

import type { RestoredTimeline } from '@synod/cluster/config/history.ts'
import { fencedRejection } from '@synod/cluster/node/gateway/fenced.ts'
import { parse } from '@synod/cluster/node/gateway/parse.ts'
import { hasPermission } from '@synod/cluster/node/gateway/permissions.ts'
import { type Principal, scopeOf } from '@synod/cluster/node/gateway/principal.ts'
import { clientImpactSchema, type ImpactSum } from '@synod/cluster/node/metrics/client-impact.ts'
import { reportedCounts } from '@synod/cluster/node/metrics/function-counts.ts'
import type { NodeId } from '@synod/runtime/protocol'
import { z } from 'zod'
import type { CountsListener } from '../../data/calls/function-stats.ts'
import {
  type CallReport,
  callReportLimits,
  type GroupInfo,
  type MemberInfo,
  type MemberResponse,
} from '../../data/groups/remote/client-protocol.ts'
import { type ResponseChunk, serverAddress } from '../../data/groups/remote/server.ts'
import type { IdempotencyLimits } from '../../data/idempotency/model/records.ts'
import { keyspace } from '../../data/model/actors/keys.ts'
import type { Environment, SessionNode } from '../../data/model/environment.ts'
import type { Replica } from '../../data/replica/replicas.ts'

export interface ClientServicePorts {
  readonly node: NodeId
  readonly replicas: readonly Replica[]
  readonly idempotency: IdempotencyLimits
  readonly ask: SessionNode['ask']
  readonly fence?: SessionNode['fence']
  clusterId(): string | undefined
  timeline?(): RestoredTimeline | undefined
  runPause?(): string | undefined
  clusterVersion(): number
  reachablePeers(): readonly NodeId[]
  clockOf?(group: string): GroupInfo['clock']
  readonly onFunctionCounts?: CountsListener
  readonly clientImpact?: Pick<ImpactSum, 'add'>
  recordCall?(report: CallReport, principal: Principal | undefined): void
}

/** [CN8] Half of the requests that a node may have open. Most are long polls, so admission control does not count them. */
export const maxPendingQueries = 10_000
/** Subscriptions cannot use these. */
const reservedQueries = 1_000
/** A client repeats its handshake every second, and renews its leases at least every three. The rest is a margin. */
const handoverNoticeMs = 6_000
const handshakeWaitMs = 1_000

const reportedText = z.string().max(callReportLimits.textLength)
const requestSchema = z.discriminatedUnion('type', [
  z.object({
    type: z.literal('app.hello'),
    functions: reportedCounts.optional(),
    impact: clientImpactSchema.optional(),
  }),
  z.object({
    type: z.literal('app.call'),
    route: reportedText.min(1),
    key: reportedText,
    label: reportedText.min(1),
    traceparent: reportedText,
    outcome: z.enum(['ok', 'refused', 'unavailable', 'outcome-unknown']),
    tookMs: z.number().min(0).max(callReportLimits.tookMs),
    sharedBy: z.int32().min(1),
    transaction: z.object({ session: reportedText, sequence: z.int().min(0) }).optional(),
    error: reportedText.optional(),
    traceState: z.string().max(callReportLimits.traceStateLength).optional(),
  }),
  z.object({
    type: z.literal('app.forward'),
    to: z.string(),
    deadlineMs: z.number().positive().max(60_000),
    message: z.discriminatedUnion('type', [
      z.object({ type: z.literal('app.more'), id: z.number(), from: z.int().min(0) }),
      z.object({
        type: z.literal('app.question'),
        group: z.string(),
        question: z.looseObject({
          type: z.string(),
          types: z.array(z.string().max(256)).max(10_000).optional(),
          lanes: z
            .array(z.object({ name: z.string(), version: z.number(), free: z.number() }))
            .max(100_000)
            .optional(),
          worker: z.string().max(256).optional(),
          announcement: z
            .object({
              id: z.string().max(256),
              host: z.string().max(256),
              pid: z.int(),
              leaseMs: z.number().positive(),
              types: z.array(z.object({ type: z.string().max(256), kind: z.string().max(32) })).max(10_000),
            })
            .optional(),
          renewals: z
            .array(
              z.object({
                type: z.string(),
                key: z.string(),
                id: z.string(),
                owner: z.string(),
                attempt: z.int(),
              }),
            )
            .optional(),
        }),
      }),
    ]),
  }),
])

export class ClientService {
  readonly #ports: ClientServicePorts
  #pending = 0
  #hasHadWriters = false
  #expectsHandover = false

  constructor(ports: ClientServicePorts) {
    this.#ports = ports
  }

  /** Gives workers the time to lengthen their leases (CN35). Returns a function that withdraws the announcement. */
  async announceHandover(environment: Environment): Promise<() => void> {
    this.#expectsHandover = true
    if (this.#hasHadWriters) await environment.sleep(handoverNoticeMs)
    return () => {
      this.#expectsHandover = false
    }
  }

  /** Throws `HttpProblem`. */
  async handle(input: unknown, principal: Principal | undefined): Promise<MemberResponse> {
    const request = parse(requestSchema, input)
    const token = scopeOf(principal)
    const question =
      'message' in request && 'question' in request.message ? request.message.question : undefined
    // Work and choices are withheld from other processes for a while, and their pages trust the peers of a room.
    const isWrite = question?.type === 'work' || question?.type === 'rooms'
    const access = isWrite || (question?.type === 'choice' && question.how !== 'look') ? 'write' : 'read'
    if (token !== undefined && !hasPermission(token, access, keyspace))
      return {
        type: 'denied',
        detail: `token ${token.name} lacks ${access} permission on keyspace ${keyspace}`,
      }
    if ('functions' in request && request.functions) this.#ports.onFunctionCounts?.(request.functions)
    if ('impact' in request && request.impact) this.#ports.clientImpact?.add(request.impact)
    if (request.type === 'app.call') {
      this.#ports.recordCall?.(request, principal)
      return { type: 'recorded' }
    }
    if (request.type === 'app.hello') await this.#ports.fence?.whenCurrent?.()
    // Half of the deadline remains for the request itself.
    const renewed = this.#ports.fence?.whenRenewed?.(
      'deadlineMs' in request ? request.deadlineMs / 2 : handshakeWaitMs,
    )
    const waitedMs = renewed === undefined ? 0 : await renewed
    const rejection = this.#rejectionIfFenced()
    if (rejection !== undefined) return rejection
    if (request.type === 'app.hello') {
      // A client that has moved here could not return to a predecessor that resumes.
      const detail = this.#ports.fence?.handshakeReason?.()
      if (detail !== undefined) return { type: 'failed', status: 'unavailable', detail }
      const canWrite = token === undefined || hasPermission(token, 'write', keyspace)
      this.#hasHadWriters ||= canWrite
      return { ...memberInfo(this.#ports, canWrite), ...(this.#expectsHandover && { expectsHandover: true }) }
    }
    const limit = maxPendingQueries - (question?.type === 'changes' ? reservedQueries : 0)
    if (this.#pending >= limit)
      return { type: 'failed', status: 'overloaded', detail: `${limit} queries are pending` }
    const response = await this.#forward(request.to as NodeId, request.message, request.deadlineMs - waitedMs)
    return this.#rejectionIfFenced() ?? response
  }

  /** A client whose handshake fails uses other members, and keeps trying this one. */
  #rejectionIfFenced(): MemberResponse | undefined {
    const reason = this.#ports.fence?.reason
    if (reason === undefined) return undefined
    return { type: 'failed', status: 'unavailable', detail: fencedRejection(reason) }
  }

  async #forward(to: NodeId, message: object, timeoutMs: number): Promise<MemberResponse> {
    const { replicas, ask } = this.#ports
    if (!replicas.some(({ members }) => members.includes(to))) return { type: 'forwarded', portion: null }
    this.#pending += 1
    try {
      const reply = await ask(serverAddress(to), message, timeoutMs)
      return {
        type: 'forwarded',
        portion: reply.outcome === 'answered' ? (reply.result as ResponseChunk | null) : null,
      }
    } finally {
      this.#pending -= 1
    }
  }
}

export function memberInfo(ports: Omit<ClientServicePorts, 'ask'>, canWrite: boolean): MemberInfo {
  const { node, replicas, idempotency, clusterId, clusterVersion } = ports
  const groups = replicas.map(({ group, shards, members, leads }): GroupInfo => {
    const clock = ports.clockOf?.(group)
    return { name: group, shards, members, isLeader: leads, ...(clock && { clock }) }
  })
  const all = new Set(groups.flatMap(({ members }) => members))
  const isIsolated = 2 * [node, ...ports.reachablePeers()].filter(one => all.has(one)).length <= all.size
  const { lineage } = ports.timeline?.() ?? {}
  const runPause = ports.runPause?.()
  return {
    type: 'member',
    node,
    clusterId: clusterId(),
    ...(lineage && { lineage }),
    ...(runPause !== undefined && { runPause }),
    level: clusterVersion(),
    groups,
    idempotency,
    canWrite,
    isIsolated,
    ...(ports.recordCall && { recordsCalls: true }),
  }
}

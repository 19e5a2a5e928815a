/** Takes the place of the local node in a client: sends each request to a member. */

import type { SessionRequest } from '@synod/actors'
import { DefiniteError } from '@synod/cluster/client/errors.ts'
import type { CallResponse } from '@synod/cluster/client/responses.ts'
import { type Denied, retryDecision } from '@synod/cluster/client/retry-decision.ts'
import type { CallSpan } from '@synod/cluster/client/tracing.ts'
import { permissionFor } from '@synod/cluster/node/gateway/permissions.ts'
import type { OpenRequest } from '@synod/cluster/node/gateway/request-recorder.ts'
import type { Answer } from '@synod/runtime/host'
import { type Address, address, type NodeId, nodeId, nodeOf } from '@synod/runtime/protocol'
import type { ApplicationPorts } from '../../application/ports.ts'
import type { MemberInfo, MemberResponse } from '../../data/groups/remote/client-protocol.ts'
import type { ServerRequest } from '../../data/groups/remote/server.ts'
import type { Environment } from '../../data/model/environment.ts'
import { Replica } from '../../data/replica/replicas.ts'
import { AccessDenied } from '../../data/store/access-errors.ts'
import type { AttemptOptions, SessionEndpoint } from '../../data/store/session-client.ts'
import { contextFor } from './call-reports.ts'
import type { MemberPool } from './member-pool.ts'
import { deposed } from './stall-detector.ts'

/** Not a valid member name. */
const clientNode = '(client)' as NodeId

type ClientPorts = Pick<
  ApplicationPorts,
  | 'sessionNodes'
  | 'environment'
  | 'replicas'
  | 'isPartial'
  | 'memberLimits'
  | 'clusterId'
  | 'clusterVersion'
  | 'access'
  | 'expectsHandover'
  | 'runPause'
  | 'clockReading'
  | 'flush'
>

/** [CN1] The ports of an application that has no replica of any group. */
export function clientPorts(pool: MemberPool, info: MemberInfo, environment: Environment): ClientPorts {
  const replica = {
    node: clientNode,
    state: () => undefined,
    members: (group: string) => pool.membersOf(group),
    monotonicMs: () => environment.nowMs(),
    wallMs: () => Number.NEGATIVE_INFINITY,
  }
  return {
    sessionNodes: [new RemoteNode(pool)],
    environment,
    replicas: info.groups.map(({ name, shards }) => new Replica(name, shards, replica)),
    isPartial: true,
    memberLimits: () => (pool.latest ?? info).idempotency,
    clusterId: () => (pool.latest ?? info).clusterId,
    clusterVersion: () => (pool.latest ?? info).level,
    access: () => pool.access,
    flush: () => pool.flush(),
    clockReading: group => pool.clockReading(group),
    runPause: () => (pool.latest ?? info).runPause,
    expectsHandover: () => pool.latest?.expectsHandover === true,
  }
}

class RemoteNode implements SessionEndpoint {
  /** A partitioned member accepts requests that it cannot complete. */
  readonly firstAttemptMs = 2_500
  readonly isRemote = true
  readonly session: Address = address(nodeId('any'), 'session', 'main')
  readonly #pool: MemberPool

  constructor(pool: MemberPool) {
    this.#pool = pool
  }

  get isClosed(): boolean {
    return this.#pool.isClosed
  }

  get problems(): string | undefined {
    return this.#pool.forGroup(undefined) === undefined ? this.#pool.problems : undefined
  }

  get access(): AbortSignal {
    return this.#pool.access
  }

  async ask(
    to: Address,
    message: unknown,
    timeoutMs: number,
    open?: OpenRequest,
    span?: CallSpan,
    options: AttemptOptions = {},
  ): Promise<Answer> {
    if (to === this.session)
      return {
        outcome: 'answered',
        result: await this.#execute(message as SessionRequest, open, span, options),
      }
    const response = await this.#forward(nodeOf(to), message as ServerRequest, timeoutMs, options)
    return response?.type === 'forwarded'
      ? { outcome: 'answered', result: response.portion }
      : { outcome: 'timeout' }
  }

  /** Undefined if the query was not sent. */
  async #forward(
    to: NodeId,
    message: ServerRequest,
    timeoutMs: number,
    { maxWaitMs }: AttemptOptions,
  ): Promise<MemberResponse | undefined> {
    const kind = 'question' in message ? message.question.type : undefined
    const group = 'group' in message ? message.group : undefined
    // Only the leader has work and rooms.
    if (group !== undefined && kind !== 'work' && kind !== 'rooms' && this.#pool.shouldSkip(to, group))
      return undefined
    const member = this.#pool.forNode(to, group)
    if (member === undefined) return undefined
    const pending = member.link.request({ type: 'app.forward', to, message }, timeoutMs, undefined, maxWaitMs)
    // Calls wait for these. Other queries may be long polls.
    const isAwaited = kind === 'time' || kind === 'page' || kind === 'entries'
    const response = await (isAwaited ? member.stalls.race(pending, group) : pending)
    if (kind === 'choice' || kind === 'page' || kind === 'entries' || kind === 'snapshot' || kind === 'rooms')
      throwRejection(response)
    return response
  }

  /** One attempt. A failure makes the pool prefer another member for the next one. */
  async #execute(
    request: SessionRequest,
    open: OpenRequest | undefined,
    span: CallSpan | undefined,
    { isRetry, maxWaitMs }: AttemptOptions,
  ): Promise<CallResponse | Denied> {
    const pool = this.#pool
    if (pool.access.aborted) return { type: 'denied', detail: pool.access.reason.message }
    const row = firstRow(request)
    const group = pool.groupOf(row)
    const member = pool.forGroup(group)
    if (member === undefined) return { type: 'noAnswer', sent: false, trouble: pool.problems }
    if (!member.info.canWrite && isWrite(request)) return { type: 'denied', detail: readOnly }
    const context = member.info.recordsCalls && contextFor(open, span, row)
    const pending = member.link.request(request, request.deadlineMs, span, maxWaitMs, context)
    const response = (await member.stalls.race(pending, group, isRetry)) as CallResponse | Denied
    if (response !== deposed) pool.report(member, retryDecision(response, false) === 'final')
    if (response.type === 'noAnswer' && request.type === 'read' && request.claim && !request.claim.over) {
      // [CN14] A member that resumes would acquire the claim in its socket buffer, and block the rows for a second.
      void member.link.request(
        { ...request, claim: { ...request.claim, over: true } },
        request.deadlineMs,
        undefined,
        0,
        context,
      )
    }
    return response
  }
}

export const readOnly =
  'the token lacks write permission on keyspace app: use synod token create NAME --write app; no changes were applied'

/** [CN5, CN8] For a query that has a caller. Every member would reject it, so a retry could only time out. */
function throwRejection(response: MemberResponse): void {
  if (response.type === 'denied') throw new AccessDenied(readOnly)
  if (response.type === 'failed' && response.status === 'invalid') throw new DefiniteError(response.detail)
}

function isWrite(request: SessionRequest): boolean {
  return request.type === 'transact' && request.operations.some(one => permissionFor(one)[0] === 'write')
}

function firstRow(request: SessionRequest): string {
  if ('operations' in request) return request.operations[0]?.key ?? ''
  if ('keys' in request) return request.keys[0]?.key ?? ''
  return 'prefix' in request ? request.prefix : ''
}

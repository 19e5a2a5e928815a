/** Takes the place of the local node in a client: sends each request to a member, and fails over. */
import type { SessionRequest } from '@synod/actors'
import type { Answer } from '@synod/runtime/host'
import { type Address, address, type NodeId, nodeId, nodeOf } from '@synod/runtime/protocol'
import type { CallAnswer } from '../../client/answers.ts'
import type { CallSpan } from '../../client/tracing.ts'
import type { ApplicationPorts } from '../application.ts'
import type { Outside, SessionNode } from '../environment.ts'
import { Replica } from '../groups/replicas.ts'
import type { Asked } from '../remote/server.ts'
import { AccessDenied } from './errors.ts'
import type { MemberPool } from './member-pool.ts'
import type { MemberInfo, MemberResponse } from './protocol.ts'

/** Not a valid member name. */
const clientNode = '(client)' as NodeId
/** A partitioned member accepts requests that it cannot complete. The timeout doubles when an attempt has used it. */
const firstAttemptMs = 2_500
const backoffMs = { first: 20, max: 250 } as const
/** A shorter attempt could only turn a definite failure into an unknown outcome. */
const minAttemptMs = 50

type ClientPorts = Pick<
  ApplicationPorts,
  'doors' | 'outside' | 'replicas' | 'isPartial' | 'memberLimits' | 'level' | 'access'
>

/** [CN1] The ports of an application that has no replica of any group. */
export function clientPorts(pool: MemberPool, info: MemberInfo, outside: Outside): ClientPorts {
  const replica = {
    node: clientNode,
    state: () => undefined,
    members: (group: string) => pool.membersOf(group),
    monotonicMs: () => outside.nowMs(),
    wallMs: () => Number.NEGATIVE_INFINITY,
  }
  return {
    doors: [new RemoteNode(pool, outside)],
    outside,
    replicas: info.groups.map(({ name, shards }) => new Replica(name, shards, replica)),
    isPartial: true,
    memberLimits: () => (pool.latest ?? info).idempotency,
    level: () => info.level,
    access: () => pool.access,
  }
}

class RemoteNode implements SessionNode {
  readonly session: Address = address(nodeId('any'), 'session', 'main')
  readonly #pool: MemberPool
  readonly #outside: Outside

  constructor(pool: MemberPool, outside: Outside) {
    this.#pool = pool
    this.#outside = outside
  }

  async ask(
    to: Address,
    message: unknown,
    timeoutMs: number,
    _open?: unknown,
    span?: CallSpan,
  ): Promise<Answer> {
    if (to === this.session)
      return { outcome: 'answered', result: await this.#execute(message as SessionRequest, span) }
    const forward = { type: 'app.forward', to: nodeOf(to), message: message as Asked } as const
    const response = await this.#pool.forNode(forward.to)?.link.request(forward, timeoutMs)
    return response?.type === 'forwarded'
      ? { outcome: 'answered', result: response.portion }
      : { outcome: 'timeout' }
  }

  /** [CN2, CN3] */
  async #execute(request: SessionRequest, span: CallSpan | undefined): Promise<CallAnswer> {
    const [pool, outside] = [this.#pool, this.#outside]
    const dueAt = outside.nowMs() + request.deadlineMs
    const isCommit = request.type === 'transact'
    let attemptMs = firstAttemptMs
    let isInDoubt = false
    let trouble: string | undefined
    for (
      let pauseMs: number = backoffMs.first;
      !pool.isClosed;
      pauseMs = Math.min(2 * pauseMs, backoffMs.max)
    ) {
      if (!isInDoubt && pool.access.aborted) throw new AccessDenied(pool.access.reason.message)
      const member = pool.forRow(firstRow(request))
      if (member !== undefined) {
        if (isCommit && !member.info.canWrite) throw new AccessDenied(readOnly)
        const sentAt = outside.nowMs()
        const response = await member.link.request(request, Math.min(attemptMs, dueAt - sentAt), span)
        const failure = failureOf(response)
        pool.report(member, failure === undefined || failure.isRejection)
        if (failure === undefined) return response as CallAnswer
        if (failure.isRejection && !isInDoubt)
          return isCommit ? asOutcome(response) : (response as CallAnswer)
        isInDoubt ||= isCommit && failure.mayHaveExecuted
        trouble = failure.detail
        if (outside.nowMs() - sentAt > attemptMs / 2) attemptMs *= 2
      }
      if (outside.nowMs() + pauseMs + minAttemptMs > dueAt) break
      await outside.sleep(pauseMs)
      if (member !== undefined) span?.retry('unavailable')
    }
    trouble ??= pool.problems
    if (isInDoubt) return { type: 'noAnswer', sent: true, trouble }
    const detail = `no member completed the call in time (${trouble}); no changes were applied`
    return { type: 'failed', status: 'unavailable', detail }
  }
}

export const readOnly =
  'the token lacks write permission on keyspace app: use synod token create NAME --write app; no changes were applied'

function firstRow(request: SessionRequest): string {
  if ('operations' in request) return request.operations[0]?.key ?? ''
  if ('keys' in request) return request.keys[0]?.key ?? ''
  return 'prefix' in request ? request.prefix : ''
}

interface Failure {
  readonly detail: string
  readonly mayHaveExecuted: boolean
  /** The request itself is at fault, so a retry would not help. */
  readonly isRejection: boolean
}

/** Undefined if the response settles the request, whatever earlier attempts did. */
function failureOf(response: MemberResponse): Failure | undefined {
  if (response.type === 'noAnswer')
    return { detail: response.trouble ?? 'no response', mayHaveExecuted: response.sent, isRejection: false }
  const outcome = response.type === 'transacted' ? response.outcome : response
  const { status, detail } = outcome as { readonly status: string; readonly detail: string }
  if (['ok', 'committed', 'refused', 'expired'].includes(status)) return undefined
  const isRejection = !['unavailable', 'overloaded', 'unknown'].includes(status)
  return { detail, mayHaveExecuted: status === 'unknown', isRejection }
}

/** As on a member, these are `Refused`. So a batch is split, and only the call at fault fails. */
function asOutcome(response: MemberResponse): CallAnswer {
  if (response.type !== 'failed') return response as CallAnswer
  const isFull = response.status === 'insufficientStorage'
  const detail = isFull ? `insufficient storage: ${response.detail}` : response.detail
  return {
    type: 'transacted',
    outcome: { status: 'refused', reason: isFull ? 'tooLarge' : 'invalid', operation: 0, detail },
  }
}

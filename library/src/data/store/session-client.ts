/** Sends a read or commit until it has a result: the only retry loop for these, on members and in clients. */
import type { SessionRequest } from '@synod/actors'
import type { CallResponse } from '@synod/cluster/client/responses.ts'
import {
  type Denied,
  hasWrites,
  retryDecision,
  unknownOutcome,
} from '@synod/cluster/client/retry-decision.ts'
import { fencedInFlight, fencedRejection } from '@synod/cluster/node/gateway/fenced.ts'
import type { Answer } from '@synod/runtime/host'
import { exceedsEncodedSize } from '@synod/runtime/protocol'
import type { Caller, Environment, SessionNode } from '../model/environment.ts'
import { AccessDenied } from './access-errors.ts'

export interface AttemptOptions {
  /** [CN13] An earlier attempt of this request has failed. */
  readonly isRetry?: boolean
  /** [CN31] How long a client may wait for a response that is still arriving. */
  readonly maxWaitMs?: number
}

export interface SessionEndpoint extends SessionNode {
  /** Set if another attempt may reach another member. The timeout doubles when an attempt has used it. */
  readonly firstAttemptMs?: number
  ask(...request: [...Parameters<SessionNode['ask']>, options?: AttemptOptions]): Promise<Answer>
  /** Its connections limit the bytes of a commit, to less than a log entry holds. */
  readonly isRemote?: boolean
  /** Why the connections to members have failed. */
  readonly problems?: string | undefined
  /** No further attempt can succeed. */
  readonly isClosed?: boolean
  /** [CN5] Aborted with `AccessDenied` while no member accepts the token. */
  readonly access?: AbortSignal
}

const backoffMs = { first: 20, max: 250 } as const
/** A shorter attempt could only turn a definite failure into an unknown outcome. */
const minAttemptMs = 50
/** The session's own response says how a request ended, so it gets a little longer. */
const graceMs = 500
/** [CN30] A smaller commit fits into the first attempt on a slow link too. */
const largeCommitBytes = 64 << 10
const maxMeasuredBytes = 8 << 20
/** A commit crosses up to three links of 1 Mbit/s in sequence. */
const slowestBytesPerMs = 40

export class SessionClient {
  readonly #nodes: readonly SessionEndpoint[]
  readonly #environment: Environment
  #failovers = 0

  /** `nodes`: the first is that of this process. Each is used until it fails to respond. */
  constructor(nodes: readonly SessionEndpoint[], environment: Environment) {
    this.#nodes = nodes
    this.#environment = environment
  }

  get isRemote(): boolean {
    return this.#node.isRemote === true
  }

  /**
   * [CN2, CN3] `stallsAt`: an earlier deadline, which does not apply once a commit is in doubt (TB11). Throws
   * `AccessDenied`.
   */
  async send(
    requestFor: (deadlineMs: number) => SessionRequest,
    { dueAt, open, spans }: Caller,
    stallsAt: number = dueAt,
  ): Promise<CallResponse> {
    const environment = this.#environment
    let sentAt = environment.nowMs()
    let endsAt = stallsAt > sentAt ? stallsAt : dueAt
    let attemptMs = this.#node.firstAttemptMs ?? Number.POSITIVE_INFINITY
    let pauseMs: number = backoffMs.first
    let isInDoubt = false
    let last: CallResponse | Denied = notSent
    while (sentAt < endsAt) {
      const node = this.#node
      const renewed = node.fence?.whenRenewed?.(dueAt - sentAt - minAttemptMs)
      if (renewed !== undefined) {
        const waitedMs = await renewed
        sentAt += waitedMs
        endsAt = Math.min(dueAt, endsAt + waitedMs)
      }
      const reason = node.fence?.reason
      if (reason !== undefined) {
        // Some callers retry at once, and would otherwise block the event loop.
        await environment.sleep(backoffMs.first)
        return fencedResult(reason, isInDoubt)
      }
      let request = requestFor(Math.min(attemptMs, endsAt - sentAt))
      const transferMs = node.isRemote ? transferMsOf(request) : 0
      if (transferMs > 0)
        request = { ...request, deadlineMs: Math.min(attemptMs + transferMs, endsAt - sentAt) }
      const answer = await node.ask(node.session, request, dueAt - sentAt + graceMs, open, spans?.[0], {
        isRetry: last !== notSent,
        maxWaitMs: endsAt - sentAt,
      })
      if (node.fence?.isRenewing?.()) await node.fence.whenRenewed?.(dueAt - environment.nowMs())
      const lateReason = node.fence?.reason
      if (lateReason !== undefined) return fencedResult(lateReason, request.type === 'transact')
      last = responseOf(answer)
      if (last.type === 'denied' && request.type === 'transact') isInDoubt &&= hasWrites(request.operations)
      const decision = retryDecision(last, isInDoubt)
      if (decision === 'final') break
      if (answer.outcome !== 'answered') this.#failovers += 1
      isInDoubt = decision === 'retryInDoubt' && request.type === 'transact'
      if (isInDoubt) endsAt = dueAt
      const nowMs = environment.nowMs()
      const spareMs = endsAt - nowMs - minAttemptMs
      if (spareMs < backoffMs.first || node.isClosed) break
      if (nowMs - sentAt > attemptMs / 2) attemptMs *= 2
      await environment.sleep(Math.min(pauseMs, spareMs))
      pauseMs = Math.min(2 * pauseMs, backoffMs.max)
      for (const span of spans ?? []) span.retry('unavailable')
      sentAt = environment.nowMs()
    }
    return resultOf(last, isInDoubt)
  }

  get #node(): SessionEndpoint {
    return this.#nodes[this.#failovers % this.#nodes.length] as SessionEndpoint
  }
}

const notSent: CallResponse = { type: 'noAnswer', sent: false, trouble: 'deadline exceeded' }

/** [CN30] The size is rounded up to a power of two. */
function transferMsOf(request: SessionRequest): number {
  if (request.type !== 'transact') return 0
  let bytes = largeCommitBytes
  while (bytes < maxMeasuredBytes && exceedsEncodedSize(bytes, request.operations)) bytes *= 2
  return bytes === largeCommitBytes ? 0 : Math.ceil(bytes / slowestBytesPerMs)
}

function responseOf(answer: Answer): CallResponse | Denied {
  if (answer.outcome === 'answered') return answer.result as CallResponse | Denied
  return { type: 'noAnswer', sent: answer.outcome === 'timeout', trouble: answer.reason }
}

function fencedResult(reason: string, isInDoubt: boolean): CallResponse {
  return isInDoubt
    ? { type: 'failed', status: 'unknown', detail: fencedInFlight(reason) }
    : { type: 'failed', status: 'unavailable', detail: fencedRejection(reason) }
}

function resultOf(last: CallResponse | Denied, isInDoubt: boolean): CallResponse {
  if (isInDoubt && retryDecision(last, true) !== 'final') return unknownOutcome(last)
  if (last.type === 'denied') throw new AccessDenied(last.detail)
  if (last.type !== 'noAnswer') return last
  const detail = `no member completed the call in time (${last.trouble ?? 'no response'}); no changes were applied`
  return { type: 'failed', status: 'unavailable', detail }
}

/** The functions of its node that the gateway needs. */

import {
  coordinatorType,
  indexedKeyspace,
  type SessionAnswer,
  type SessionRequest,
  type ShardMap,
  session,
} from '@synod/actors'
import type { Answer } from '@synod/runtime/host'
import { type Address, address, type Json, type NodeId } from '@synod/runtime/protocol'
import type { ClientMemory } from '../backpressure/memory.ts'
import type { ClientRequest } from '../capacity/growth.ts'
import type { DashboardAddress } from './dashboard-address.ts'
import { fencedInFlight, fencedRejection } from './fenced.ts'
import { keyspacesOf, missingPermission } from './permissions.ts'
import { scopeOf } from './principal.ts'
import { forbidden } from './problem.ts'
import type { OpenRequest, RequestRecorder } from './request-recorder.ts'
import { isViewer, rejectViewer } from './viewer-access.ts'

export interface GatewayNode {
  readonly node: NodeId
  ask(to: Address, message: unknown, timeoutMs: number): Promise<Answer>
  /** Like `ask` without a promise, for hot paths. `done` is called once, perhaps synchronously. */
  request(to: Address, message: unknown, timeoutMs: number, done: (response: Answer) => void): void
  /** Whether the node has passed its data loss check and runs its actors. */
  ready(): boolean
  /** Has a reason while the node must not serve (../fence.ts). */
  readonly fence?:
    | { readonly reason: string | undefined; whenRenewed?(timeoutMs: number): Promise<number> | undefined }
    | undefined
  /** Why a request is rejected for lack of capacity (../capacity/), or undefined if it is not. */
  capacityErrorFor?(request: ClientRequest): string | undefined
  /** The node's shard map, while it may lack changes from before the node's start. */
  unconfirmedMap?(): Pick<ShardMap, 'keyspaces'> | undefined
  /** The quorum keyspaces. A coordinator serves them, and a session serves all others. */
  readonly quorums?: ReadonlySet<string> | undefined
  /** The memory that the node has for its clients. */
  readonly memory: ClientMemory
  /** Records the requests of clients. */
  readonly edge: RequestRecorder
  readonly dashboard?: Pick<DashboardAddress, 'url'> | undefined
}

/** For routes that run transactions. */
export interface TransactingNode extends GatewayNode {
  /** The keyspace that coordinates requests with an `Idempotency-Key` (`anchorsOf`). */
  readonly anchors: string
  /** The built-in operator tokens that the node accepts: two during a secret rotation. */
  readonly operatorTokens?: readonly string[]
  /** The setting `idempotency.retentionMs`, if configured. */
  readonly idempotencyRetentionMs?: number | undefined
  /** Returns undefined unless this node runs an application. */
  readonly rawWriteGuard?: () => RawWriteGuard | undefined
}

/** An application's knowledge of its row format. */
export interface RawWriteGuard {
  readonly keyspace: string
  /** Whether a write to this key can cause a loss. */
  covers(key: string): boolean
  /** [VL11] A stored value as an operator reads it. */
  shown(value: Json): Json
  /** `written` is undefined for a deletion. */
  lossOf(key: string, stored: Json, written: Json | undefined): Loss | undefined
}

/** [VL11] Replaces the stored values in a response of the session, or in a part of one. */
export function withShownValues<Part extends object>(guard: RawWriteGuard | undefined, part: Part): Part {
  if (guard === undefined) return part
  if (Array.isArray(part)) return part.map(item => withShownValues(guard, item)) as Part
  if ('value' in part) return { ...part, value: guard.shown(part.value as Json) }
  const name = ['outcome', 'results', 'values', 'entries'].find(holder => holder in part)
  return name ? { ...part, [name]: withShownValues(guard, Reflect.get(part, name) as object) } : part
}

export interface Loss {
  /** Like `the timer renew of wallets ann`. */
  readonly dropped: string
  /** A sentence that ends with the safe command. */
  readonly remedy: string
  readonly previous: Json | undefined
}

/** An actor's response, or the reason for its absence. All statuses except `unknown` are definite. */
export type ServiceReply<Result> =
  | { readonly status: 'answered'; readonly result: Result }
  | {
      readonly status: 'unavailable' | 'overloaded' | 'insufficientStorage' | 'unknown'
      readonly detail: string
    }

const sessionType = session.type

/** Waits a little longer than the actors' own deadline, so that their response can still say how the request ended. */
const graceMs = 1_000

/**
 * Every data request passes here. Throws `HttpProblem` if its token lacks a permission. `open`: the client's
 * request, if it is recorded. `done` is called once, perhaps synchronously, and must not throw.
 */
export function requestOfActor<Result>(
  node: GatewayNode,
  type: string,
  request: { readonly deadlineMs: number },
  open: OpenRequest | undefined,
  done: (reply: ServiceReply<Result>) => void,
): void {
  const scope = scopeOf(open?.principal)
  const missing = scope && missingPermission(scope, type, request)
  if (missing !== undefined) {
    if (open?.principal) open.principal.missingPermission = missing
    throw forbidden(missing)
  }
  if (type === sessionType && isViewer(open?.principal)) {
    if (keyspacesOf(request as SessionRequest).includes(indexedKeyspace))
      rejectViewer(open?.principal, `the raw rows of the keyspace ${indexedKeyspace}`)
  }
  // [ND74] Half of the deadline remains for the request itself.
  const renewed = node.fence?.whenRenewed?.(request.deadlineMs / 2)
  if (renewed === undefined) send(node, type, request, open, done)
  else
    void renewed.then(waitedMs =>
      send(node, type, { ...request, deadlineMs: request.deadlineMs - waitedMs }, open, done),
    )
}

function send<Result>(
  node: GatewayNode,
  type: string,
  request: { readonly deadlineMs: number },
  open: OpenRequest | undefined,
  done: (reply: ServiceReply<Result>) => void,
): void {
  const rejection =
    rejectionOf(node, request as unknown as ClientRequest) ??
    (type === sessionType ? staleMapRejection(node, request as SessionRequest) : undefined)
  if (rejection !== undefined) {
    done(rejection)
    return
  }
  const onResponse = (response: Answer): void => {
    const reason = node.fence?.reason
    if (response.outcome !== 'answered') done(failedReply(node, request, response))
    else if (reason !== undefined) done({ status: 'unknown', detail: fencedInFlight(reason) })
    else done({ status: 'answered', result: response.result as Result })
  }
  const to = address(node.node, type, 'main')
  node.edge.asking(open, () => node.request(to, request, request.deadlineMs + graceMs, onResponse))
}

/** The same with a promise. A request that finds the node overloaded is not recorded. */
export function askActor<Result>(
  node: GatewayNode,
  type: string,
  request: { readonly deadlineMs: number },
  open: OpenRequest | undefined,
): Promise<ServiceReply<Result>> {
  return new Promise(resolve =>
    requestOfActor<Result>(node, type, request, open, reply => resolve(unrecordIfOverloaded(open, reply))),
  )
}

/** Excludes a request from the recording if admission control rejected it. */
export function unrecordIfOverloaded<Reply extends { readonly status: string }>(
  open: OpenRequest | undefined,
  reply: Reply,
): Reply {
  if (open !== undefined && reply.status === 'overloaded') open.isRecorded = false
  return reply
}

type FailedReply = Exclude<ServiceReply<never>, { status: 'answered' }>

/** Decided before any work is done for the request. */
function rejectionOf(node: GatewayNode, request: ClientRequest): FailedReply | undefined {
  const reason = node.fence?.reason
  if (reason !== undefined) return { status: 'unavailable', detail: fencedRejection(reason) }
  if (!node.ready()) {
    return { status: 'unavailable', detail: `node ${node.node} is still joining its cluster` }
  }
  const detail = node.capacityErrorFor?.(request)
  return detail === undefined ? undefined : { status: 'insufficientStorage', detail }
}

/** The session would reject an unknown keyspace as a mistake of the client, which would not retry (KS7). */
function staleMapRejection(node: GatewayNode, request: SessionRequest): FailedReply | undefined {
  const map = node.unconfirmedMap?.()
  const unknown = map && keyspacesOf(request).find(name => !Object.hasOwn(map.keyspaces, name))
  if (unknown === undefined) return undefined
  return {
    status: 'unavailable',
    detail: `node ${node.node} has just started, and does not know yet whether the keyspace ${JSON.stringify(unknown)} exists`,
  }
}

function failedReply(
  { node }: GatewayNode,
  { deadlineMs }: { readonly deadlineMs: number },
  response: Exclude<Answer, { outcome: 'answered' }>,
): FailedReply {
  if (response.outcome === 'timeout')
    return { status: 'unknown', detail: `no response within ${deadlineMs} ms` }
  return response.reason === 'overloaded'
    ? { status: 'overloaded', detail: `node ${node} has too many requests waiting` }
    : { status: 'unavailable', detail: `node ${node} cannot accept requests now (${response.reason})` }
}

export function askSession(
  node: GatewayNode,
  request: SessionRequest,
  open: OpenRequest | undefined,
): Promise<ServiceReply<SessionAnswer>> {
  return askActor<SessionAnswer>(node, actorTypeFor(node, request), request, open)
}

function actorTypeFor({ quorums }: GatewayNode, request: SessionRequest): string {
  if (quorums === undefined || request.type === 'routes') return sessionType
  const [first] = 'keys' in request ? request.keys : 'operations' in request ? request.operations : [request]
  return first !== undefined && quorums.has(first.keyspace) ? coordinatorType : sessionType
}

/** The same without a promise: see `requestOfActor`. */
export function requestOfSession(
  node: GatewayNode,
  request: SessionRequest,
  open: OpenRequest,
  done: (reply: ServiceReply<SessionAnswer>) => void,
): void {
  requestOfActor(node, actorTypeFor(node, request), request, open, done)
}

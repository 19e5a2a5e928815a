/** The root span of a request, as far as the request's own record describes it. */

import type { Requested } from '@synod/runtime/host'
import { transactionKey } from './names.ts'
import { originAttributes, originOf } from './origin.ts'
import type { Attributes, Span } from './span.ts'

export const gatewayService = 'gateway'

/** The outcomes on the client socket that correspond to a 5xx status. */
const failures: ReadonlySet<string> = new Set([
  'unavailable',
  'unknown',
  'outcome-unknown',
  'overloaded',
  'insufficient-storage',
  'internal-error',
])

/** Whether the cluster failed to serve the request, unlike one that it rejected as invalid. */
export function isServerError({ status, outcome }: Pick<Requested, 'status' | 'outcome'>): boolean {
  return status === 0 ? failures.has(outcome) : status >= 500
}

/** OpenTelemetry has renamed `rpc.system`, and backends know one name or the other. */
export function rpcAttributes(method: string): Attributes {
  return { 'rpc.system.name': 'synod', 'rpc.system': 'synod', 'rpc.method': method }
}

export function requestSpan(request: Requested): Span {
  const { traceId, spanId, parentId, node, atMs, route, status, client, tokenName, outcome } = request
  const { sharedBy = 1, traceState } = request
  const transaction = transactionKey(request.subject)
  const hasFailed = isServerError(request)
  const origin = originOf(request.label)
  const space = route.indexOf(' ')
  return {
    traceId,
    spanId,
    ...(parentId !== undefined && { parentId, traceState, isParentRemote: client !== 'application' }),
    // A mutation is recorded as its call of `once`.
    name: route === 'once' && origin?.kind === 'mutation' ? `mutation ${origin.name}` : route,
    service: gatewayService,
    node,
    kind: 'server',
    startMs: atMs,
    endMs: atMs + request.tookMs,
    attributes: {
      ...(status === 0
        ? rpcAttributes(route)
        : {
            'http.request.method': route.slice(0, space),
            'http.route': route.slice(space + 1),
            'http.response.status_code': status,
          }),
      ...originAttributes(origin),
      ...(sharedBy > 1 && { 'synod.commit.calls': sharedBy }),
      'url.path': request.path,
      ...(client !== '' && { 'user_agent.name': client }),
      ...(tokenName !== undefined && { 'synod.token.name': tokenName }),
      'server.address': node,
      'synod.outcome': outcome,
      ...(hasFailed && { 'error.type': outcome }),
      ...(transaction !== undefined && { 'synod.transaction': transaction }),
      'synod.node': node,
    },
    events: [],
    links: [],
    ...(hasFailed && { error: outcome }),
    isCritical: true,
  }
}

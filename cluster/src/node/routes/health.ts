/**
 * `/healthz` (the process is alive), `/readyz` and `/` (the node can serve), `/metrics`
 * (Prometheus text).
 */
import type { Context } from 'hono'
import type { GatewayNode } from '../gateway/node.ts'
import { problem } from '../gateway/problem.ts'
import type { Route } from '../gateway/route.ts'
import { type Metric, prometheus } from '../metrics/metric.ts'
import { responses } from './schemas.ts'

export interface Health {
  readonly node: Pick<GatewayNode, 'node' | 'fence'>
  readonly metrics: () => readonly Metric[]
  /** The reason why this node cannot serve, or undefined if it can. */
  readonly notReady: () => string | undefined
  /** The reason why only a restart can make it serve again, if there is one. */
  readonly restartReason?: (() => string | undefined) | undefined
}

/** Probes often time out after a second. */
const maxRenewalWaitMs = 800

export function healthRoutes({ node, metrics, notReady, restartReason }: Health): readonly Route[] {
  const tag = 'operations'
  const readiness: Route = {
    method: 'GET',
    path: '/readyz',
    tag,
    operationId: 'getReadiness',
    summary: 'Readiness probe',
    result: responses.ready,
    answers: {
      200: 'The node votes in all its replication groups, has reached a leader, and has caught up.',
      503: 'The node is not ready.',
    },
    probe: true,
    handle: async c => {
      await node.fence?.whenRenewed?.(maxRenewalWaitMs)
      const why = notReady()
      return why === undefined ? c.json({ status: 'ready', node: node.node }) : unready(c, why)
    },
  }
  return [
    {
      method: 'GET',
      path: '/healthz',
      tag,
      operationId: 'getLiveness',
      summary: 'Liveness probe',
      result: responses.alive,
      answers: {
        200: 'The process is running.',
        503: 'The process must be restarted, because another one has replaced it and has since stopped.',
      },
      probe: true,
      handle: c => {
        const why = restartReason?.()
        return why === undefined ? c.json({ status: 'alive', node: node.node }) : unready(c, why)
      },
    },
    readiness,
    { ...readiness, path: '/', operationId: 'getNode', summary: 'The same as /readyz, for load balancers' },
    {
      method: 'GET',
      path: '/metrics',
      tag,
      operationId: 'getMetrics',
      summary: 'Get Prometheus metrics',
      result: { type: 'string' },
      text: true,
      answers: { 200: 'Metrics in the Prometheus text format.' },
      handle: c =>
        c.body(prometheus(metrics()), 200, { 'Content-Type': 'text/plain; version=0.0.4; charset=utf-8' }),
    },
  ]
}

function unready(c: Context, why: string): Response {
  return problem(c, 503, 'unavailable', why, { headers: { 'Retry-After': '1' } })
}

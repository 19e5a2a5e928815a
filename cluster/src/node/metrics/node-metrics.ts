/** Gathers the metrics of a node's kernel, links, groups, process and clients. */

import type { EventEmitter } from 'node:events'
import type { Socket } from 'node:net'
import type { RunningNode } from '@synod/runtime/host'
import type { Hono } from 'hono'
import { connectionLimit } from '../../process/connection-limit.ts'
import { dashboardClient } from '../../text/user-agents.ts'
import { type BackupFigures, backupMetrics } from './backup-metrics.ts'
import { ImpactSum } from './client-impact.ts'
import { groupMetrics } from './group-metrics.ts'
import { KernelMetrics } from './kernel-metrics.ts'
import { Latencies, outcomeOfStatus, type RequestRole } from './latencies.ts'
import { linkMetrics, RoundTrips } from './link-metrics.ts'
import { gauge, type Metric } from './metric.ts'
import { processMetrics } from './process-metrics.ts'
import { kindsOf, labelsOf } from './routes.ts'

/** `status` is undefined if the client left before the end of its answer. */
export type NoteRequestEnd = (
  method: string,
  path: string,
  status: number | undefined,
  tookMs: number,
  client?: string,
) => void

export class NodeMetrics {
  readonly kernel = new KernelMetrics()
  readonly sockets = new Latencies()
  /** Of an application in this process. */
  readonly calls = new Latencies()
  readonly clientImpact = new ImpactSum()
  /** Of all requests on the client socket. */
  socketRole: RequestRole | undefined
  readonly roundTrips = new RoundTrips()
  /** Set when scheduled backups start. */
  backups: () => BackupFigures = () => ({})
  readonly #http = new Latencies()
  #connections = 0

  /** Counts the server's connections: those of HTTP, client library and links. */
  constructor(server: EventEmitter) {
    server.on('connection', (socket: Socket) => {
      this.#connections++
      socket.once('close', () => this.#connections--)
    })
  }

  /** Returns the listener for HTTP requests. It ignores the dashboard's polls, which are no load of clients. */
  ended({ routes }: Pick<Hono, 'routes'>): NoteRequestEnd {
    const kindOf = kindsOf([...routes.map(({ path }) => path), '/admin/:what'])
    return (method, path, status, tookMs, client) => {
      if (method === 'GET' && client === dashboardClient) return
      this.#http.record(kindOf(method, path), status === undefined ? 'gone' : outcomeOfStatus(status), tookMs)
    }
  }

  /** Since the last call, each kind with its role. */
  *requestsLately() {
    for (const requests of this.#http.lately()) yield [...requests, undefined] as const
    for (const requests of this.sockets.lately()) yield [...requests, this.socketRole] as const
    for (const requests of this.calls.lately())
      yield [...requests, this.calls.roles.get(requests[0])] as const
  }

  /** The subset that the health rules read every second. */
  monitored(node: RunningNode): readonly Metric[] {
    return [...this.kernel.metrics(node), ...linkMetrics(node.links()), ...backupMetrics(this.backups())]
  }

  of(node: RunningNode): readonly Metric[] {
    return [
      ...this.monitored(node),
      this.#http.metric('synod_http_request_duration_seconds', 'HTTP request latency', labelsOf),
      this.sockets.metric(
        'synod_socket_request_duration_seconds',
        'Client library request latency',
        request => ({ request }),
      ),
      ...this.#callMetrics(),
      gauge('synod_connections', 'Open connections to this node', this.#connections),
      gauge('synod_connections_limit', 'Maximum number of open connections', connectionLimit()),
      ...groupMetrics(node.kernel?.figures() ?? new Map()),
      this.roundTrips.metric(),
      ...processMetrics(),
    ]
  }

  /** Only where an application runs. */
  #callMetrics(): readonly Metric[] {
    const name = 'synod_call_duration_seconds'
    const metric = this.calls.metric(name, 'Application call latency', call => ({ call }))
    return metric.samples.length === 0 ? [] : [metric]
  }
}

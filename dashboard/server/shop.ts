/** The shop on the base port: which paths are forwarded, and which nodes receive them (SPEC.md, DB40 to DB42). */
import type { IncomingMessage, ServerResponse } from 'node:http'
import {
  type Backend,
  Backends,
  type ClusterView,
  door,
  Forwarder,
  type GuardedApplication,
  type Health,
  logToStderr,
  type NodeStatusReport,
  problem,
  shopDeadlineMs,
} from '@synod/cluster/edge'
import { Hono } from 'hono'
import { getJson } from './cluster/ask-node.ts'
import type { Cluster } from './cluster/cluster.ts'

const probeTimeoutMs = 1_000
const listTimeoutMs = 5_000

/** `deadlineMs` is the nodes' setting. */
export function shopApplication(cluster: Cluster, deadlineMs = 10_000): GuardedApplication {
  const { launcher } = cluster
  if (launcher === undefined) {
    const detail = 'the shop API is served by the nodes; only the base port of "synod start" forwards it'
    return door(new Hono().notFound(c => problem(c, 404, 'no-such-route', detail)).fetch, 'clients')
  }
  const list = async (): Promise<readonly Backend[]> => {
    const view = (await getJson(`${launcher}/api/cluster`, cluster.adminToken, listTimeoutMs)) as ClusterView
    return view.nodes.filter(({ state }) => state === 'ready')
  }
  // A node stays ready when it is cut off from the others, so its view of the leaders is needed too.
  const probe = async ({ url }: Backend): Promise<Health> => {
    const get = (path: string): Promise<unknown> => getJson(url + path, cluster.adminToken, probeTimeoutMs)
    const [, now] = await Promise.all([get('/readyz'), get('/admin/now')])
    const replicas = (now as NodeStatusReport).groups.flatMap(({ member }) => member ?? [])
    const reachesLeaders = replicas.length > 0 && replicas.every(one => one.leaderlessForMs === undefined)
    return reachesLeaders ? 'healthy' : 'degraded'
  }
  const forwarder = new Forwarder({
    backends: new Backends({ list, probe }, ({ message }) =>
      logToStderr(`cannot list the nodes for the shop: the launcher ${message}`),
    ),
    deadlineMs: ({ url = '' }) => shopDeadlineMs(url, deadlineMs),
  })
  return {
    audience: 'clients',
    listener: (request, response) =>
      forwarder.forward(request as IncomingMessage, response as ServerResponse),
  }
}

/** The shop on the base port: which paths are forwarded, and which nodes receive them. */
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
  probeNode,
  problem,
  shopDeadlineMs,
} from '@synod/cli/edge'
import { Hono } from 'hono'
import { getJson } from './cluster/ask-node.ts'
import type { Cluster } from './cluster/cluster.ts'

const listTimeoutMs = 5_000

/** `deadlineMs` is the nodes' setting. */
export function shopApplication(cluster: Cluster, deadlineMs = 10_000): GuardedApplication {
  const { launcher } = cluster
  // `synod dashboard` has its own address and access token, so it could expose nodes that listen only on loopback.
  if (launcher === undefined) {
    const detail = 'the shop API is served by the nodes; only the base port of "synod start" forwards it'
    return door(new Hono().notFound(c => problem(c, 404, 'no-such-route', detail)).fetch, 'shop')
  }
  const list = async (): Promise<readonly Backend[]> => {
    const view = (await getJson(`${launcher}/api/cluster`, cluster.adminToken, listTimeoutMs)) as ClusterView
    return view.nodes.filter(({ state }) => state === 'ready')
  }
  // The list is not enough, because a node stays ready while it is partitioned or drained.
  const probe = ({ url }: Backend): Promise<Health> =>
    probeNode((path, timeoutMs) => getJson(url + path, cluster.adminToken, timeoutMs))
  const forwarder = new Forwarder({
    backends: new Backends({ list, probe }, ({ message }) =>
      logToStderr(`cannot list the nodes for the shop: the launcher ${message}`),
    ),
    deadlineMs: ({ url = '' }) => shopDeadlineMs(url, deadlineMs),
  })
  return {
    audience: 'shop',
    listener: (request, response) =>
      forwarder.forward(request as IncomingMessage, response as ServerResponse),
  }
}

/** `GET /metrics/targets`: the current members, in the format of Prometheus's HTTP service discovery. */
import { advertisedNodes } from '@synod/cli/edge'
import type { NodeStatusReport } from '@synod/cli/overview'
import { Hono } from 'hono'
import type { Cluster } from './cluster.ts'

export const targetsPath = '/metrics/targets'

interface TargetGroup {
  readonly targets: readonly string[]
  readonly labels: Readonly<Record<string, string>>
}

export function targetsRoute(cluster: Pick<Cluster, 'view' | 'ask'>): Hono {
  return new Hono().get(targetsPath, async c => {
    const { nodes } = await cluster.view()
    const responses = await Promise.all(
      nodes.map(async ({ url }) => {
        const response = await cluster.ask<NodeStatusReport>(url, '/now')
        return 'answer' in response && response.answer.ready ? [{ url, now: response.answer }] : []
      }),
    )
    // A node that is cut off may have an outdated member list.
    const [source] = responses.flat().sort((a, b) => reachablePeers(b.now) - reachablePeers(a.now))
    // After an error, Prometheus keeps its targets. An empty list would silence the alerts of an outage.
    if (source === undefined) return c.text('no node is ready, so the members are unknown', 503)
    return c.json(targetsOf(source.now, source.url))
  })
}

function reachablePeers({ links }: NodeStatusReport): number {
  return Object.values(links).filter(({ silentForMs }) => silentForMs === undefined).length
}

/** A node that is down stays a target until it has been drained or replaced. */
function targetsOf(now: NodeStatusReport, sourceUrl: string): TargetGroup[] {
  const { cluster, nodes, groups } = now
  return advertisedNodes(sourceUrl, now)
    .filter(({ id, leaves }) => !leaves || groups.some(({ members }) => members.includes(id)))
    .map(({ id, url }) => {
      // An application with one process does not know its own address.
      const { host, protocol, pathname } = new URL(`${nodes.length === 1 ? sourceUrl : url}/metrics`)
      return {
        targets: [host],
        labels: { cluster, node: id, __scheme__: protocol.slice(0, -1), __metrics_path__: pathname },
      }
    })
}

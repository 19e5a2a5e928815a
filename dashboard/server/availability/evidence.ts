/** What is known about availability: the event logs for the past, and the overview for the present. */
import { isDown, type Overview } from '@synod/cli/overview'
import type { ClusterHistory } from '@synod/cluster/recording'
import type { Cluster } from '../cluster/cluster.ts'
import type { EventLogs } from '../history/event-logs.ts'
import type { NodeActivity } from './activity.ts'

export interface Evidence {
  /** The logs were read after this time. */
  readonly nowMs: number
  readonly past: ClusterHistory
  /** Earlier events have been dropped from `past`. */
  readonly horizonMs: number
  readonly activity: ReadonlyMap<string, NodeActivity>
  /** How many requests were in flight on a node when it crashed. Only incidents need them. */
  readonly interrupted?: readonly { readonly node: string; readonly atMs: number; readonly count: number }[]
  /** The current members of each group. */
  readonly groups: Readonly<Record<string, readonly string[]>>
  /** The current nodes, without decommissioned ones, and whether each is up according to the overview. */
  readonly nodes: Readonly<Record<string, boolean>>
  /** The nodes that are down only as far as the dashboard can tell. */
  readonly unconfirmed?: readonly string[]
  /** The logs have no per-second samples, as those of a simulation, so a gap in them means nothing. */
  readonly isLineless?: boolean
}

/** `read`: `readAll` waits for a node that hangs, and `poll` does not. */
export async function gatherEvidence(
  overview: Overview,
  { cluster, eventLogs }: { readonly cluster: Cluster; readonly eventLogs: EventLogs },
  read: 'poll' | 'readAll' = 'poll',
): Promise<Evidence> {
  const { nowMs, saved } = cluster
  const nodes = Object.entries(overview.nodes)
  const past = await eventLogs[read](nodes.map(([id, { url }]) => ({ id, url })))
  const members = nodes.filter(([, { change }]) => change !== 'left')
  return {
    nowMs,
    past,
    horizonMs: eventLogs.horizonMs,
    activity: eventLogs.activity,
    groups: Object.fromEntries(Object.entries(overview.groups).map(([id, { members }]) => [id, members])),
    nodes: Object.fromEntries(members.map(([id]) => [id, saved !== undefined || !isDown(overview, id)])),
    unconfirmed: unconfirmedIn(overview),
    isLineless: saved?.isLineless ?? false,
  }
}

/** If no node responds, the dashboard may be the one that is cut off. A refused connection is evidence, and a timeout is not. */
function unconfirmedIn({ nodes }: Overview): string[] {
  if (Object.values(nodes).some(({ state }) => state === 'ready')) return []
  return Object.keys(nodes).filter(id => nodes[id]?.state === 'silent' && nodes[id].rejects !== 'connection')
}

/** The recordings of the cluster's nodes, as the command line reads them. */
import { RecordedCluster } from '@synod/cli'
import type { RecordingEntry } from '@synod/cli/edge'
import { entriesOf } from '@synod/cluster/recording'
import type { Cluster } from './cluster.ts'

/** `only`: of this node. */
export async function recordedBy(cluster: Cluster, only?: string): Promise<RecordedCluster> {
  const { nodes } = await cluster.view()
  return new RecordedCluster({
    nodes: nodes.filter(({ id }) => only === undefined || id === only),
    launcher: cluster.launcher,
    token: cluster.adminToken,
  })
}

/** The clocks of the nodes may differ. */
const marginMs = 2_000
const recentMs = 60_000

/** Where to look first for a request. Most are looked at soon after they happened. */
export function around({ nowMs }: Cluster, nearMs: number | undefined) {
  return nearMs === undefined
    ? { fromMs: nowMs - recentMs, toMs: nowMs + marginMs }
    : { fromMs: nearMs - marginMs, toMs: nearMs + marginMs }
}

/** Bytes per node. Above this limit only archived traces are read, because this process has other work. */
export const maxDetailBytes = 8 << 20

/** What all nodes recorded in the second before a moment, in the order of time. Empty if nothing is left of it. */
export async function secondBefore(cluster: Cluster, atMs: number): Promise<readonly RecordingEntry[]> {
  const [node = ''] = Object.keys((await cluster.overview()).nodes)
  const time = { fromMs: atMs - 1_000, toMs: atMs }
  const { blocks } = await (await recordedBy(cluster)).blocks({ node, ...time }, maxDetailBytes)
  return onceEach(entriesOf(blocks, time).entries).sort((one, other) => one.atMs - other.atMs)
}

/** What was kept on purpose is there twice. */
export function onceEach(entries: Iterable<RecordingEntry>): RecordingEntry[] {
  const seen = new Set<string>()
  return [...entries].filter(entry => {
    if (entry.kind !== 'handled') return true
    const name = `${entry.process} ${entry.event}`
    return !seen.has(name) && seen.add(name).size > 0
  })
}

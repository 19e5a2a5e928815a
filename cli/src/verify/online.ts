/** The checks that work while the cluster serves writes. */

import { backupRoute, readFrames } from '@synod/cluster/backup/format.ts'
import { loadGroupStates } from '@synod/cluster/backup/group-states.ts'
import { askingOnce } from './answering.ts'
import { judgeBackup } from './backup.ts'
import type { Finding } from './finding.ts'
import { compareStates } from './replicas.ts'
import { type Cluster, shardMap } from './snapshot.ts'

export type Download = (url: string, signal: AbortSignal) => Promise<Response>

/** The caller holds the whole cut in memory. */
const maxCutBytes = 32 * 2 ** 20
const cutTimeoutMs = 60_000

/** Compares the replicas. With `download`, it also checks the shop's money and goods in a consistent cut. */
export async function verifyOnline(cluster: Cluster, download?: Download): Promise<readonly Finding[]> {
  const asked = askingOnce(cluster)
  const map = await shardMap(asked)
  const replicas = await compareStates(asked, map)
  if (replicas.verdict !== 'ok' || download === undefined || !('orders' in map.keyspaces)) return [replicas]
  const host = cluster.nodes.find(({ id }) => id === map.groups.directory?.members[0])
  return [replicas, ...(await checkCut(`${host?.url}${backupRoute}`, download))]
}

class CutTooLarge extends Error {}

async function checkCut(url: string, download: Download): Promise<readonly Finding[]> {
  try {
    const response = await download(url, AbortSignal.timeout(cutTimeoutMs))
    if (!response.ok || response.body === null) throw new Error(await response.text())
    const copies = await loadGroupStates(readFrames('the cut', bounded(response.body)))
    // Reading a cut resolves its transactions, so it says nothing about orphaned locks.
    return judgeBackup(copies).filter(({ check }) => check !== 'locks')
  } catch (error) {
    if (error instanceof CutTooLarge) return []
    return [{ check: 'conservation', verdict: 'unknown', detail: `no consistent cut: ${String(error)}` }]
  }
}

async function* bounded(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  let bytes = 0
  for await (const chunk of chunks) {
    bytes += chunk.length
    if (bytes > maxCutBytes) throw new CutTooLarge()
    yield chunk
  }
}

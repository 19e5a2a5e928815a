/** The consistency check that ends a scenario. It is skipped if other clients keep the cluster busy. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Finding } from '../verify/finding.ts'
import { type Cluster, positions } from '../verify/snapshot.ts'
import { verifyCluster } from '../verify/verify.ts'
import { Unexpected } from './scenario.ts'

const patienceMs = 5_000
const timeoutMs = 120_000
const pollMs = 1_000

export async function finalCheck(cluster: Cluster, onLook: (text: string) => void): Promise<string> {
  const deadline = performance.now() + timeoutMs
  for (;;) {
    // User data may be large, so only the rows of the scenario's own orders are read, by `Shoppers`.
    const { verdict, findings } = await verifyCluster(cluster, { patienceMs, rows: false, onLook })
    if (verdict === 'ok') return 'all replicas are equal, and no locks remain'
    if (verdict === 'violated') throw new Unexpected(detailOf(findings, 'violated'))
    if (await hasOtherClients(cluster))
      return 'other clients are active, so the full consistency check must run later'
    if (performance.now() > deadline)
      throw new Unexpected(`consistency check inconclusive: ${detailOf(findings, 'unknown')}`)
  }
}

function detailOf(findings: readonly Finding[], wanted: Finding['verdict']): string {
  return findings.find(({ verdict }) => verdict === wanted)?.detail ?? wanted
}

/** The scenario's own requests have ended, so any new command comes from another client. */
async function hasOtherClients(cluster: Cluster): Promise<boolean> {
  const before = await positions(cluster)
  await sleep(pollMs)
  const after = await positions(cluster)
  return [...after].some(([group, { commands }]) => commands !== before.get(group)?.commands)
}

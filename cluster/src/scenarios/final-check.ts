/** Proves the whole cluster at the end of a story, as far as others let it rest (SPEC.md, FS6). */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Finding } from '../verify/finding.ts'
import { type Cluster, positions } from '../verify/snapshot.ts'
import { verifyCluster } from '../verify/verify.ts'
import { Unexpected } from './scenario.ts'

const patienceMs = 5_000
const longestMs = 120_000
const betweenLooksMs = 1_000

export async function proveAll(cluster: Cluster, onLook: (text: string) => void): Promise<string> {
  const until = performance.now() + longestMs
  for (;;) {
    // The rows are read for the story's own orders only, because a user's data may be large.
    const { verdict, findings } = await verifyCluster(cluster, { patienceMs, rows: false, onLook })
    if (verdict === 'ok') return 'all replicas are equal, and no locks remain'
    if (verdict === 'violated') throw new Unexpected(detailOf(findings, 'violated'))
    if (await isUsed(cluster)) return 'other clients are active, so the full consistency check must run later'
    if (performance.now() > until)
      throw new Unexpected(`consistency check inconclusive: ${detailOf(findings, 'unknown')}`)
  }
}

function detailOf(findings: readonly Finding[], wanted: Finding['verdict']): string {
  return findings.find(({ verdict }) => verdict === wanted)?.detail ?? wanted
}

/** The story itself has ended all its requests. */
async function isUsed(cluster: Cluster): Promise<boolean> {
  const before = await positions(cluster)
  await sleep(betweenLooksMs)
  const after = await positions(cluster)
  return [...after].some(([group, { commands }]) => commands !== before.get(group)?.commands)
}

/** [LV6] Guards the requests that need the cluster ID, or would change the members among which it is decided. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { ClusterVersion } from '../cluster-version/cluster-version.ts'
import { refused } from '../gateway/problem.ts'

export type VersionView = Pick<ClusterVersion, 'report' | 'absentFounders'>

const pollMs = 25
/** Several rounds of gossip. */
const timeoutMs = 7_000

/** Throws `HttpProblem` if the cluster is still new at the deadline, which is on the clock of `performance.now()`. */
export async function awaitBootstrap(
  cluster: VersionView,
  deadlineMs: number = performance.now() + timeoutMs,
): Promise<void> {
  while (cluster.report().isNew) {
    if (performance.now() >= deadlineMs) {
      const absent = cluster.absentFounders()
      const detail = absent.length === 0 ? '' : `: no response from ${absent.join(', ')}`
      throw refused(`the cluster bootstrap is incomplete until all initial members are running${detail}`)
    }
    await sleep(pollMs, undefined, { ref: false })
  }
}

/** Guards requests that need a cluster version. */
import { setTimeout as sleep } from 'node:timers/promises'
import { type Feature, supports } from '@synod/runtime/protocol'
import type { ClusterVersion } from '../cluster-version/cluster-version.ts'
import { HttpProblem } from '../gateway/problem.ts'

export type VersionView = Pick<ClusterVersion, 'report' | 'absentFounders'>

export interface VersionRequirement {
  readonly feature: Feature
  /** On the clock of `performance.now()`. */
  readonly deadlineMs: number
  /** The error message if the operator has not finalized the upgrade. */
  readonly notFinalized: string
}

const pollMs = 25

/** [LV6] Waits while a new or just finalized cluster raises its version. Throws `HttpProblem` if it stays too low. */
export async function requireVersion(
  cluster: VersionView,
  { feature, deadlineMs, notFinalized }: VersionRequirement,
): Promise<void> {
  for (;;) {
    const { isNew, stored, written } = cluster.report()
    if (supports(written, feature)) return
    const isFinalized = supports(stored, feature)
    if ((isNew || isFinalized) && performance.now() < deadlineMs)
      await sleep(pollMs, undefined, { ref: false })
    else if (isFinalized)
      throw new HttpProblem(
        'a node has not adopted the new cluster version yet: start all nodes; use an empty data folder only for a node whose disk is lost',
        503,
        'unavailable',
      )
    else throw new HttpProblem(incompleteBootstrap(cluster) ?? notFinalized, 409, 'refused')
  }
}

function incompleteBootstrap(cluster: VersionView): string | undefined {
  const absent = cluster.absentFounders()
  if (absent.length === 0) return undefined
  return `the cluster bootstrap is incomplete until all initial members are running: no response from ${absent.join(', ')}`
}

/** [LV16] Explains to the `upgrade` command why a running cluster is too old for a rolling upgrade. */
import { clusterVersions, oldestClusterVersion } from '@synod/runtime/host'
import { release } from '../../config/release.ts'
import type { VersionStatus } from '../../node/status/node-status.ts'

export interface NodeRelease {
  readonly id: string
  readonly release: string
}

/** Nodes before 0.2.0 report neither their release nor a cluster version. */
export const unknownRelease: string = 'an earlier one'

export const lostMemberRemedy: string = `If a member is lost permanently, start ${release} under its name with an empty data folder, at any address`

export function whyNoRollingUpgrade(
  nodes: readonly NodeRelease[],
  versions: readonly VersionStatus[],
): string | undefined {
  const older = versions.filter(({ level: version }) => version < oldestClusterVersion)
  if (older.length === 0 && !nodes.some(node => node.release === unknownRelease)) return undefined
  const waiting = older.find(({ next }) => next?.release === release)
  return (
    waiting?.next?.missing[0] ??
    `a rolling upgrade to ${release} requires a finalized cluster of ${clusterVersions[0]?.release}. Stop all members, and start them with ${release}, ` +
      `which upgrades their data folders automatically. ${lostMemberRemedy}`
  )
}

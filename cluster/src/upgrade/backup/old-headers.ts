/**
 * Interprets the first frame of a backup that a release before 0.8.0 wrote. A backup of 0.2.0 has no `clusterId`, `level`,
 * `sequence` or `security`.
 */
import type { BackupHeader } from '../../backup/format.ts'
import type { Owner } from '../../backup/scheduled/retention.ts'

/** The first cluster version at which the writers of a bucket keep a head. */
const firstVersionWithHeads = 5

/** By cluster version. Readers skip these groups. */
export const oldGuardGroups: Readonly<Record<number, string>> = {
  3: '(this backup needs Synod 0.3.0 or later)',
  4: '(this backup needs Synod 0.4.0 or later)',
  5: '(this backup needs Synod 0.5.0 or later)',
  6: '(this backup needs Synod 0.6.0 or later)',
  7: '(this backup needs Synod 0.7.0 or later)',
}

export function predatesHeads({ level: version = 0 }: BackupHeader): boolean {
  return version < firstVersionWithHeads
}

/** The header of a scheduled backup of 0.2.0 does not differ from that of a manual one. */
export function mayBeScheduled({ sequence, level: version }: BackupHeader): boolean {
  return sequence !== undefined || version === undefined
}

/** [BU20] 0.2.0 marks the backups of a restored cluster only by the ID in their shard map. */
export function ownsBackupWithoutId(owner: Owner, { map }: BackupHeader): boolean {
  if (!owner.isUpgraded) return false
  return map.id === undefined ? !owner.isRestored : map.id === owner.clusterId
}

/** Recognizes a data folder below the oldest cluster version, and raises it (../../node/cluster-version/SPEC.md). */
import { oldestClusterVersion, type Storage } from '@synod/runtime/host'
import { type StoredFacts, storeFacts } from '../../config/stored-layout.ts'

export interface OlderFolder {
  /** The cluster version that its node last wrote. */
  readonly version: number
  /** [BU20] Whether a release before 0.3.0 created it, whose backups name no cluster ID. */
  readonly isUpgraded: boolean
}

/** Undefined if the node is new, or has reached the oldest version. Releases before 0.2.0 record no version. */
export function olderFolder({ written, awaitsVersion, isUpgraded }: StoredFacts): OlderFolder | undefined {
  const version = written ?? (awaitsVersion ? oldestClusterVersion : 1)
  return version < oldestClusterVersion ? { version, isUpgraded: isUpgraded ?? version < 3 } : undefined
}

/** [LV17] Call it once the data is converted. The store may also be older than `map.json`, if a copy was put back. */
export function raiseFolder(
  folder: string,
  storage: Pick<Storage, 'raise'>,
  older: OlderFolder | undefined,
): void {
  storage.raise?.(oldestClusterVersion)
  if (older !== undefined) storeFacts(folder, { written: oldestClusterVersion, isUpgraded: older.isUpgraded })
}

/** The cluster versions at which no node runs. Their stores open only to be converted, or read for a backup. */
import type { ClusterVersionInfo } from '../cluster-version.ts'

export const olderClusterVersions: readonly ClusterVersionInfo[] = [
  { level: 1, file: 7, release: '0.1.0' },
  { level: 2, file: 8, release: '0.2.0' },
  { level: 3, file: 9, release: '0.3.0' },
  { level: 4, file: 10, release: '0.4.0' },
  { level: 5, file: 11, release: '0.5.0' },
  { level: 6, file: 12, release: '0.6.0' },
]

/** The cluster versions at which no node runs. Their stores open only to be converted, or read for a backup. */
import type { ClusterVersionInfo } from '../cluster-version.ts'

export const olderClusterVersions: readonly ClusterVersionInfo[] = [
  { version: 1, file: 7, release: '0.1.0' },
  { version: 2, file: 8, release: '0.2.0' },
  { version: 3, file: 9, release: '0.3.0' },
  { version: 4, file: 10, release: '0.4.0' },
  { version: 5, file: 11, release: '0.5.0' },
  { version: 6, file: 12, release: '0.6.0' },
  { version: 7, file: 13, release: '0.7.0' },
]

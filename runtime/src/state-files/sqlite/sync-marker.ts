/**
 * [DF23] Records how far the write-ahead log has been copied into a state file. If the log is then damaged or deleted,
 * SQLite silently shows pages of different commits, each with valid checksums. A rollback journal has the same risk
 * during each transaction (DF33).
 *
 * The marker is not synced: a missing or older one only leaves the detection to the scrub.
 */

import { closeSync, constants, existsSync, openSync, readFileSync, writeSync } from 'node:fs'
import { withSpareDescriptors } from '../../storage/descriptors.ts'
import { isSealed, seal } from '../block.ts'

export interface SyncMarker {
  /** The file may contain pages of this many commits. */
  readonly commits: number
  readonly isComplete: boolean
  /** [DF21] The scrub has found stale blocks, which no read would detect. */
  readonly hasStaleBlocks?: boolean
}

export const markerPath = (path: string): string => `${path}-sync`

export function writeMarker(path: string, { commits, isComplete, hasStaleBlocks }: SyncMarker): void {
  const data = Buffer.alloc(14)
  data.writeDoubleLE(commits, 4)
  data[12] = Number(isComplete)
  data[13] = Number(hasStaleBlocks === true)
  // Overwriting in place leaves no moment without a marker, and needs no free space.
  const descriptor = withSpareDescriptors(() =>
    openSync(markerPath(path), constants.O_WRONLY | constants.O_CREAT, 0o600),
  )
  try {
    writeSync(descriptor, seal(data))
  } finally {
    closeSync(descriptor)
  }
}

export function readMarker(path: string): SyncMarker | undefined {
  const data = existsSync(markerPath(path)) && readFileSync(markerPath(path))
  if (!isSealed(data)) return undefined
  return { commits: data.readDoubleLE(4), isComplete: data[12] === 1, hasStaleBlocks: data[13] === 1 }
}

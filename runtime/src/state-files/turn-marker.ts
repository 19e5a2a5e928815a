/**
 * [ST42] The turn of `node.db` at the last commit of any state file. It is not synced: after a power failure, an older or
 * empty marker is still a lower bound.
 */

import { closeSync, constants, existsSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { withSpareDescriptors } from '../storage/descriptors.ts'
import { stateFolder } from './sqlite/lifecycle.ts'

function turnMarkerPath(dataFolder: string): string {
  return join(stateFolder(dataFolder), 'turn')
}

/** `turn` must be durable. The marker is overwritten in place, so it needs no further disk space. */
export function writeTurnMarker(dataFolder: string, turn: number): void {
  const descriptor = withSpareDescriptors(() =>
    openSync(turnMarkerPath(dataFolder), constants.O_WRONLY | constants.O_CREAT, 0o600),
  )
  try {
    writeFileSync(descriptor, `${String(turn).padStart(16, '0')}\n`.repeat(2))
  } finally {
    closeSync(descriptor)
  }
}

/** 0 if the marker is missing, or its two lines differ. */
export function readTurnMarker(dataFolder: string): number {
  const path = turnMarkerPath(dataFolder)
  return existsSync(path) ? Number(/^(\d{16})\n\1\n/.exec(readFileSync(path, 'latin1'))?.[1] ?? 0) : 0
}

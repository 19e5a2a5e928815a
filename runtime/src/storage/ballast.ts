/** [ST60] A file that occupies disk space, so that a node can free some when another program has filled the disk. */
import { randomBytes } from 'node:crypto'
import { appendFileSync, existsSync, statSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { withSpareDescriptors } from './descriptors.ts'
import { freeBytesAt, isOutOfSpace } from './disk-space.ts'

const mb = 2 ** 20
export const ballastName = 'ballast'
/** Space is released in parts, because the other program may take whatever the node does not use at once. */
const releaseBytes = 4 * mb
const startBytes = 8 * mb
/** The ballast grows only while this much stays free. */
const minFreeBytes = 64 * mb
/** Bounds the pause of the event loop. */
const maxGrowthBytes = 16 * mb
/** Diagnostic files, least valuable first. */
const expendable = ['detail.rec', 'values.rec', 'requests.rec', 'node.log.1', 'kept.rec']

function sizeOf(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0
}

export function ballastBytes(folder: string): number {
  return sizeOf(join(folder, ballastName))
}

/** One step towards the size for a node with this much data. */
export function resizeBallast(folder: string, dataBytes: number): void {
  const path = join(folder, ballastName)
  const size = sizeOf(path)
  const target = Math.min(16 * mb + dataBytes / 4, 64 * mb)
  if (size > target + releaseBytes) truncateSync(path, Math.ceil(target))
  const growth = Math.min(target - size, freeBytesAt(folder) - minFreeBytes, maxGrowthBytes)
  if (growth < mb) return
  // Zeros would occupy nothing on a file system that compresses.
  const chunk = randomBytes(mb)
  try {
    for (let bytes = mb; bytes <= growth; bytes += mb) appendFileSync(path, chunk, { mode: 0o600 })
  } catch (error) {
    if (!isOutOfSpace(error)) throw error
  }
}

/** Frees a part of the ballast, or else of the diagnostic files. False if nothing is left. */
export function releaseBallast(folder: string): boolean {
  const path = [ballastName, ...expendable].map(name => join(folder, name)).find(path => sizeOf(path) > 0)
  if (path !== undefined)
    withSpareDescriptors(() => truncateSync(path, Math.max(0, sizeOf(path) - releaseBytes)))
  return path !== undefined
}

/** Repeats `write` while it fails for lack of space and ballast is left. */
export function withBallast<T>(folder: string, write: () => T): T {
  for (;;) {
    try {
      return write()
    } catch (error) {
      if (!isOutOfSpace(error) || !releaseBallast(folder)) throw error
    }
  }
}

/** Frees the space that a start needs, as far as possible. It touches no data, so it needs no lock on the folder. */
export function makeRoomForStart(folder: string): void {
  if (!existsSync(folder)) return
  while (freeBytesAt(folder) < startBytes) if (!releaseBallast(folder)) return
}

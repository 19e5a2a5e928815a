/**
 * Small files that a start depends on. After a power failure they have the old content or the new one, never none.
 */

import { linkSync, renameSync, rmSync } from 'node:fs'
import { dirname } from 'node:path'
import { withBallast } from '@synod/runtime/ballast'
import { withSpareDescriptors } from '@synod/runtime/descriptors'
import { isOutOfSpace } from '@synod/runtime/disk-space'
import { writeAndSync } from '@synod/runtime/fsync'
import { syncFolder } from '@synod/runtime/sync-folders'

/** Writes a file that only this user can read. It is durable when this returns. */
export function writeDurably(path: string, text: string): void {
  renameSync(draft(path, text), path)
  syncFolder(dirname(path))
}

/** The same for a file that must not exist yet. Throws `EEXIST` if it does. */
export function createDurably(path: string, text: string): void {
  const written = draft(path, text)
  try {
    linkSync(written, path)
  } finally {
    rmSync(written)
  }
  syncFolder(dirname(path))
}

/** Writes the content first: if the name became durable before the content, it could lead to an empty file. */
function draft(path: string, text: string): string {
  const written = `${path}.${process.pid}`
  try {
    withBallast(dirname(path), () => withSpareDescriptors(() => writeAndSync(written, text)))
  } catch (error) {
    if (isOutOfSpace(error)) rmSync(written, { force: true })
    throw error
  }
  return written
}

export { syncFolder }

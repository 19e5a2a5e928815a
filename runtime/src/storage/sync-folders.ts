/** Makes the names of files and folders durable. */
import { closeSync, openSync } from 'node:fs'
import { dirname } from 'node:path'
import { withSpareDescriptors } from './descriptors.ts'
import { syncDescriptor } from './fsync.ts'

/** From the innermost folder up to `last`. */
export function syncFolders(innermost: string, last: string): void {
  for (let folder = innermost; ; folder = dirname(folder)) {
    syncFolder(folder)
    if (folder === last || folder === dirname(folder)) return
  }
}

/** Does nothing on Windows, where fsync of a directory fails with EPERM. SQLite skips it there, too. */
export function syncFolder(folder: string): void {
  if (process.platform === 'win32') return
  const descriptor = withSpareDescriptors(() => openSync(folder, 'r'))
  try {
    syncDescriptor(descriptor)
  } finally {
    closeSync(descriptor)
  }
}

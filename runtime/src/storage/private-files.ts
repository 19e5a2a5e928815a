/** Keeps data files and folders private to their owner, including existing ones. */
import { chmodSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'

const systemEntries =
  /^(lost\+found|\.DS_Store|\._.*|\.localized|\.Spotlight-V100|\.fseventsd|\.TemporaryItems|\.DocumentRevisions-V100|\.metadata_never_index|\.Trash(es|-\d+)?|\.directory|\.snapshots?|\.zfs|\.nfs[0-9a-f]+|\.fuse_hidden.*|a?quota\.(user|group)|@eaDir|Thumbs\.db|desktop\.ini|\$RECYCLE\.BIN|System Volume Information|CACHEDIR\.TAG|\.(git)?keep|\.gitignore)$/i

/** Whether file systems, file managers or version control put this name into folders that count as empty. */
export function isSystemEntry(name: string): boolean {
  return systemEntries.test(name)
}

/** The file is gone, belongs to another user (a mounted volume), or is on a file system without modes. */
const unchangeable = new Set(['ENOENT', 'EPERM', 'EACCES', 'EROFS', 'ENOTSUP', 'ENOSYS'])

function ifPermitted(change: () => void): void {
  try {
    change()
  } catch (error) {
    if (!unchangeable.has((error as NodeJS.ErrnoException).code ?? '')) throw error
  }
}

/** Removes the permissions of the group and of others from a regular file or a folder. */
export function restrictToOwner(path: string): void {
  ifPermitted(() => {
    const stats = statSync(path)
    const isData = stats.isFile() || stats.isDirectory()
    if (isData && (stats.mode & 0o077) !== 0) chmodSync(path, stats.mode & ~0o077)
  })
}

/**
 * Restricts the entries that `isOwn` accepts. The folder itself is restricted unless it is shared: other programs need
 * access to a project folder or to `/tmp`.
 */
export function restrictFolder(folder: string, isOwn: (name: string) => boolean): void {
  ifPermitted(() => {
    const entries = readdirSync(folder, { withFileTypes: true }).filter(({ name }) => !isSystemEntry(name))
    const own = entries.filter(({ name }) => isOwn(name))
    const isSticky = (statSync(folder).mode & 0o1000) !== 0
    if (own.length === entries.length && !isSticky) restrictToOwner(folder)
    for (const entry of own) if (!entry.isSymbolicLink()) restrictToOwner(join(folder, entry.name))
  })
}

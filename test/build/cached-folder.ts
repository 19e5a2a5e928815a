/** A folder that is expensive to create, and that concurrent and later test runs share. */

import { randomUUID } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, statSync, utimesSync } from 'node:fs'
import { dirname, join } from 'node:path'

/** The number of folders, including abandoned drafts, that one cache keeps. */
export const maxCachedFolders = 12

/**
 * Unless `folder` exists, lets `create` fill a draft, and renames that. An interrupted run therefore leaves no
 * incomplete folder under this name. The parent folder belongs to the cache, which evicts the least recently used entries.
 */
export async function cachedFolder(folder: string, create: (draft: string) => Promise<void>): Promise<void> {
  if (!existsSync(folder)) {
    const draft = join(dirname(folder), `draft-${randomUUID()}`)
    mkdirSync(draft, { recursive: true })
    try {
      await create(draft)
      publish(draft, folder)
    } finally {
      rmSync(draft, { recursive: true, force: true })
    }
  }
  utimesSync(folder, new Date(), new Date())
  evict(folder)
}

function publish(draft: string, folder: string): void {
  try {
    renameSync(draft, folder)
  } catch (error) {
    // Another process has finished first, with the same contents.
    if (!existsSync(folder)) throw error
  }
}

function evict(current: string): void {
  const cache = dirname(current)
  const others = readdirSync(cache)
    .map(name => join(cache, name))
    .filter(path => path !== current)
    .map(path => ({ path, usedMs: statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0 }))
    .sort((a, b) => b.usedMs - a.usedMs)
  for (const { path } of others.slice(maxCachedFolders - 1)) {
    // A removal that is interrupted must not leave a partial folder under a valid name.
    const evicted = join(cache, `evicted-${randomUUID()}`)
    try {
      renameSync(path, evicted)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    }
    rmSync(evicted, { recursive: true, force: true })
  }
}

/** [ST41] Protects state files whose `node.db` is missing or outdated. They may be the last copy, and a start would replace them. */
import { existsSync, mkdirSync, readdirSync, renameSync, statSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { StorageError } from './storage.ts'
import { syncFolders } from './sync-folders.ts'

const orphanedPrefix = 'state.orphaned-'
const maxOrphanedStates = 10

export function hasOrphanedState(folder: string): boolean {
  const state = join(folder, 'state')
  if (!existsSync(state) || !statSync(state).isDirectory()) return false
  const storeBytes = statSync(join(folder, 'node.db'), { throwIfNoEntry: false })?.size ?? 0
  return storeBytes === 0 && stateFilePaths(folder).length > 0
}

export function setAsideOrphanedState(folder: string): void {
  if (!hasOrphanedState(folder)) return
  renameSync(join(folder, 'state'), nextOrphanedState(folder))
  syncFolders(resolve(folder), resolve(folder))
}

/** The paths of the `.db` files in `state/`, which must exist. */
export function stateFilePaths(folder: string): string[] {
  const state = join(folder, 'state')
  return readdirSync(state)
    .filter(name => /.\.[0-9a-z]+\.db$/.test(name))
    .map(name => join(state, name))
}

/** Moves closed state files, with their write-ahead logs, to a new folder. Returns its path. */
export function setAsideStateFiles(folder: string, paths: readonly string[]): string {
  const state = join(folder, 'state')
  const target = nextOrphanedState(folder)
  mkdirSync(target, { mode: 0o700 })
  // A `.db` file moves last, because a start deletes a write-ahead log that has none.
  for (const name of readdirSync(state).sort().reverse()) {
    if (paths.some(path => name.startsWith(basename(path)))) renameSync(join(state, name), join(target, name))
  }
  for (const changed of [target, state]) syncFolders(resolve(changed), resolve(folder))
  return target
}

function nextOrphanedState(folder: string): string {
  if (orphanedStates(folder).length >= maxOrphanedStates)
    throw new StorageError(
      `${folder}: node.db is missing or outdated, but the limit of ${maxOrphanedStates} ${orphanedPrefix}* folders is reached; ` +
        'no data was deleted: move or delete those that you no longer need, and start again',
    )
  let number = 1
  while (existsSync(join(folder, orphanedPrefix + number))) number++
  return join(folder, orphanedPrefix + number)
}

/** The paths of the folders that were set aside. Only the operator deletes them. */
export function orphanedStates(folder: string): string[] {
  if (!existsSync(folder)) return []
  return readdirSync(folder)
    .filter(name => name.startsWith(orphanedPrefix))
    .map(name => join(folder, name))
}

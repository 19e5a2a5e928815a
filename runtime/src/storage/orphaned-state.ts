/** [ST41] Protects state files whose `node.db` is missing. They may be the last copy, and a new store would replace them. */
import { existsSync, readdirSync, renameSync, statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { syncFolders } from './sync-folders.ts'

const orphanedPrefix = 'state.orphaned-'

export function hasOrphanedState(folder: string): boolean {
  const state = join(folder, 'state')
  if (!existsSync(state) || !statSync(state).isDirectory()) return false
  const storeBytes = statSync(join(folder, 'node.db'), { throwIfNoEntry: false })?.size ?? 0
  return storeBytes === 0 && readdirSync(state).some(name => /.\.[0-9a-z]+\.db$/.test(name))
}

export function setAsideOrphanedState(folder: string): void {
  if (!hasOrphanedState(folder)) return
  let number = 1
  while (existsSync(join(folder, orphanedPrefix + number))) number++
  renameSync(join(folder, 'state'), join(folder, orphanedPrefix + number))
  syncFolders(resolve(folder), resolve(folder))
}

/** The paths of the folders that were set aside. Only the operator deletes them. */
export function orphanedStates(folder: string): string[] {
  if (!existsSync(folder)) return []
  return readdirSync(folder)
    .filter(name => name.startsWith(orphanedPrefix))
    .map(name => join(folder, name))
}

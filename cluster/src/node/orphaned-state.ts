/** [LV12] A node that has state files but no `node.db` recovers from peers or a backup. It never creates an empty cluster. */
import { join } from 'node:path'
import {
  hasOrphanedState,
  type NodeOptions,
  orphanedStates,
  setAsideOrphanedState,
} from '@synod/runtime/host'
import type { NodeConfig } from '../config/config.ts'
import { keptMap } from '../config/kept-map.ts'
import { Failure } from '../process/failure.ts'
import type { Log } from './log/log.ts'

type EmptyStore = Parameters<NonNullable<NodeOptions['initialize']>>[0]

/** Throws `Failure`, and changes nothing, if the node has neither peers nor a backup. */
export function checkOrphanedState(
  { data, node, members, later = [] }: Pick<NodeConfig, 'data' | 'node' | 'members' | 'later'>,
  hasBackup: boolean,
  log: Log,
): void {
  if (hasOrphanedState(data)) {
    const known = [
      ...[...members, ...later].map(({ id }) => id),
      ...Object.keys(keptMap(data)?.present?.nodes ?? {}),
    ]
    if (!hasBackup && known.every(id => id === node)) {
      throw new Failure(
        `${join(data, 'node.db')} is missing or empty, but ${join(data, 'state')} contains data, and this node has no peers; ` +
          'nothing was changed: put node.db back, restore a backup, or delete the data folder to start empty',
      )
    }
    setAsideOrphanedState(data)
  }
  for (const folder of orphanedStates(data)) {
    log(
      'warn',
      'state files were set aside because node.db was missing; delete them once this node has recovered',
      { folder },
    )
  }
}

/** A reason to wait, for `NodeOptions.initialize`. */
export function awaitedPeerWithData(
  folder: string,
  { storage, remembering }: EmptyStore,
): string | undefined {
  if (storage.identity() !== undefined || remembering.length > 0) return undefined
  const [orphaned] = orphanedStates(folder)
  return (
    orphaned &&
    `node.db was missing, and no peer with data has responded: start one, restore a backup, or delete ${orphaned} to start empty`
  )
}

/** The data folder of a node at its start: the map that it was created with, or the backup that a new cluster begins with. */
import type { ShardMap } from '@synod/actors'
import { nodeId } from '@synod/runtime/protocol'
import { readBackup } from '../backup/file.ts'
import { momentText } from '../backup/moment-time.ts'
import { hasStore, type Restore, restoreNode } from '../backup/restore.ts'
import type { NodeConfig } from '../config/config.ts'
import { keepMap, type Learned } from '../config/kept-map.ts'
import { mapOf } from '../config/shard-map.ts'
import type { Log } from './log/log.ts'

export interface OpenData {
  readonly folder: string
  /** Whether the node has nothing stored yet, not even a backup. */
  readonly isNew: boolean
  readonly map: ShardMap & Learned
}

/** Throws `Failure` if the folder or the backup has other keyspaces or members than the configuration. */
export async function openData(
  config: NodeConfig,
  log: Log,
  restore: Restore | undefined,
): Promise<OpenData> {
  const { cluster, data, node } = config
  if (restore !== undefined && !hasStore(data)) {
    const copies = await readBackup(restore.path, restore.atMs)
    log('info', 'begins with a backup', { of: momentText(copies.begin.madeMs) })
    restoreNode(copies, { cluster, data, node: nodeId(node), map: mapOf(config), carried: restore.carried })
  }
  const isNew = !hasStore(data)
  return { folder: data, isNew, map: keepMap(data, mapOf(config)) }
}

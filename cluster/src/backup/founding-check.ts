/** Keeps an empty data folder from founding a new cluster beside the backups of an earlier one (SPEC.md, BU140). */
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { errorMessage } from '@synod/runtime/errors'
import { isBucket } from '../config/backup.ts'
import type { ClusterConfig } from '../config/config.ts'
import { isGeneratedName } from '../config/generated-name.ts'
import { clusterOfBackup } from './scheduled/folder.ts'
import { Bucket } from './storage/bucket.ts'
import { readOnlyDisk } from './storage/disk.ts'
import { ignoring } from './storage/storage.ts'

const freshFile = 'node.fresh'
/** For a share that hangs. A bucket gives up earlier, and names the cause. */
const listTimeoutMs = 30_000

/** Records that the operator has discarded the earlier data with `--fresh`. */
export function markFresh(data: string): void {
  writeFileSync(join(data, freshFile), '', { mode: 0o600 })
}

/**
 * For a folder without a store. Resolves to the cause and the remedy if it must not found a cluster. Without a configured name,
 * any generated one may have been its own.
 */
export async function foundingRefusal({
  backup,
  cluster,
  data,
}: Pick<ClusterConfig, 'backup' | 'cluster' | 'data'>): Promise<string | undefined> {
  if (backup === undefined || existsSync(join(data, freshFile))) return undefined
  const { folder } = backup
  const storage = isBucket(folder) ? new Bucket() : readOnlyDisk
  try {
    const listing = await Promise.race([
      storage.list(folder, `${cluster ?? 'synod'}-`).catch(ignoring('ENOENT', 'ENOTDIR', 'NoSuchBucket')),
      sleep(listTimeoutMs, undefined, { ref: false }).then(() =>
        Promise.reject(new Error('it does not respond')),
      ),
    ])
    const owners = listing?.files.flatMap(({ name }) => clusterOfBackup(name) ?? []) ?? []
    const own = owners.find(owner => (cluster === undefined ? isGeneratedName(owner) : owner === cluster))
    if (own === undefined) return undefined
    return (
      `${data} is empty, but ${folder} has backups of the cluster ${own}, so no new cluster was created. ` +
      `If the data still exists, check the path and the volume of the data folder. Otherwise, restore from ${folder} ` +
      '(the option restore of join, or --restore). To start empty, use another backup.folder, or synod start --fresh'
    )
  } catch (error) {
    return (
      `${data} is empty, and ${folder} cannot be checked for backups of this cluster, so no new cluster was created ` +
      `(${errorMessage(error)}). Make backup.folder readable, and start again`
    )
  } finally {
    storage.close()
  }
}

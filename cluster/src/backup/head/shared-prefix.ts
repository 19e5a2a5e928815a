/** Detects unrelated clusters that have the same name and prefix, and so share a head (HD21). */
import { clusterLine, quoted } from '../../config/command.ts'
import { exitCode, Failure } from '../../process/failure.ts'
import { predatesHeads } from '../../upgrade/backup/old-headers.ts'
import type { BackupHeader } from '../format.ts'
import { isDeltaName, isScheduledName, maxConcurrentRequests, readHeaderIfUsable } from '../segments.ts'
import { type ReadableStorage, within } from '../storage/storage.ts'
import type { Head } from './record.ts'

/** Each head record repeats them. */
const maxSharingClusters = 16

/** The ID of the original cluster. */
export function rootOf({ timeline, clusterId, map }: BackupHeader): string | undefined {
  return timeline?.origin ?? timeline?.parent ?? timeline?.id ?? clusterId ?? map.id
}

export function rootsOf(headers: readonly BackupHeader[]): string[] {
  return [...new Set(headers.flatMap(header => rootOf(header) ?? []))]
}

/** Every cluster has a full backup, so the deltas that each start adds need not be read. */
export async function fullBackupHeaders(
  storage: ReadableStorage,
  url: string,
  cluster: string,
): Promise<BackupHeader[]> {
  const { files } = await storage.list(url, `${cluster}-`)
  const pending = files.filter(({ name }) => isScheduledName(name) && !isDeltaName(name))
  const headers: BackupHeader[] = []
  while (pending.length > 0) {
    const batch = pending.splice(0, maxConcurrentRequests)
    const found = await Promise.all(batch.map(({ name }) => readHeaderIfUsable(storage, within(url, name))))
    for (const header of found) if (header?.cluster === cluster) headers.push(header)
  }
  return headers
}

/** The value of `sharedBy` for the first point of a head. Retention later deletes the backups that show it. */
export function sharingClusters(headers: readonly BackupHeader[]): Head['sharedBy'] {
  const roots = rootsOf(headers.filter(predatesHeads))
  return roots.length > 1 ? roots.slice(-maxSharingClusters) : undefined
}

/** Throws `Failure` if the current timeline is merely that of the application which was upgraded first. */
export function rejectSharedHead(url: string, { sharedBy }: Head, headers: readonly BackupHeader[]): void {
  if (rootsOf(headers).filter(root => sharedBy?.includes(root)).length <= 1) return
  throw new Failure(
    `${url} has backups of several clusters with the same name, so its current timeline may belong to another application; ` +
      `nothing was changed. Set "timeline" to one that backup --list ${quoted(url)} shows, and give each application its own prefix. ` +
      `If only one still uses this prefix, run: ${clusterLine('backup', 'promote', 'TIMELINE', '--to', url)}`,
    exitCode.usage,
  )
}

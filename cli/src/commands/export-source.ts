/** The snapshot that `export` and `sql` read: from a running cluster, or from a backup. */
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import type { GroupStates } from '@synod/cluster/backup/group-states.ts'
import type { Scratch } from '@synod/cluster/backup/scratch.ts'
import { isBucket } from '@synod/cluster/config/backup.ts'
import type { Command } from 'commander'
import { fetchBackup } from '../admin-client/fetch-backup.ts'
import { findCluster, type WhereOptions, whereOptions } from '../admin-client/find-cluster.ts'
import { atHelp, backupLocation, identityFile, identityHelp } from '../admin-client/paths.ts'
import { moment, nameList } from '../program/arguments.ts'
import { usageError } from '../program/command.ts'

export interface SourceOptions extends WhereOptions {
  readonly keyspace?: readonly string[]
  readonly at?: number
  readonly timeline?: string
  readonly identity?: string
  readonly module?: string
  readonly skipUnreadable?: true
}

export function sourceOptions(command: Command): Command {
  return whereOptions(command)
    .option('--keyspace <names>', 'export only these keyspaces (comma-separated or repeated)', nameList)
    .option('--at <time>', atHelp, moment)
    .option('--identity <file>', identityHelp, identityFile)
    .option('--timeline <name>', 'the timeline or cluster, if the folder has several (see backup --list)')
    .option('--module <file>', 'migrate the states in SQLite with the actors that this file exports')
    .option('--skip-unreadable', 'list unreadable rows in the SQLite table _unreadable, instead of failing')
}

/** `hint`: for a user who meant something else by the argument `backup`. */
export function checkSource(
  backup: string | undefined,
  { at, timeline, url, data }: SourceOptions,
  hint: string,
): void {
  if (backup === undefined) {
    if (at === undefined && timeline === undefined) return
    throw usageError('--at and --timeline require a backup file or folder')
  }
  if (url !== undefined || data !== undefined) {
    throw usageError(`export either a backup (${backup}) or a cluster, not both; ${hint}`)
  }
  if (backup !== '-' && !isBucket(backupLocation(backup)) && !existsSync(backup)) {
    throw usageError(`there is no backup ${resolve(backup)}; ${hint}`)
  }
}

/** The result can be read until `scratch` is closed. */
export async function loadSnapshot(
  backup: string | undefined,
  options: SourceOptions,
  scratch: Scratch,
): Promise<GroupStates & { readonly warnings?: readonly string[] }> {
  if (backup !== undefined) {
    const { readBackup } = await import('@synod/cluster/backup/file.ts')
    const { at, timeline, identity } = options
    return readBackup(isBucket(backup) ? backupLocation(backup) : backup, at, timeline, { scratch, identity })
  }
  const { loadGroupStates } = await import('@synod/cluster/backup/group-states.ts')
  const { readFrames } = await import('@synod/cluster/backup/format.ts')
  return fetchBackup(await findCluster(options), 'export', pieces =>
    loadGroupStates(readFrames('the snapshot', pieces), { scratch }),
  )
}

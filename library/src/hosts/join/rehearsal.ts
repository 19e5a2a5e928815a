/** [HD36] Where a program keeps its backups under the launcher, and in a drill. */
import { mkdirSync } from 'node:fs'
import { basename, join } from 'node:path'
import { hashOf } from '@synod/cluster/backup/head/folder-record.ts'
import { namesObject } from '@synod/cluster/backup/storage/storage.ts'
import { isBucket } from '@synod/cluster/config/backup.ts'
import type { NodeConfig } from '@synod/cluster/config/config.ts'
import { redirected, redirectionNotice, rehearsalVariable } from '@synod/cluster/config/rehearsal.ts'
import type { Parts } from '@synod/cluster/node/host.ts'
import type { Log } from '@synod/cluster/node/logging/log.ts'

/** Undefined without a launcher, and with `--real-backups`. A further cluster of the program gets a folder of its own. */
export function rehearsalFolder({ data }: NodeConfig, isLaunchedMember: boolean): string | undefined {
  const folder = process.env[rehearsalVariable]
  if (!folder) return undefined
  return isLaunchedMember ? folder : join(folder, hashOf(data))
}

/** The settings with which the node starts instead. */
export function confine(
  folder: string | undefined,
  config: NodeConfig,
  parts: Parts,
  log: Log,
): [NodeConfig, Parts] {
  if (folder === undefined) return [config, parts]
  const { backup } = config
  const { restore, ...others } = parts
  if (restore) log('warn', 'restore is ignored, unless synod start has --real-backups')
  if (backup) log('warn', redirectionNotice(backup.folder, folder))
  return [{ ...config, backup: backup && redirected(backup, folder) }, others]
}

/** For `app.backup`. A local path can be a share that production uses too. */
export function confineTarget(folder: string | undefined, target: string, log: Log): string {
  if (folder === undefined) return target
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  const file = join(folder, `manual.${!isBucket(target) || namesObject(target) ? basename(target) : 'synod'}`)
  log('warn', `the backup goes to ${file} instead of ${target}, because this cluster is a test or a drill`)
  return file
}

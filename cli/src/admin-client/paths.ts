/** The folders that a command uses by default. */
import { existsSync, statSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Restore } from '@synod/cluster/backup/restore.ts'
import { isBucket, locationFrom, locationProblem } from '@synod/cluster/config/backup.ts'
import { isInstalled } from '@synod/cluster/config/command.ts'
import { exitCode, Failure } from '@synod/cluster/process/failure.ts'

const project = isInstalled ? packageOf(process.cwd()) : fileURLToPath(new URL('../../..', import.meta.url))

/** The nearest folder upward that has a `package.json`, or else this one. */
export function packageOf(from: string): string {
  for (let at = from; at !== dirname(at); at = dirname(at))
    if (existsSync(join(at, 'package.json'))) return at
  return from
}

/**
 * The `.synod` of the current folder, or the nearest one upward within the project, or else the project's own. So
 * every folder of the project leads to the same cluster, and no folder above the project counts.
 */
export function usualData(from: string, root: string = project): string {
  const isInside = !relative(root, from).startsWith('..')
  for (let at = from; ; at = dirname(at)) {
    const data = join(at, '.synod')
    if (statSync(data, { throwIfNoEntry: false })?.isDirectory() === true) return data
    if (!isInside || relative(root, at) === '') return join(root, '.synod')
  }
}

/** Leads a command to a data folder. Nothing is needed for the one that it finds by itself. */
export function dataOption(data: string): string[] {
  return data === usualData(process.cwd()) ? [] : ['--data', data]
}

export const restoreHelp =
  'restore a new cluster from a backup file, a folder of backups or s3://bucket/prefix'

export const atHelp =
  'restore point for point-in-time recovery, such as 10:01 or "2026-12-24 10:01" (default: the latest)'

export const drillHelp = 'with --restore: take no scheduled backups, so that production is not affected'
export const timelineHelp = 'the timeline to restore, if the folder has several (see backup --list)'

export const identityHelp = 'age identity file with the private key for encrypted backups'

/** The absolute path of `--identity`. */
export function identityFile(path: string): string {
  if (path !== '' && !/AGE-SECRET-KEY-(PQ-)?1/.test(path)) return resolve(path)
  throw new Failure('--identity takes the path of the file that holds the key', exitCode.usage)
}

/** The absolute path or bucket URL of a backup argument. */
export function backupLocation(argument: string): string {
  const problem = locationProblem(process.cwd(), argument)
  if (problem !== undefined) throw new Failure(`the backup location ${problem}`, exitCode.usage)
  return isBucket(argument) ? locationFrom(process.cwd(), argument) : resolve(argument)
}

/** What `--restore`, `--at`, `--timeline` and `--identity` mean together. */
export function restored(
  path: string | undefined,
  atMs: number | undefined,
  timeline?: string,
  identity?: string,
  { isDrill, atText }: { readonly isDrill?: boolean | undefined; readonly atText?: string | undefined } = {},
): Restore | undefined {
  if (path !== undefined)
    return { path: backupLocation(path), atMs, timeline, identity, isDrill, spelling: [path, atText ?? atMs] }
  if (isDrill) throw new Failure('--drill requires --restore', exitCode.usage)
  if (identity !== undefined)
    throw new Failure(
      '--identity requires --restore; to encrypt backups, set backup.encryption',
      exitCode.usage,
    )
  if (atMs === undefined && timeline === undefined) return undefined
  const flag = atMs === undefined ? '--timeline' : '--at'
  throw new Failure(`${flag} requires --restore with a backup folder`, exitCode.usage)
}

export const beginHelp = 'bootstrap a new cluster with a majority of its nodes, without waiting for the rest'

export const dataHelp = `data folder, relative to the current folder (default: .synod here, or in the nearest project folder above)`

/** `cluster backup`: everything in one file, while the cluster serves. */
import { resolve } from 'node:path'
import type { EncryptionOptions, Written } from '@synod/cluster/backup/encode.ts'
import { BucketError } from '@synod/cluster/backup/storage/storage.ts'
import { formatTimestamp } from '@synod/cluster/backup/time-format.ts'
import { encryptionProblem, isBucket, recipientsOf } from '@synod/cluster/config/backup.ts'
import { clusterLine } from '@synod/cluster/config/command.ts'
import { exitCode, Failure, systemProblem } from '@synod/cluster/process/failure.ts'
import { duration } from '@synod/cluster/text/format.ts'
import { fetchBackup } from '../admin-client/fetch-backup.ts'
import { findCluster, type WhereOptions, whereOptions } from '../admin-client/find-cluster.ts'
import { backupLocation, identityFile, identityHelp } from '../admin-client/paths.ts'
import { repeated } from '../program/arguments.ts'
import { type CommandDefinition, usageError } from '../program/command.ts'
import { interruptible, isStdout, writeToStdout } from '../program/data-output.ts'
import { print, printError, printJson } from '../program/output.ts'

interface Options extends WhereOptions {
  readonly from?: string
  readonly to?: string
  readonly list?: true
  readonly timeline?: string
  readonly identity?: string
  readonly recipient?: readonly string[]
  readonly recipientsFile?: readonly string[]
  readonly encryption: boolean
  readonly json?: true
}

export const backup: CommandDefinition = {
  examples: [
    'backup shop.synod',
    'backup s3://backups/shop --recipients-file recipients.txt',
    'backup --list /backups',
    'backup --from .synod/n3 last.synod',
    'backup promote 3fa9c01e --to s3://backups/shop',
  ],
  define(command) {
    command.argument(
      '<file>',
      'output file, s3:// URL, or - for standard output; an existing file is replaced once the backup is verified',
    )
    command.argument(
      '[timeline]',
      'after the word promote: the timeline that becomes the current one of --to',
    )
    whereOptions(command)
      .option('--to <prefix>', 'for promote: the s3:// prefix of the scheduled backups')
      .option(
        '--from <folder>',
        'back up the data folder of one stopped node (disaster recovery after losing a majority)',
      )
      .option(
        '--recipient <key>',
        "encrypt for this age public key; repeatable (default: the cluster's backup.encryption)",
        repeated,
      )
      .option(
        '--recipients-file <file>',
        'encrypt for the age public keys in this file; repeatable',
        repeated,
      )
      .option('--no-encryption', 'write plaintext to a bucket, or although the cluster encrypts its backups')
      .option('--list', 'check a backup or a folder of backups, and list the restore points')
      .option('--identity <file>', identityHelp, identityFile)
      .option('--timeline <name>', 'list only this timeline or cluster')
      .option('--json', 'print JSON')
      .action(act)
  },
}

/** The cluster name that `join` uses. */
const applicationCluster = 'app'

const configHint =
  'Add --config with your configuration to keep its certificates and access token. Unless this is a test, also add --real-backups.'

interface Target {
  readonly file: string
  /** A stream cannot be rewound for a second attempt. */
  readonly isStream: boolean
  write(pieces: AsyncIterable<Uint8Array>): Promise<Written>
  /** Prints a message where it cannot mix with the backup. */
  report(line: string): void
}

async function act(name: string, timeline: string | undefined, options: Options): Promise<void> {
  if (timeline !== undefined || options.to !== undefined) return promoteTimeline(name, timeline, options)
  if (options.list === true) return list(backupLocation(name), options)
  if (options.timeline !== undefined) throw usageError('--timeline requires --list')
  if (options.identity !== undefined)
    throw usageError('--identity requires --list; to encrypt a backup, use --recipient')
  const target = await targetOf(name, await encryptionOf(options))
  const {
    url: file = target.file,
    cluster,
    sha256,
  } = options.from === undefined
    ? await fromCluster(target, options)
    : await fromFolder(target, resolve(options.from), options)
  if (options.json === true || target.isStream) return
  const settings = sha256 === undefined ? {} : { identity: 'KEY_FILE' }
  print(`Verify it   ${clusterLine('verify', file, ...flagsOf(settings))}`)
  printRestore('Restore it ', file, settings, cluster === applicationCluster)
}

/** Their names are the same as flags and as options of `join`. */
type RestoreSettings = Partial<Record<'timeline' | 'at' | 'identity', string | undefined>>

function flagsOf(settings: RestoreSettings): string[] {
  return Object.entries(settings).flatMap(([name, value]) =>
    value === undefined ? [] : [`--${name}`, value],
  )
}

/** `synod start` cannot run an application, because it lacks the code of its actors. */
function printRestore(label: string, path: string, settings: RestoreSettings, isApplication: boolean): void {
  if (!isApplication) {
    print(`${label} ${clusterLine('start', '--restore', path, ...flagsOf(settings), '--data', 'restored')}`)
    print(configHint)
    return
  }
  const options = Object.entries({ data: 'restored', restore: path, ...settings }).flatMap(([name, value]) =>
    value === undefined ? [] : `${name}: ${JSON.stringify(value)}`,
  )
  print(`${label} await join({ ...options, ${options.join(', ')} })`)
  print('Add these options to the join call of your application. For a test, also add drill: true.')
}

async function encryptionOf({
  recipient = [],
  recipientsFile = [],
  encryption,
}: Options): Promise<EncryptionOptions> {
  if (recipient.length + recipientsFile.length === 0) return encryption ? {} : { encryption: false }
  if (!encryption) throw usageError('use either recipients or --no-encryption')
  const { checkRecipients, readKeyFile } = await import('@synod/cluster/backup/encryption.ts')
  const recipients = [...recipient, ...(await Promise.all(recipientsFile.map(readKeyFile)))]
  const problem = encryptionProblem({ recipients })
  if (problem !== undefined) throw usageError(`the backup ${problem}; nothing was written`)
  await checkRecipients(recipientsOf({ recipients }))
  return { encryption: { recipients } }
}

async function fromCluster(target: Target, options: Options): Promise<Written> {
  const { isStream, write, report } = target
  const beganMs = performance.now()
  // `fetchBackup` tries the next node after a thrown error, so errors that must not be retried are returned.
  const result = await fetchBackup(await findCluster(options), 'backup', pieces =>
    write(pieces).catch((error: Error) => {
      if (error instanceof BucketError || (error instanceof Failure && error.exitCode === exitCode.usage))
        return error
      if (!isStream && !('syscall' in error)) throw error
      return new Failure(`the backup is incomplete: ${systemProblem(error) ?? error.message}`)
    }),
  )
  if (result instanceof Failure) throw result
  const { bytes, url: file = target.file, sha256 } = result
  const tookMs = Math.round(performance.now() - beganMs)
  if (options.json === true) report(JSON.stringify({ file, bytes, tookMs }))
  else
    report(
      `${sha256 === undefined ? '' : 'encrypted '}backup written to ${file}: ${(bytes / 1e6).toFixed(1)} MB in ${duration(tookMs)}`,
    )
  return result
}

async function fromFolder(target: Target, folder: string, { json }: Options): Promise<Written> {
  const { write, report } = target
  const { salvaged } = await import('@synod/cluster/backup/salvage/salvage.ts')
  const { salvageWarnings } = await import('@synod/cluster/backup/format.ts')
  const { applicationModel } = await import('@synod/library/data/model/salvage.ts')
  const { lastMs, pieces, lastSlots: _slots, close: _close, ...salvage } = salvaged(folder, applicationModel)
  const written = await write(pieces)
  const { bytes, url: file = target.file } = written
  if (json === true) {
    report(JSON.stringify({ file, bytes, lastMs, ...salvage }))
    return written
  }
  const until = lastMs === 0 ? '' : ` (last log entry: ${formatTimestamp(lastMs)})`
  report(`${file} has the data that ${salvage.node} stored${until}: ${(bytes / 1e6).toFixed(1)} MB`)
  for (const warning of salvageWarnings({ salvage })) report(`warning: ${warning}`)
  return written
}

async function targetOf(name: string, options: EncryptionOptions): Promise<Target> {
  const { sendBackup } = await import('@synod/cluster/backup/encode.ts')
  const { isStream, writeBackup } = await import('@synod/cluster/backup/file.ts')
  if (isStdout(name)) {
    if (process.stdout.isTTY) {
      throw usageError('standard output is a terminal: redirect it, or name a file')
    }
    const write: Target['write'] = pieces => sendBackup(pieces, writeToStdout, options)
    return { file: 'standard output', isStream: true, write, report: printError }
  }
  const file = backupLocation(name)
  if (await isStream(file))
    return { file, isStream: true, write: pieces => writeBackup(file, pieces, options), report: print }
  const write: Target['write'] = pieces =>
    interruptible(signal => writeBackup(file, pieces, { ...options, signal }))
  return { file, isStream: false, write, report: print }
}

async function promoteTimeline(
  word: string,
  selector: string | undefined,
  { to, json }: Options,
): Promise<void> {
  if (word !== 'promote' || selector === undefined || to === undefined || !isBucket(to))
    throw usageError('give one file, or: backup promote TIMELINE --to s3://bucket/prefix')
  const { promote } = await import('@synod/cluster/backup/head/promote.ts')
  const prefix = backupLocation(to)
  const promotion = await promote(prefix, selector, warning => printError(`warning: ${warning}`))
  if (json === true) return printJson(promotion)
  const { cluster, timeline, previous, hasBackups } = promotion
  print(
    `Timeline ${timeline} is now current in ${prefix}. Nodes of the timeline that it replaces stop serving.`,
  )
  if (!hasBackups)
    printError('warning: this timeline has no backup yet, so restores fail until you start its data folder')
  if (previous !== undefined && previous !== timeline)
    print(`Undo it  ${clusterLine('backup', 'promote', `${cluster}/${previous}`, '--to', prefix)}`)
}

async function list(path: string, { json, timeline, identity }: Options): Promise<void> {
  const { byHistory, catalogOf, formatRanges } = await import('@synod/cluster/backup/catalog.ts')
  const { ranges, errors, warnings, current } = await catalogOf(path, timeline, identity)
  if (json === true) printJson(ranges)
  else if (ranges.length > 0) {
    const lastMs = Math.max(...ranges.map(({ toMs }) => toMs))
    // Only the operator knows whether the newest timeline is a recovery or a drill.
    const settings =
      byHistory(ranges).length > 1
        ? { timeline: 'NAME_OR_ID', identity }
        : { timeline, at: formatTimestamp(lastMs), identity }
    print(`${formatRanges(ranges, current)}\n`)
    print(`Verify one   ${clusterLine('verify', path, ...flagsOf(settings))}`)
    const isApplication = ranges.every(({ cluster }) => cluster === applicationCluster)
    printRestore('Restore one ', path, settings, isApplication)
  }
  for (const warning of warnings) printError(`warning: ${warning}`)
  if (errors.length > 0) throw new Failure(errors.join('\n'))
}

/** `synod export`: a consistent snapshot as NDJSON, from a running cluster or a backup. */
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { fetchBackup } from '../../admin-client/fetch-backup.ts'
import { findCluster, type WhereOptions, whereOptions } from '../../admin-client/find-cluster.ts'
import { atHelp, backupLocation, identityFile, identityHelp } from '../../admin-client/paths.ts'
import { formatTimestamp } from '../../backup/time-format.ts'
import { isBucket } from '../../config/backup.ts'
import type { ExportLine, ExportSummary } from '../../export/ndjson.ts'
import { exitCode, Failure, systemProblem } from '../../process/failure.ts'
import { moment } from '../arguments.ts'
import type { CommandDefinition } from '../command.ts'
import { interruptible, isStdout, writeToStdout } from '../data-output.ts'
import { print, printError } from '../output.ts'

interface Options extends WhereOptions {
  readonly output?: string
  readonly keyspace?: readonly string[]
  readonly at?: number
  readonly timeline?: string
  readonly identity?: string
}

export const exportData: CommandDefinition = {
  examples: ['export --output shop.ndjson', 'export --keyspace orders,payment', 'export /backups --at 10:01'],
  define(command) {
    command.argument(
      '[backup]',
      'read a backup file, a folder, an s3:// URL or standard input (-) instead of a running cluster',
    )
    whereOptions(command)
      .option(
        '-o, --output <file>',
        'write to this file instead of standard output; it is replaced only on success',
      )
      .option(
        '--keyspace <names>',
        'export only these keyspaces (comma-separated or repeated)',
        (names: string, earlier: string[] = []) => [...earlier, ...names.split(',')],
      )
      .option('--at <time>', atHelp, moment)
      .option('--identity <file>', identityHelp, identityFile)
      .option('--timeline <name>', 'the timeline or cluster, if the folder has several (see backup --list)')
      .action(act)
  },
}

async function act(backup: string | undefined, options: Options): Promise<void> {
  checkSource(backup, options)
  const { output = '-' } = options
  const { header, rows } = await write(output, read(backup, options))
  for (const warning of header.warnings) printError(`warning: ${warning}`)
  if (header.omitted !== undefined) {
    const { describeOmitted } = await import('../../export/omissions.ts')
    const report = isStdout(output) ? printError : print
    report(`omitted, and kept only by a backup: ${describeOmitted(header.omitted)}`)
  }
  if (isStdout(output)) return
  const count = `${rows} ${rows === 1 ? 'row' : 'rows'}`
  print(`exported ${count} to ${resolve(output)}, as of ${formatTimestamp(Date.parse(header.at))}`)
}

function checkSource(backup: string | undefined, { at, timeline, url, data }: Options): void {
  if (backup === undefined) {
    if (at === undefined && timeline === undefined) return
    throw new Failure('--at and --timeline require a backup file or folder', exitCode.usage)
  }
  const hint = 'to name the output file, use --output'
  if (url !== undefined || data !== undefined) {
    throw new Failure(`export either a backup (${backup}) or a cluster, not both; ${hint}`, exitCode.usage)
  }
  if (backup !== '-' && !isBucket(backupLocation(backup)) && !existsSync(backup)) {
    throw new Failure(`there is no backup ${resolve(backup)}; ${hint}`, exitCode.usage)
  }
}

async function* read(backup: string | undefined, options: Options): AsyncGenerator<ExportLine> {
  const { loadGroupStates } = await import('../../backup/group-states.ts')
  const { readBackup } = await import('../../backup/file.ts')
  const { readFrames } = await import('../../backup/format.ts')
  const { Scratch } = await import('../../backup/scratch.ts')
  const { exportLines } = await import('../../export/ndjson.ts')
  const scratch = new Scratch()
  try {
    const file =
      backup === undefined
        ? undefined
        : await readBackup(isBucket(backup) ? backupLocation(backup) : backup, options.at, options.timeline, {
            scratch,
            identity: options.identity,
          })
    const copies =
      file ??
      (await fetchBackup(await findCluster(options), 'export', pieces =>
        loadGroupStates(readFrames('the snapshot', pieces), { scratch }),
      ))
    yield* exportLines(copies, { keyspaces: options.keyspace, warnings: file?.warnings ?? [] })
  } catch (cause) {
    const error = scratch.explain(cause)
    // Otherwise `write` would attribute it to the output.
    throw isSystemError(error) ? failure(error) : error
  } finally {
    scratch.close()
  }
}

async function write(output: string, lines: AsyncIterable<ExportLine>): Promise<ExportSummary> {
  const { isBackupFile, isStream, writeOutput } = await import('../../backup/file.ts')
  const { writeLines } = await import('../../export/ndjson.ts')
  try {
    if (isStdout(output)) return await writeLines(lines, writeToStdout)
    const file = resolve(output)
    if (await isStream(file)) return await writeOutput(file, lines, writeLines)
    if (await isBackupFile(file)) {
      throw new Failure(`${file} is a backup, and was not replaced: choose another --output`, exitCode.usage)
    }
    return await interruptible(signal => writeOutput(file, lines, writeLines, { signal }))
  } catch (error) {
    throw isSystemError(error) ? failure(error) : error
  }
}

function isSystemError(error: unknown): error is Error {
  return error instanceof Error && 'syscall' in error
}

function failure(error: Error): Failure {
  return new Failure(`the export failed: ${systemProblem(error) ?? error.message}`)
}

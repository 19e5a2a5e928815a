/** `synod export`: a consistent snapshot as NDJSON or SQLite, from a running cluster or a backup. */
import { resolve } from 'node:path'
import { formatTimestamp } from '@synod/cluster/backup/time-format.ts'
import { Option } from 'commander'
import type { ExportLine, ExportSummary } from '../export/ndjson.ts'
import { type CommandDefinition, usageError } from '../program/command.ts'
import { isStdout } from '../program/data-output.ts'
import { print, printError } from '../program/output.ts'
import { explainSystemError, writeExport } from './export-output.ts'
import { checkSource, loadSnapshot, type SourceOptions, sourceOptions } from './export-source.ts'

interface Options extends SourceOptions {
  readonly output?: string
  readonly format: keyof typeof formats
}

const formats = { ndjson: exportNdjson, sqlite: exportSqlite } as const

export const exportData: CommandDefinition = {
  examples: [
    'export --output shop.ndjson',
    'export --keyspace orders,payment',
    'export /backups --at 10:01',
    'export --format sqlite --output app.db --module ./actors.ts --url 3000/_synod',
  ],
  define(command) {
    command
      .argument(
        '[backup]',
        'read a backup file, a folder, an s3:// URL or standard input (-) instead of a running cluster',
      )
      .option(
        '-o, --output <file>',
        'write to this file instead of standard output; it is replaced only on success',
      )
      .addOption(
        new Option('--format <name>', 'the output format').choices(Object.keys(formats)).default('ndjson'),
      )
    sourceOptions(command).action(act)
  },
}

async function act(backup: string | undefined, options: Options): Promise<void> {
  checkSource(backup, options, 'to name the output file, use --output')
  const { output = '-', format } = options
  const { header, rows } = await formats[format](backup, output, options)
  for (const warning of header.warnings) printError(`warning: ${warning}`)
  if (header.omitted !== undefined) {
    const { describeOmitted } = await import('../export/omissions.ts')
    const report = isStdout(output) ? printError : print
    report(`omitted, and kept only by a backup: ${describeOmitted(header.omitted)}`)
  }
  if (isStdout(output)) return
  const count = `${rows} ${rows === 1 ? 'row' : 'rows'}`
  print(`exported ${count} to ${resolve(output)}, as of ${formatTimestamp(Date.parse(header.at))}`)
}

async function exportNdjson(
  backup: string | undefined,
  output: string,
  options: SourceOptions,
): Promise<ExportSummary> {
  if (options.module !== undefined || options.skipUnreadable)
    throw usageError('--module and --skip-unreadable require --format sqlite')
  const { writeLines } = await import('../export/ndjson.ts')
  return writeExport(output, readLines(backup, options), writeLines)
}

async function* readLines(backup: string | undefined, options: SourceOptions): AsyncGenerator<ExportLine> {
  const { Scratch } = await import('@synod/cluster/backup/scratch.ts')
  const { exportLines } = await import('../export/ndjson.ts')
  const scratch = new Scratch()
  try {
    const snapshot = await loadSnapshot(backup, options, scratch)
    yield* exportLines(snapshot, { keyspaces: options.keyspace, warnings: snapshot.warnings ?? [] })
  } catch (error) {
    // Otherwise `writeExport` would attribute it to the output.
    throw explainSystemError(scratch.explain(error))
  } finally {
    scratch.close()
  }
}

async function exportSqlite(
  backup: string | undefined,
  output: string,
  options: SourceOptions,
): Promise<ExportSummary> {
  if (isStdout(output) && process.stdout.isTTY)
    throw usageError('a SQLite file cannot be shown on a terminal: add --output')
  const { createCopy } = await import('./sql-copy.ts')
  const { copy, summary } = await createCopy(backup, options, output)
  copy.close()
  return summary
}

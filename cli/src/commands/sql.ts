/** `synod sql`: runs a read-only statement on a SQLite copy of the data. */
import { statSync } from 'node:fs'
import { resolve } from 'node:path'
import { formatTimestamp } from '@synod/cluster/backup/time-format.ts'
import { counted, duration } from '@synod/cluster/text/format.ts'
import { printableLines } from '@synod/cluster/text/printable.ts'
import { type Command, Option } from 'commander'
import { Copy, fileKind } from '../export/sqlite/copy.ts'
import { type ResultFormat, resultChunks, resultFormats } from '../export/sqlite/result-formats.ts'
import { type CommandDefinition, usageError } from '../program/command.ts'
import { isStdout, writeToStdout } from '../program/data-output.ts'
import { printError } from '../program/output.ts'
import { checkSource, type SourceOptions, sourceOptions } from './export-source.ts'
import { restoreDefaultSignals, watchRunners } from './sql-signals.ts'

interface Options extends SourceOptions {
  readonly format: ResultFormat
  readonly keep?: string
}

const dayMs = 86_400_000

export const sql: CommandDefinition = {
  examples: [
    'sql "select count(*) from users" --url 3000/_synod',
    'sql "select * from users limit 10" --module ./actors.ts --keep app.db --url 3000/_synod',
    'sql "select key, email from users" app.db --format csv',
    'sql "select count(*) from orders" /backups --at 10:01',
  ],
  define(command) {
    command
      .argument(
        '<statement>',
        'a query in the SQL of SQLite, with one table per actor type, collection or keyspace',
      )
      .argument('[source]', 'read a kept copy, a SQLite export or a backup instead of a running cluster')
      .addOption(
        new Option('--format <name>', 'the output format')
          .choices(Object.keys(resultFormats))
          .default('table'),
      )
      .addOption(new Option('--json', 'the same as --format json').implies({ format: 'json' }))
      .option('--keep <file>', 'save the new copy in this file, as a source for later statements')
    sourceOptions(command).action(act)
  },
}

async function act(
  statement: string,
  source: string | undefined,
  options: Options,
  command: Command,
): Promise<void> {
  if (statement.trim() === '') throw usageError('the statement is empty')
  const isSaved = source !== undefined && source !== '-' && fileKind(source) !== 'other'
  const copy = isSaved ? openSaved(source, command) : await createNew(source, options)
  try {
    const { at, warnings } = copy.describe()
    if (source !== undefined || options.keep !== undefined)
      printError(describeAge(Date.parse(at), isSaved ? source : options.keep))
    const warn = (warning: string): void => printError(`warning: ${warning}`)
    for (const warning of warnings) warn(warning)
    restoreDefaultSignals()
    watchRunners()
    for (const chunk of resultChunks(copy.query(statement, warn), options.format))
      await writeToStdout(Buffer.from(process.stdout.isTTY ? printableLines(chunk) : chunk))
  } finally {
    copy.close()
  }
}

function openSaved(file: string, command: Command): Copy {
  if (fileKind(file) !== 'export')
    throw usageError(`${resolve(file)} is a SQLite database, but not an export of Synod`)
  const ignored = command.options.find(
    option =>
      !['format', 'json'].includes(option.name()) &&
      command.getOptionValue(option.attributeName()) !== undefined,
  )
  if (ignored !== undefined) {
    throw usageError(
      `${ignored.long} applies only to a new copy: omit it, or replace this copy with --keep ${file}`,
    )
  }
  return Copy.open(file)
}

async function createNew(backup: string | undefined, options: Options): Promise<Copy> {
  const { keep } = options
  checkSource(backup, options, 'put the statement in quotes, and use --keep to save a copy')
  if (keep !== undefined && !canReplace(keep))
    throw usageError(`${keep} is not an earlier copy, and was not replaced: choose another --keep`)
  const { createCopy } = await import('./sql-copy.ts')
  return (await createCopy(backup, options, keep)).copy
}

function canReplace(file: string): boolean {
  if (isStdout(file)) return false
  const found = statSync(file, { throwIfNoEntry: false })
  return found === undefined || (found.isFile() && found.size === 0) || fileKind(file) === 'export'
}

function describeAge(atMs: number, file: string | undefined): string {
  const ageMs = Math.max(0, Date.now() - atMs)
  const age = ageMs < 2 * dayMs ? duration(ageMs) : counted(Math.floor(ageMs / dayMs), 'day')
  return `the ${file === undefined ? 'data' : `copy in ${resolve(file)}`} is ${age} old (as of ${formatTimestamp(atMs)})`
}

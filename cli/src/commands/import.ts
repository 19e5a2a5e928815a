/** `synod import`: loads an export, JSON or a table into a running cluster or application. */
import { createReadStream, readFileSync, statSync } from 'node:fs'
import { SynodError } from '@synod/cluster/client/errors.ts'
import { codeOf, Failure, systemProblem } from '@synod/cluster/process/failure.ts'
import { decodeText } from '@synod/cluster/process/text-input.ts'
import { counted } from '@synod/cluster/text/format.ts'
import type { Actor } from '@synod/library/data/model/actors/definition.ts'
import { isTimeZone } from '@synod/library/data/model/values/time-zone.ts'
import { InvalidArgumentError, Option } from 'commander'
import { findCluster, type WhereOptions, whereOptions } from '../admin-client/find-cluster.ts'
import { clientNodes } from '../admin-client/node-routes.ts'
import { type Counts, totalOf } from '../import/checkpoint.ts'
import { constrainedTypes } from '../import/constrained-types.ts'
import { type ConflictPolicy, Loader } from '../import/loader.ts'
import { actorRowOf, describeRecord, type ImportRecord, type Reporter } from '../import/record.ts'
import { SocketTarget } from '../import/socket-target.ts'
import { inputFormats, type Staged, type StageOptions, stage } from '../import/stage.ts'
import { Staging } from '../import/staging.ts'
import { type ColumnType, columnTypes } from '../import/table/values.ts'
import { dateUnits, dstChoices } from '../import/times.ts'
import type { UniqueValues } from '../import/unique-values.ts'
import { nameList, past, within } from '../program/arguments.ts'
import { type CommandDefinition, usageError } from '../program/command.ts'
import { endProgress, print, printable, printError, printJson, progress } from '../program/output.ts'
import { loadActorModule, loadDefinitions } from './actor-module.ts'
import type { CommandClient } from './app-client.ts'

/** The settings whose options have another name or form. */
type Derived = 'keyspaces' | 'columns' | 'nullText' | 'sourceUptimeMs' | 'decimal' | 'excludedTenants'

interface Options extends WhereOptions, Omit<StageOptions, Derived | 'actor' | 'shape'> {
  readonly keyspace?: readonly string[]
  readonly null?: string
  readonly module?: string
  readonly column?: ReadonlyMap<string, ColumnType>
  readonly decimal?: 'point' | 'comma'
  readonly onConflict: ConflictPolicy
  readonly excludeTenants?: string
  readonly sourceUptime?: number
  readonly timeout: number
  readonly restart?: true
  readonly dryRun?: true
  readonly json?: true
}

export const importData: CommandDefinition = {
  examples: [
    'import shop.ndjson',
    'import customers.csv --keyspace kv --key email --dry-run',
    'import accounts.csv --url 3001/_synod --type accounts --module ./actors.ts',
    'import orders.csv --url 3001/_synod --type orders --dates paidAt,items.dueAt --time-zone Europe/Berlin',
  ],
  define(command) {
    command.argument('<file>', 'an export, JSON, CSV or the output of psql or mysql, or - for standard input')
    whereOptions(command)
      .option(
        '--keyspace <names>',
        'the keyspace for plain rows (default: kv), or the keyspaces to take from an export',
        nameList,
      )
      .addOption(
        new Option(
          '--type <type>',
          'the actor type for plain rows, or the type to take from an export',
        ).conflicts('keyspace'),
      )
      .option(
        '--module <file>',
        'a module that exports the actor types, to validate rows and check their unique indexes',
      )
      .option('--key <field>', 'the field or column that holds the key (default: key, or else id)')
      .option('--value <field>', 'store only this field, instead of an object of all fields except the key')
      .option(
        '--dates <fields>',
        'actors: the comma-separated fields or paths (items.dueAt) to store as Date',
        nameList,
      )
      .option(
        '--bigints <fields>',
        'actors: the comma-separated fields or paths to store as bigint',
        nameList,
      )
      .option(
        '--tagged',
        'actors: read {"$date":"…"} and {"$bigint":"…"} in any field as a Date and a bigint',
      )
      .option(
        '--time-zone <zone>',
        'actors: the zone of times without an offset, such as UTC or Europe/Berlin',
        timeZoneName,
      )
      .addOption(
        new Option(
          '--on-dst <action>',
          'actors: if the clocks of that zone skip or repeat a time; fail by default',
        ).choices(dstChoices),
      )
      .addOption(
        new Option(
          '--numeric-dates <unit>',
          'actors: read a number in a date field as Unix time or a Julian day',
        ).choices(dateUnits),
      )
      .option('--dry-run', 'validate the input and compare it with the cluster, but write nothing')
      .addOption(
        new Option('--on-conflict <action>', 'if a key exists with other data')
          .choices(['fail', 'skip', 'replace'])
          .default('fail'),
      )
      .addOption(
        new Option('--on-duplicate <action>', 'if plain rows repeat a key; fail by default').choices([
          'fail',
          'first',
          'last',
        ]),
      )
      .option('--skip-invalid', 'report invalid plain rows, and import the others')
      .option('--exclude-tenants <file>', 'omit the tenants that this file lists, one per line')
      .addOption(new Option('--format <format>', 'detected by default').choices(inputFormats))
      .option(
        '--encoding <name>',
        'for input that is not UTF-8 and has no byte order mark, such as windows-1252',
        encodingName,
      )
      .option(
        '--delimiter <character>',
        'tables: one character, or tab (default: detected)',
        delimiterCharacter,
      )
      .addOption(
        new Option('--decimal <mark>', 'tables: the decimal mark; detected by default').choices([
          'point',
          'comma',
        ]),
      )
      .option(
        '--header <names>',
        'tables: the comma-separated column names of a file without a header',
        names => names.split(','),
      )
      .option('--null <text>', 'tables: the unquoted cell that means null, such as NULL')
      .option(
        '--column <name=type>',
        'tables: string, number, boolean, date, bigint, json or skip (repeatable)',
        columnType,
      )
      .option(
        '--source-uptime <duration>',
        'for timers in an old export without their remaining time: how long its cluster had run, such as 90d',
        past,
      )
      .option(
        '--timeout <seconds>',
        'stop if the cluster rejects a batch for this long',
        within(1, 604_800),
        300,
      )
      .option('--restart', 'start again instead of resuming an interrupted import')
      .option('--json', 'print JSON')
      .action(act)
  },
}

function encodingName(label: string): string {
  try {
    return new TextDecoder(label).encoding
  } catch {
    throw new InvalidArgumentError('It must be an encoding such as windows-1252, macintosh or shift_jis.')
  }
}

function timeZoneName(name: string): string {
  if (isTimeZone(name)) return name
  throw new InvalidArgumentError('It must be UTC, an offset such as +01:00, or a name such as Europe/Berlin.')
}

function delimiterCharacter(text: string): string {
  if (text === 'tab' || text === '\\t') return '\t'
  if (/^[^"\r\n]$/.test(text)) return text
  throw new InvalidArgumentError('It must be one character, or tab.')
}

function columnType(
  text: string,
  earlier: ReadonlyMap<string, ColumnType> | undefined,
): ReadonlyMap<string, ColumnType> {
  const [, name, type] = /^(.+)=(\w+)$/s.exec(text) ?? []
  const known = columnTypes.find(one => one === type)
  if (name === undefined || known === undefined)
    throw new InvalidArgumentError(
      `It must be a name and a type (${columnTypes.join(', ')}), as in zip=string.`,
    )
  return new Map(earlier).set(name, known)
}

function notify(message: string): void {
  endProgress()
  printError(printable(message))
}

const reporter: Reporter = {
  problem: (line, message) => notify(`line ${line}: ${message}`),
  warning: message => notify(`warning: ${message}`),
  note: notify,
  progress,
}

async function act(file: string, options: Options): Promise<void> {
  const retry = { timeoutMs: 1_000 * options.timeout, reporter }
  let target: SocketTarget | undefined
  let staging: Staging | undefined
  let client: CommandClient | undefined
  let effect = (): string => 'nothing was written'
  try {
    if (file !== '-' && statSync(file).isDirectory()) throw usageError(`${file} is a folder`)
    const settings = await stageOptions(options)
    const found = await findCluster(options, { isDataOnly: true })
    const nodes = await clientNodes(found.nodes, found.token)
    target = new SocketTarget([...new Set(nodes.map(({ url }) => url))], found.token, retry)
    await target.open()
    staging = new Staging()
    const input = file === '-' ? process.stdin : createReadStream(file)
    const { id, ...staged } = await stage(input, settings, { staging, cluster: target, reporter })
    const { declared, standIns } = await constrainedTypes(staging, target, settings.actors, retry)
    let unique: UniqueValues | undefined
    if (declared.length + standIns.length > 0) {
      const { connectCommand } = await import('./app-client.ts')
      const { UniqueValues } = await import('../import/unique-values.ts')
      client = await connectCommand(found, { actors: declared })
      unique = new UniqueValues([...declared, ...standIns], client.wiring, staging)
    }
    const loader = new Loader(staging, target, { ...retry, id, onConflict: options.onConflict, unique })
    const records = counted(staging.size, 'record')
    if (!options.restart) await loader.resume()
    const resumed = totalOf(loader.counts)
    if (resumed > 0) {
      notify(`resuming an interrupted import after ${resumed} of ${records}`)
      effect = () => 'nothing more was written'
    }
    const expected = await loader.check()
    endProgress()
    if (options.dryRun) {
      if (!options.json) for (const record of staging.first(previewRecords)) print(preview(record))
      return printResult(expected, staged, resumed, options)
    }
    effect = () =>
      `at least ${totalOf(loader.counts)} of ${records} done; run the command again${options.restart ? ', without --restart,' : ''} to resume`
    if (options.restart) await loader.restart()
    // A process that is killed before it has reported the result must be able to resume.
    printResult(await loader.write(), staged, resumed, options)
    effect = () => 'the import is complete, but its checkpoint keys (*~import/#import/*) may remain'
    await loader.deleteCheckpoints()
  } catch (error) {
    throw explained(error, effect())
  } finally {
    endProgress()
    target?.close()
    staging?.close()
    await client?.close()
  }
}

async function stageOptions(options: Options): Promise<StageOptions & { readonly actors: readonly Actor[] }> {
  const { module, type, decimal, excludeTenants } = options
  const actor = module && type ? (await loadActorModule(module, type)).actor : undefined
  const all = module && !type ? (await loadDefinitions(module, [])).actors : []
  return {
    ...options,
    keyspaces: options.keyspace,
    columns: options.column,
    nullText: options.null,
    sourceUptimeMs: options.sourceUptime,
    decimal: decimal && (decimal === 'comma' ? ',' : '.'),
    actor,
    actors: actor === undefined ? all : [actor],
    excludedTenants: excludeTenants === undefined ? undefined : readTenants(excludeTenants),
  }
}

/** Accepts `acme`, and `acme/` as `erase` takes it. */
function readTenants(file: string): Set<string> {
  const tenants = decodeText(readFileSync(file), file)
    .split(/\r\n?|\n/)
    .map(line => line.trim().replace(/\/$/, ''))
  const invalid = tenants.findIndex(tenant => tenant.includes('/'))
  if (invalid >= 0)
    throw usageError(`${file}, line ${invalid + 1}: a tenant is the part of a key before the first slash`)
  return new Set(tenants.filter(tenant => tenant !== ''))
}

function explained(error: unknown, effect: string): unknown {
  if (error instanceof Failure) return new Failure(`${error.message}\n${effect}`, error.exitCode)
  if (error instanceof SynodError) return new Failure(`${error.message}\n${effect}`)
  const isStagingError = /^SQLITE_(FULL|IOERR|CANTOPEN)/.test(codeOf(error))
  const problem = isStagingError
    ? `the temporary file failed (${(error as Error).message}): set TMPDIR to a folder with free space`
    : systemProblem(error)
  return problem === undefined ? error : new Failure(`${problem}\n${effect}`)
}

const previewRecords = 5
const previewLength = 300

function preview(record: ImportRecord): string {
  const value = record.actor
    ? { ...(actorRowOf(record)?.state as object), ...record.actor.counters }
    : record.value
  const json = JSON.stringify(value)
  return printable(
    `${describeRecord(record)}: ${json.slice(0, previewLength)}${json.length > previewLength ? '…' : ''}`,
  )
}

function printResult(
  counts: Counts,
  { table, ...omitted }: Omit<Staged, 'id'>,
  resumed: number,
  { json, dryRun }: Options,
): void {
  endProgress()
  const records = totalOf(counts)
  if (json) {
    printJson({ dryRun: dryRun === true, records, ...counts, ...omitted, resumed, ...table })
    return
  }
  const list = (numbers: object): string =>
    Object.entries(numbers)
      .flatMap(([name, count]) => (count > 0 ? `${count} ${name}` : []))
      .join(', ')
  const summary = `${counted(records, 'record')}${records > 0 ? `: ${list(counts)}` : ''}`
  print(dryRun ? `dry run, nothing was written; would import ${summary}` : `imported ${summary}`)
  if (list(omitted) !== '') print(`omitted rows: ${list(omitted)}`)
}

/** Reads and validates the whole input, and collects its records. */
import { createHash, type Hash } from 'node:crypto'
import { shopKeyspaces } from '@synod/actors'
import { prepend } from '@synod/cluster/process/async.ts'
import { counted } from '@synod/cluster/text/format.ts'
import { recordedActor } from '@synod/library/data/model/actors/recorded-type.ts'
import { ExportRows, type ExportSelection, isExportLine } from './export-rows.ts'
import { decodeInput, type Fields, type InputRow, invalidInput, readNdjson, readStart } from './input.ts'
import { readJsonArray } from './json-array.ts'
import { ActorRows, keyspaceRows, type PlainRows } from './plain-rows.ts'
import { describeRecord, excerpt, InvalidRow, type Reporter, tenantOf } from './record.ts'
import { Spool } from './spool.ts'
import type { Staging } from './staging.ts'
import { readTable, type TableSummary } from './table/read.ts'
import { type TableOptions, tableFormats } from './table/types.ts'
import { type Cluster, requireKeyspace } from './target.ts'
import { loadTargetType } from './target-type.ts'
import { isTextType, type TypeOptions } from './typed-fields.ts'

export const inputFormats = ['export', 'ndjson', 'json', ...tableFormats] as const
export type InputFormat = (typeof inputFormats)[number]

export interface StageOptions extends ExportSelection, TableOptions, TypeOptions {
  readonly format?: InputFormat | undefined
  readonly encoding?: string | undefined
  readonly value?: string | undefined
  readonly onDuplicate?: 'fail' | 'first' | 'last' | undefined
  readonly onConflict?: string | undefined
  readonly skipInvalid?: boolean | undefined
}

export interface StageContext {
  readonly staging: Staging
  readonly cluster: Cluster
  readonly reporter: Reporter
}

/** The rows that are not imported, by cause. */
export interface OmittedRows {
  invalid: number
  duplicates: number
  excluded: number
}

export interface Staged extends OmittedRows {
  /** The same for the same text and the same interpretation of it. */
  readonly id: string
  readonly table?: TableSummary | undefined
}

/** A check stops after this many, because the cause is probably common to all rows. */
export const maxProblems = 20
const startLength = 1 << 16

/** Throws `Failure`. */
export async function stage(
  bytes: AsyncIterable<Buffer>,
  options: StageOptions,
  context: StageContext,
): Promise<Staged> {
  const {
    keyspaces,
    type,
    key,
    value,
    delimiter,
    decimal,
    columns = [],
    onDuplicate,
    header,
    nullText,
  } = options
  const settings = [keyspaces, type, key, value, delimiter, decimal, [...columns], onDuplicate === 'last']
  const digest = createHash('sha256').update(JSON.stringify(settings))
  const text = digested(decodeInput(bytes, options.encoding, header !== undefined), digest)
  try {
    const start = await readStart(text, startLength)
    if (start.length < startLength && start.trim() === '') throw invalidInput('the input is empty')
    const format = options.format ?? (header ? undefined : detectFormat(start))
    const result: Omit<Staged, 'id'> =
      format === 'export'
        ? await stageExport(readNdjson(prepend(start, text)), options, context)
        : await stagePlain({ format, start, text }, options, context)
    const tableFormat = result.table?.format ?? 'csv'
    // The defaults leave the ID unchanged, because the stored checkpoints of unfinished imports contain it.
    if (tableFormat !== 'csv' || header !== undefined || nullText !== undefined)
      digest.update(JSON.stringify([tableFormat, header, nullText]))
    if (options.dates ?? options.bigints) digest.update(JSON.stringify([options.dates, options.bigints]))
    const readings = [options.timeZone, options.onDst, options.numericDates, options.tagged]
    if (readings.some(reading => reading !== undefined)) digest.update(JSON.stringify(readings))
    return { id: digest.digest('hex').slice(0, 24), ...result }
  } finally {
    await text.return(undefined)
  }
}

async function* digested(text: AsyncIterable<string>, digest: Hash): AsyncGenerator<string> {
  for await (const chunk of text) {
    digest.update(chunk)
    yield chunk
  }
}

/** Returns undefined for a table, whose format depends on all its lines. */
function detectFormat(start: string): InputFormat | undefined {
  const text = start.trimStart()
  // A table may start with a name in brackets.
  if (/^((#|\/\/|\/\*|```).*\n)*\[(\n|\s*([{\]]|\[?"))/.test(text)) return 'json'
  if (/^\{ *\n/.test(text))
    throw invalidInput('the input is indented JSON: convert it to one object per line with jq -c .')
  if (/^\S+ .* {2}\(row version \d+.*\)\n/.test(text))
    throw invalidInput('the input is the text that synod app get prints: add --json to that command')
  // The reader reports the comment.
  if (/^((#|\/\/|```).*\n)+\{/.test(text)) return 'ndjson'
  if (!text.startsWith('{')) return undefined
  try {
    return isExportLine(JSON.parse(text.split('\n', 1)[0] as string)) ? 'export' : 'ndjson'
  } catch {
    // The line is long or invalid. Its reader reports the latter.
    return text.startsWith('{"type":"header"') ? 'export' : 'ndjson'
  }
}

/** Reports each `InvalidRow`. Throws `Failure` at the `limit` of them. */
async function forEachRow(
  chunks: AsyncIterable<InputRow[]>,
  { staging, reporter }: StageContext,
  limit: number,
  add: (fields: Fields, line: number) => void | Promise<void>,
): Promise<{ invalid: number; lastLine: number }> {
  let invalid = 0
  let lastLine = 0
  for await (const rows of chunks) {
    for (const { line, element, fields } of rows) {
      lastLine = line
      try {
        await add(fields(), line)
      } catch (error) {
        if (!(error instanceof InvalidRow)) throw error
        reporter.problem(line, element ? `element ${element}: ${error.message}` : error.message)
        if (++invalid === limit) throw invalidInput(`stopped at line ${line}, after ${invalid} invalid rows`)
      }
    }
    await staging.checkDiskSpace()
    reporter.progress(`reading: ${counted(lastLine, 'line')}`)
  }
  return { invalid, lastLine }
}

function rejectOptions(options: Readonly<Record<string, unknown>>, input: string): void {
  const given = Object.keys(options).find(name => options[name] !== undefined)
  if (given !== undefined) throw invalidInput(`--${given} does not apply to ${input}`)
}

function tableFlags({
  columns,
  delimiter,
  decimal,
  header,
  nullText,
}: TableOptions): Record<string, unknown> {
  return { column: columns, delimiter, decimal, header, null: nullText }
}

function typeFlags(options: TypeOptions): Record<string, unknown> {
  const { dates, bigints, tagged, timeZone, onDst, numericDates } = options
  return { dates, bigints, tagged, 'time-zone': timeZone, 'on-dst': onDst, 'numeric-dates': numericDates }
}

async function stageExport(
  rows: AsyncIterable<InputRow[]>,
  options: StageOptions,
  context: StageContext,
): Promise<OmittedRows> {
  const { staging, cluster, reporter } = context
  const { key, value, skipInvalid, onDuplicate } = options
  rejectOptions(
    {
      key,
      value,
      ...typeFlags(options),
      ...tableFlags(options),
      'skip-invalid': skipInvalid,
      'on-duplicate': onDuplicate,
    },
    'an export',
  )
  const exported = new ExportRows(staging, cluster, options, reporter)
  const { invalid, lastLine } = await forEachRow(rows, context, maxProblems, (fields, line) =>
    exported.add(fields, line),
  )
  exported.requireEnd(lastLine)
  if (invalid > 0) throw invalidInput(`the export has ${counted(invalid, 'invalid row')}`)
  exported.finish(lastLine)
  for (const [type, version] of exported.stateVersions) {
    const record = await cluster.initialState(type)
    for (const name of Object.keys(record?.latest.counters ?? {})) staging.counterNames.get(type)?.add(name)
    if (record !== undefined && record.version < version)
      reporter.warning(newerStates(type, version, record.version))
  }
  return { invalid, duplicates: 0, excluded: exported.excluded }
}

function newerStates(type: string, version: number, deployed: number): string {
  return `${type} has states of version ${version}, but the application defines version ${deployed}: their calls fail until it is updated`
}

interface PlainInput {
  readonly format: Exclude<InputFormat, 'export'> | undefined
  readonly start: string
  readonly text: AsyncIterator<string>
}

async function readPlain(
  { format, start, text }: PlainInput,
  options: TableOptions,
  { staging, reporter }: StageContext,
): Promise<{ rows: AsyncIterable<InputRow[]>; summary?: TableSummary }> {
  if (format !== 'ndjson' && format !== 'json')
    return readTable({ format, start, rest: new Spool(text, staging, reporter) }, options, reporter)
  rejectOptions(tableFlags(options), format.toUpperCase())
  return { rows: (format === 'json' ? readJsonArray : readNdjson)(prepend(start, text)) }
}

async function stagePlain(
  input: PlainInput,
  options: StageOptions,
  context: StageContext,
): Promise<Omit<Staged, 'id'>> {
  const { staging } = context
  const { onDuplicate = 'fail', skipInvalid, excludedTenants } = options
  rejectOptions({ 'source-uptime': options.sourceUptimeMs }, 'plain rows')
  const plain = await plainRowsFor(options, context)
  const { rows, summary } = await readPlain(input, { ...options, shape: plain }, context)
  const omitted = { duplicates: 0, excluded: 0 }
  const limit = skipInvalid ? Number.POSITIVE_INFINITY : maxProblems
  const { invalid } = await forEachRow(rows, context, limit, (fields, line) => {
    const record = plain.recordOf(fields, line)
    if (excludedTenants?.has(tenantOf(record.key))) {
      omitted.excluded += 1
      return
    }
    const earlier = staging.add(record)
    if (earlier === undefined) return
    if (onDuplicate === 'fail')
      throw new InvalidRow(
        `${describeRecord(record)} is also on line ${earlier.line}: choose one with --on-duplicate first or last`,
      )
    omitted.duplicates += 1
    if (onDuplicate === 'last') staging.replace(record)
  })
  if (invalid > 0 && staging.size === 0) throw invalidInput('the input has no valid row')
  if (invalid > 0 && !skipInvalid)
    throw invalidInput(
      `the input has ${counted(invalid, 'invalid row')}: correct the input, or add --skip-invalid`,
    )
  plain.finish?.()
  return { invalid, ...omitted, table: summary }
}

async function plainRowsFor(
  options: StageOptions,
  { staging, cluster, reporter }: StageContext,
): Promise<PlainRows> {
  const { type, actor, key, value, columns, keyspaces = ['kv'] } = options
  if (cluster.isApplication) {
    if (type === undefined)
      throw invalidInput('the target is an application: name the actor type of the rows with --type')
    rejectOptions({ value }, 'actors')
    const target = await loadTargetType(cluster, type, actor)
    const { record } = target
    const definition = actor ?? (record && recordedActor(type, record))
    if (definition === undefined)
      throw invalidInput(
        `the cluster has no definition of the actor type ${excerpt(type)}: check the name, or add --module with the file that exports it`,
      )
    const { version = 1 } = definition.definition
    if (record !== undefined && record.version < version)
      reporter.warning(newerStates(type, version, record.version))
    if (actor === undefined)
      reporter.warning('without --module, rows are not checked against schemas, counter bounds and indexes')
    return new ActorRows(definition, {
      ...options,
      key,
      isComplete: actor !== undefined,
      replacesExisting: options.onConflict === 'replace',
      target,
      staging,
      reporter,
    })
  }
  if (type !== undefined)
    throw invalidInput('the target is a standalone cluster: use --keyspace instead of --type')
  rejectOptions(typeFlags(options), 'a keyspace')
  if ([...(columns?.values() ?? [])].some(isTextType))
    throw invalidInput('a keyspace stores only JSON: use the type string for dates and bigints')
  const [keyspace, other] = keyspaces
  if (keyspace === undefined || other !== undefined)
    throw invalidInput('plain rows need exactly one --keyspace')
  requireKeyspace(cluster, keyspace)
  if (shopKeyspaces.includes(keyspace))
    throw invalidInput(`keyspace ${keyspace} belongs to the shop, and accepts only an export`)
  return keyspaceRows(keyspace, options)
}

/** Reads a table in three passes: to find its format, to type its columns, and to convert its rows. */
import { prepend } from '@synod/cluster/process/async.ts'
import { type Fields, type InputRow, invalidInput } from '../input.ts'
import { excerpt, InvalidRow, type Reporter } from '../record.ts'
import type { Spool } from '../spool.ts'
import { type Column, cellValue, columnsOf } from './columns.ts'
import { readCsvRows } from './csv-rows.ts'
import { findDialect } from './dialect.ts'
import { findHeader, headerProblem } from './header.ts'
import { profileTable, type TableProfile } from './profile.ts'
import { readTextRows } from './text-rows.ts'
import type { Dialect, TableFormat, TableOptions, TableRow } from './types.ts'
import { isPlaceholder } from './values.ts'
import { lossesFor, nullOption, quotesRemedy, typeOption, warningsFor } from './warnings.ts'

/** How a table is read. */
export interface TableSummary {
  readonly format: TableFormat
  readonly columns: readonly Pick<Column, 'name' | 'type' | 'source'>[]
}

/** `start` is the beginning of the text, including the header. `rows` yields the rows of each chunk together. */
export async function readTable(
  { format, start, rest }: { format: TableFormat | undefined; start: string; rest: Spool },
  options: TableOptions,
  reporter: Reporter,
): Promise<{ summary: TableSummary; rows: AsyncIterable<InputRow[]> }> {
  const { delimiter, line, text } = findHeader(start, options, reporter)
  const hasHeader = options.header === undefined
  const open = (dialect: Dialect, chunks: AsyncIterator<string>): Promise<OpenTable> => {
    const all = prepend(text, chunks)
    const rows = (dialect.format === 'csv' ? readCsvRows : readTextRows)(all, dialect, line, hasHeader)
    return takeHeader(rows, dialect, options)
  }
  const profile = async (dialect: Dialect): Promise<TableProfile> => {
    const { header, rows } = await open(dialect, rest.read())
    return profileTable(header, rows, delimiter)
  }
  let dialect = await findDialect(
    {
      start: text,
      text: prepend(text, rest.read()),
      delimiter,
      hasHeader,
      format,
      nullText: options.nullText,
    },
    reporter,
  )
  let table = await profile(dialect)
  if (table.hasFalseEscapes) {
    dialect = { ...dialect, isForeign: true }
    table = await profile(dialect)
  }
  const [marker] = table.columns.flatMap(({ examples }) => examples.get('nullMarker') ?? [])
  // If the marker were text, this file would have quoted it.
  if (table.quotesAllText && marker !== undefined && dialect.nullText === undefined) {
    dialect = { ...dialect, nullText: marker }
    table = await profile(dialect)
  }
  const { names, rows } = await open(dialect, rest.consume())
  const columns = columnsOf(names, table, dialect, options)
  const named = columns.filter(({ name }) => name !== '')
  options.shape?.onHeader?.(named.flatMap(({ name, type }) => (type === 'skip' ? [] : name)))
  const losses = named.flatMap(column => lossesFor(column, table, dialect, format === undefined))
  if (table.mergedLine !== undefined && format === undefined)
    losses.push(
      `line ${table.mergedLine}: a quoted cell joins lines that look like complete rows: ${quotesRemedy}`,
    )
  if (losses.length > 0) throw invalidInput(losses.join('\n'))
  return { summary: report(named, table, dialect, reporter), rows: convertRows(rows, columns) }
}

interface OpenTable {
  readonly header: TableRow
  readonly names: readonly string[]
  readonly rows: AsyncIterable<TableRow[]>
}

async function takeHeader(
  chunks: AsyncIterator<TableRow[]>,
  { nullText = '' }: Dialect,
  options: TableOptions,
): Promise<OpenTable> {
  let first: TableRow[] = options.header ? [{ line: 0, cells: options.header }] : []
  while (first[0] === undefined) {
    const next = await chunks.next()
    if (next.done) throw invalidInput('the input has no header')
    first = next.value
  }
  const cells = first[0].cells.map(name => name ?? nullText)
  const header = { ...first[0], cells }
  const names = cells.slice(0, cells.findLastIndex(name => name !== '') + 1).map(name => name.trim())
  const problem = header.problem ?? headerProblem(names, options)
  if (problem !== undefined)
    throw invalidInput(`${options.header ? '--header' : `line ${header.line}, the header`}: ${problem}`)
  return { header, names, rows: prepend(first.slice(1), chunks) }
}

function report(
  columns: readonly Column[],
  table: TableProfile,
  dialect: Dialect,
  reporter: Reporter,
): TableSummary {
  const { format, nullText } = dialect
  reporter.note(
    `format: ${format}${nullText === undefined ? '' : `; ${nullText || 'an empty cell'} is null`}`,
  )
  for (const { name, type, source } of columns) reporter.note(`column ${excerpt(name)}: ${type} (${source})`)
  for (const warning of columns.flatMap(column => warningsFor(column, table, dialect)))
    reporter.warning(warning)
  return { format, columns: columns.map(({ name, type, source }) => ({ name, type, source })) }
}

async function* convertRows(
  chunks: AsyncIterable<TableRow[]>,
  columns: readonly Column[],
): AsyncGenerator<InputRow[]> {
  let last: TableRow[] = []
  for await (const chunk of chunks) {
    const ready = [...last, ...chunk]
    last = ready.splice(-1)
    yield ready.map(row => ({ line: row.line, fields: () => fieldsOf(row, columns) }))
  }
  yield last.map(row => ({ line: row.line, fields: () => lastFieldsOf(row, columns) }))
}

function fieldsOf({ cells, quoted, escaped, problem }: TableRow, columns: readonly Column[]): Fields {
  if (problem !== undefined) throw new InvalidRow(problem)
  if (cells.length < columns.length)
    throw new InvalidRow(
      `the row has only ${cells.length} of the header's ${columns.length} columns: ${excerpt(cells)}`,
    )
  if (columns.every(({ name }, at) => cells[at]?.trim() === name))
    throw new InvalidRow('the row repeats the header')
  const unnamed = cells.findIndex((cell, at) => cell && !columns[at]?.name)
  if (unnamed >= 0)
    throw new InvalidRow(
      `column ${unnamed + 1} holds ${excerpt(cells[unnamed])}, but has no name in the header: name it, or quote cells that contain the delimiter`,
    )
  const fields: Record<string, unknown> = {}
  for (const [at, column] of columns.entries()) {
    // An escape declares that the cell is exactly this text.
    const isExact = escaped?.[at] === true && column.type === 'string'
    const value =
      column.name === ''
        ? undefined
        : isExact
          ? cells[at]
          : fieldValue(cells[at] ?? null, quoted?.[at] === true, column)
    if (value !== undefined) fields[column.name] = value
  }
  return fields
}

/** Otherwise a spreadsheet's totals would become a record. */
function lastFieldsOf(row: TableRow, columns: readonly Column[]): Fields {
  const first = columns[0] as Column
  const isTotal = /^(Grand [Tt]otal|Totals?|TOTALS?|Sum|Summe):?$/.test(row.cells[0] ?? '')
  if (!isTotal || first.source === 'option' || first.isFromDatabase) return fieldsOf(row, columns)
  throw new InvalidRow(
    `the last row looks like totals: remove it, or import it with ${typeOption(first, 'string')}`,
  )
}

function fieldValue(cell: string | null, isQuoted: boolean, column: Column): unknown {
  try {
    return cellValue(cell, isQuoted, column)
  } catch (error) {
    if (!(error instanceof InvalidRow)) throw error
    const { name, source, type } = column
    const parts = [`column ${excerpt(name)}: ${error.message}`]
    if (cell && !isQuoted && isPlaceholder(cell))
      parts.push(`if it is a missing value, add ${nullOption(cell)}`)
    if (source === 'inferred' || type === 'string')
      parts.push(`to import the text as it is, add ${typeOption(column, 'string')}`)
    throw new InvalidRow(parts.join('; '))
  }
}

/** Reads CSV as spreadsheets save it: finds the delimiter and the header, and gives each column a type. */
import { Parser } from 'csv-parse'
import { quoted } from '../config/command.ts'
import { prepend } from '../process/async.ts'
import { codeOf } from '../process/failure.ts'
import {
  type CellFormat,
  type ColumnType,
  convertCell,
  type DecimalMark,
  hasSerialDates,
  inferDecimalMark,
  inferType,
  isRegionalDate,
} from './csv-values.ts'
import {
  type Fields,
  findKeyField,
  type InputRow,
  invalidInput,
  maxRowLength,
  missingKeyField,
} from './input.ts'
import { excerpt, InvalidRow, type Reporter } from './record.ts'

export interface CsvOptions {
  readonly key?: string | undefined
  readonly delimiter?: string | undefined
  readonly decimal?: DecimalMark | undefined
  readonly columns?: ReadonlyMap<string, ColumnType> | undefined
  readonly shape?: RowShape
}

/** Provided by the consumer of the rows. */
export interface RowShape {
  /** The types of an actor's fields. */
  readonly fieldTypes?: ReadonlyMap<string, ColumnType>
  onHeader?(names: readonly string[]): void
}

interface CsvRow {
  /** On which the row starts. */
  readonly line: number
  readonly cells: readonly string[]
}

interface Column extends CellFormat {
  /** Empty if the header has no name for it. */
  readonly name: string
}

const delimiters = [',', ';', '\t', '|']
/** As SQL databases export a missing value. */
const nullMarkers = ['NULL', '\\N']
const maxTitleLines = 20
const sampleLimits = { rows: 10_000, length: 2 << 20 } as const

/** `start` is the beginning of the text, including the header. Yields the rows of each chunk together. */
export async function* readCsv(
  start: string,
  rest: AsyncIterator<string>,
  options: CsvOptions,
  reporter: Reporter,
): AsyncGenerator<InputRow[]> {
  const { delimiter, line, text } = findHeader(start, options, reporter)
  const chunks = parseRows(prepend(text, rest), delimiter, line)
  const {
    rows: [header, ...rows],
    sampleSize,
  } = await readSample(chunks)
  if (header === undefined) throw invalidInput('the input has no header')
  const columns = columnsOf(header, rows.slice(0, sampleSize - 1), { ...options, delimiter }, reporter)
  options.shape?.onHeader?.(columns.flatMap(({ name, type }) => (name === '' || type === 'skip' ? [] : name)))
  let last: CsvRow[] = []
  for await (const chunk of prepend(rows, chunks)) {
    const ready = [...last, ...chunk]
    last = ready.splice(-1)
    yield ready.map(({ line, cells }) => ({ line, fields: () => fieldsOf(cells, columns) }))
  }
  yield last.map(({ line, cells }) => ({ line, fields: () => lastFieldsOf(cells, columns) }))
}

/** The header is the first line that names the key column. Returns the text from there on. */
function findHeader(
  start: string,
  options: CsvOptions,
  reporter: Reporter,
): { delimiter: string; line: number; text: string } {
  const lines = start.split('\n')
  const declared = /^"?sep=(.)"?[,;\s]*$/i.exec(lines[0] ?? '')?.[1]
  if (declared !== undefined) lines[0] = ''
  const given = options.delimiter ?? declared
  const hasText = (line: string): boolean => /[^\s,;|"]/.test(line)
  const first = Math.max(0, lines.findIndex(hasText))
  const candidates = lines.slice(first, first + maxTitleLines).map(line => {
    const delimiter = given ?? delimiterOf(line)
    return { delimiter, names: line.split(delimiter).map(name => name.replaceAll('"', '').trim()) }
  })
  const titles = Math.max(
    0,
    candidates.findIndex(({ names }) => findKeyField(names, options.key) !== undefined),
  )
  const width = (at: number): number => candidates[at]?.names.filter(hasText).length ?? 0
  // A first line of full width is a header without the key column, and the later match is data.
  const skipped = width(0) < width(titles) ? titles : 0
  const line = first + skipped + 1
  if (skipped > 0) reporter.warning(`the header is on line ${line}; the lines above it are ignored`)
  return { delimiter: candidates[skipped]?.delimiter ?? ',', line, text: lines.slice(line - 1).join('\n') }
}

function delimiterOf(line: string): string {
  const unquoted = line.replace(/"[^"]*"/g, '')
  return delimiters.reduce((best, one) =>
    unquoted.split(one).length > unquoted.split(best).length ? one : best,
  )
}

/** Collects rows directly, because a stream discards its buffered rows on an error, and with them the line number. */
class RowParser extends Parser {
  readonly rows: CsvRow[] = []
  /** On which the next row starts. */
  line = 1

  override push(cells: string[] | null): boolean {
    if (cells === null) return super.push(null)
    if (cells.some(cell => cell !== '' && cell !== '\x1a')) this.rows.push({ line: this.line, cells })
    this.line += 1
    for (const cell of cells) if (cell.includes('\n')) this.line += cell.split('\n').length - 1
    return true
  }
}

async function* parseRows(
  text: AsyncIterable<string>,
  delimiter: string,
  line: number,
): AsyncGenerator<CsvRow[]> {
  const parser = new RowParser({
    delimiter,
    record_delimiter: '\n',
    relax_column_count: true,
    trim: true,
  })
  parser.line = line
  const feed = (chunk?: string): Promise<void> =>
    new Promise((resolve, reject) => {
      parser
        .removeAllListeners('error')
        .on('error', error => reject(invalidInput(`line ${parser.line}: ${syntaxProblem(error)}`)))
      const done = (error?: Error | null): void => (error ? undefined : resolve())
      if (chunk === undefined) parser.end(done)
      else parser.write(chunk, done)
    })
  let rowLength = 0
  for await (const chunk of text) {
    const before = parser.line
    await feed(chunk)
    rowLength = parser.line === before ? rowLength + chunk.length : 0
    if (rowLength > maxRowLength)
      throw invalidInput(
        `line ${before}: the row exceeds ${maxRowLength >> 20} MiB; a closing quote may be missing`,
      )
    yield parser.rows.splice(0)
  }
  await feed()
  yield parser.rows
}

function syntaxProblem(error: Error): string {
  const code = codeOf(error)
  if (code === 'CSV_QUOTE_NOT_CLOSED') return 'a quote is never closed; the file may be truncated'
  if (!code.includes('QUOTE')) return error.message
  return 'a quote is misplaced or not closed: enclose the whole cell in quotes, and double the quotes within it'
}

/** The size of the sample does not depend on how the input is divided into chunks. */
async function readSample(chunks: AsyncIterator<CsvRow[]>): Promise<{ rows: CsvRow[]; sampleSize: number }> {
  const rows: CsvRow[] = []
  let sampleSize = 0
  let length = 0
  const isFull = (): boolean => sampleSize > sampleLimits.rows || length > sampleLimits.length
  while (!isFull()) {
    const next = await chunks.next()
    if (next.done) break
    for (const row of next.value) {
      rows.push(row)
      if (isFull()) continue
      sampleSize += 1
      length += row.cells.join().length
    }
  }
  return { rows, sampleSize }
}

function columnsOf(
  header: CsvRow,
  sample: readonly CsvRow[],
  options: CsvOptions & { readonly delimiter: string },
  reporter: Reporter,
): Column[] {
  const names = header.cells
    .slice(0, header.cells.findLastIndex(name => name !== '') + 1)
    .map(name => name.trim())
  const problem = headerProblem(names, options)
  if (problem !== undefined) throw invalidInput(`line ${header.line}, the header: ${problem}`)
  const key = findKeyField(names, options.key)
  const columns = names.map((name, at) => {
    const cells = sample.map(row => row.cells[at] ?? '')
    const chosen = options.columns?.get(name)
    const defined = name === key ? 'string' : options.shape?.fieldTypes?.get(name)
    const source: CellFormat['source'] = chosen ? 'option' : defined ? 'definition' : 'inferred'
    const type = chosen ?? defined ?? inferType(cells)
    const date = chosen === undefined && type === 'string' ? cells.find(isRegionalDate) : undefined
    if (date !== undefined)
      reporter.warning(
        `column ${excerpt(name)} has dates in a regional format, such as ${excerpt(date)}; they stay text`,
      )
    if (chosen === undefined && hasSerialDates(name, cells))
      reporter.warning(
        `column ${excerpt(name)} seems to hold a spreadsheet's day numbers, which are not converted: format it as YYYY-MM-DD`,
      )
    const marker =
      chosen === undefined && type === 'string' ? cells.find(cell => nullMarkers.includes(cell)) : undefined
    if (marker !== undefined)
      reporter.warning(
        `column ${excerpt(name)} is imported as text, including ${marker}: for a missing value, leave the cell empty`,
      )
    return { name, type, source, cells }
  })
  const decimal =
    options.decimal ??
    inferDecimalMark(columns.flatMap(({ type, cells }) => (type === 'number' ? cells : [])))
  const { delimiter } = options
  const isUnusual =
    options.decimal === undefined &&
    ((delimiter === ',' && decimal === ',') || (delimiter === ';' && decimal === '.'))
  return columns.map(({ cells, ...column }) => ({
    ...column,
    decimal,
    isDecimalUncertain: isUnusual && inferDecimalMark(cells) === undefined,
    delimiter,
  }))
}

function headerProblem(names: readonly string[], { key, columns }: CsvOptions): string | undefined {
  if (findKeyField(names, key) === undefined) return missingKeyField(names, key)
  const repeated = names.find((name, at) => name !== '' && names.indexOf(name) < at)
  if (repeated !== undefined) return `two columns are named ${excerpt(repeated)}`
  if (names.includes('__proto__')) return 'a column cannot be named __proto__'
  const unknown = [...(columns?.keys() ?? [])].find(name => !names.includes(name))
  return unknown && `--column names ${excerpt(unknown)}, which is not among ${excerpt(names)}`
}

function fieldsOf(cells: readonly string[], columns: readonly Column[]): Fields {
  if (cells.length < columns.length)
    throw new InvalidRow(`the row has only ${cells.length} of the header's ${columns.length} columns`)
  if (columns.every(({ name }, at) => cells[at]?.trim() === name))
    throw new InvalidRow('the row repeats the header')
  const unnamed = cells.findIndex((cell, at) => cell !== '' && !columns[at]?.name)
  if (unnamed >= 0)
    throw new InvalidRow(
      `column ${unnamed + 1} holds ${excerpt(cells[unnamed])}, but has no name in the header: name it, or quote cells that contain the delimiter`,
    )
  const fields: Record<string, unknown> = {}
  for (const [at, column] of columns.entries()) {
    const value = column.name === '' ? undefined : cellValue(cells[at] as string, column)
    if (value !== undefined) fields[column.name] = value
  }
  return fields
}

/** Otherwise a spreadsheet's totals would become a record. */
function lastFieldsOf(cells: readonly string[], columns: readonly Column[]): Fields {
  const { name, source } = columns[0] as Column
  if (source === 'option' || !/^(Grand [Tt]otal|Totals?|TOTALS?|Sum|Summe):?$/.test(cells[0] ?? ''))
    return fieldsOf(cells, columns)
  throw new InvalidRow(
    `the last row looks like totals: remove it, or import it with --column ${quoted(`${name}=string`)}`,
  )
}

function cellValue(cell: string, column: Column): unknown {
  try {
    return convertCell(cell, column)
  } catch (error) {
    if (!(error instanceof InvalidRow)) throw error
    const { name, source, type } = column
    const canBeText = source === 'inferred' || type === 'string'
    const hint = canBeText ? `; to import the text as it is, add --column ${quoted(`${name}=string`)}` : ''
    throw new InvalidRow(`column ${excerpt(name)}: ${error.message}${hint}`)
  }
}

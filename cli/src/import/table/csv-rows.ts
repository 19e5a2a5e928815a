/** Splits CSV into rows, and records which cells are quoted. */

import { codeOf } from '@synod/cluster/process/failure.ts'
import { escapesIn, hasOwnQuotes, looksEscaped } from '@synod/cluster/text/csv.ts'
import { Parser } from 'csv-parse'
import { invalidInput, maxRowLength } from '../input.ts'
import type { Dialect, TableRow } from './types.ts'

/** Collects rows directly, because a stream discards its buffered rows on an error, and with them the line number. */
class RowParser extends Parser {
  readonly rows: TableRow[] = []
  /** On which the next row starts. */
  line: number
  /** The text from that line on. The parser reports quotes only to `cast`, for which it builds several objects per cell. */
  source = ''
  readonly #dialect: Dialect
  /** Undefined until the header has been read. */
  #allowsEscapes: boolean | undefined

  constructor(dialect: Dialect, line: number, hasHeader: boolean) {
    super({ delimiter: dialect.delimiter, record_delimiter: '\n', relax_column_count: true, trim: true })
    this.#dialect = dialect
    this.line = line
    if (!hasHeader || dialect.delimiter !== ',' || dialect.isForeign) this.#allowsEscapes = false
  }

  override push(cells: string[] | null): boolean {
    if (cells === null) return super.push(null)
    let lines = 1
    for (const cell of cells) if (cell.includes('\n')) lines += cell.split('\n').length - 1
    let end = 0
    for (let left = lines; left > 0; left--) end = this.source.indexOf('\n', end) + 1 || this.source.length
    if (cells.some(cell => cell !== '' && cell !== '\x1a'))
      this.rows.push(this.#rowOf(cells, this.source.slice(0, end), lines))
    this.source = this.source.slice(end)
    this.line += lines
    return true
  }

  #rowOf(cells: readonly string[], source: string, lines: number): TableRow {
    const { delimiter, nullText } = this.#dialect
    const quoted = source.includes('"')
      ? source
          .replace(/"[^"]*"/g, '"')
          .split(delimiter)
          .map(cell => cell.includes('"'))
      : undefined
    const isHeader = this.#allowsEscapes === undefined
    this.#allowsEscapes ??= hasOwnQuotes(cells, quoted)
    const mayHaveEscapes = this.#allowsEscapes && quoted !== undefined
    const escaped = mayHaveEscapes
      ? isHeader
        ? cells.map(looksEscaped)
        : escapesIn(cells, quoted)
      : undefined
    const isComplete = (line: string): boolean => line === '' || line.split(delimiter).length === cells.length
    return {
      line: this.line,
      cells: cells.map((cell, at) =>
        cell === nullText && !quoted?.[at] ? null : escaped?.[at] ? cell.slice(1) : cell,
      ),
      quoted,
      escaped,
      isForeign: mayHaveEscapes && escaped === undefined && !hasOwnQuotes(cells, quoted),
      mayBeMerged: lines > 1 && source.split('\n').every(isComplete),
    }
  }
}

/** Yields the rows of each chunk together. */
export async function* readCsvRows(
  text: AsyncIterable<string>,
  dialect: Dialect,
  line: number,
  hasHeader: boolean,
): AsyncGenerator<TableRow[]> {
  const parser = new RowParser(dialect, line, hasHeader)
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
    parser.source += chunk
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
  const remedy = 'If quotation marks are part of the text, add --format tsv'
  if (code === 'CSV_QUOTE_NOT_CLOSED') return `a quote is never closed; the file may be truncated. ${remedy}`
  if (!code.includes('QUOTE')) return error.message
  return `a quote is misplaced or not closed: enclose the whole cell in quotes, and double the quotes within it. ${remedy}; if backslashes escape them, add --format mysql-outfile`
}

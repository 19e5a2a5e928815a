/** Decides from all lines of a table whether its quotes, backslashes and null markers are syntax or text. */
import { invalidInput, readLines } from '../input.ts'
import type { Reporter } from '../record.ts'
import { endsWithEscape, horizontalRule, rowCountFooter } from './text-rows.ts'
import type { Dialect, TableFormat } from './types.ts'

const nullTexts: Partial<Record<TableFormat, string>> = {
  'postgres-copy': '\\N',
  'mysql-outfile': '\\N',
  mysql: 'NULL',
}

/** The characters that each program writes after a backslash, besides the delimiter. */
const escapes = { 'postgres-copy': '\\bfnrtv', 'mysql-outfile': '\\0\n"', mysql: '\\0nt' } as const

export interface DialectInput {
  /** The beginning of `text`. */
  readonly start: string
  /** From the header on. */
  readonly text: AsyncIterable<string>
  readonly delimiter: string
  readonly hasHeader: boolean
  readonly format: TableFormat | undefined
  readonly nullText: string | undefined
}

export async function findDialect(input: DialectInput, reporter: Reporter): Promise<Dialect> {
  const { delimiter } = input
  const secondLine = input.start.split('\n', 2)[1] ?? ''
  const hasRule = delimiter === '|' && horizontalRule.test(secondLine)
  const client = secondLine.startsWith('+') ? 'mysql' : 'psql'
  const format = input.format ?? (hasRule ? client : await detectFormat(input, reporter))
  const isAligned = hasRule && format === client
  if (isAligned && input.format === undefined)
    reporter.warning(
      `an aligned table does not preserve white space in values: confirm it with --format ${client}, or export with ${client === 'psql' ? 'psql --csv' : 'mysql --batch'}`,
    )
  return { format, delimiter, nullText: input.nullText ?? nullTexts[format], isAligned }
}

async function detectFormat(input: DialectInput, reporter: Reporter): Promise<TableFormat> {
  const evidence = new Evidence(input)
  for await (const lines of readLines(input.text, 'check the line endings of the file')) {
    for (const line of lines) evidence.add(line)
  }
  const format = evidence.format()
  if (format === 'mysql')
    throw invalidInput(
      'the input looks like the output of mysql --batch: add --format mysql if NULL is null and backslashes are escapes, or else --format tsv',
    )
  if (format !== 'csv' && format !== 'psql' && evidence.hasOpeningQuote)
    reporter.warning(
      `quotation marks are read as text, because each line is a complete row: confirm that with --format ${format}, or add --format csv`,
    )
  const candidates = format === 'csv' || format === 'tsv' ? evidence.escapingFormats() : []
  if (candidates.length > 0)
    reporter.warning(
      `backslashes are read as text: if they are a database's escapes, add --format ${candidates.join(' or ')}`,
    )
  return format
}

/** What the lines contain if they are split at every delimiter. */
class Evidence {
  hasOpeningQuote = false
  readonly #input: DialectInput
  /** The characters that follow a backslash. */
  readonly #escaped = new Set<string>()
  readonly #columnsWithNull = new Set<number>()
  readonly #columnsWithWords = new Set<number>()
  #width = 0
  #lastLine = ''
  #isRagged = false
  #hasEscapedNull = false
  #hasEscapedBreak = false
  #hasStrayQuote = false
  /** A quoted header, or doubled quotes in a quoted cell. */
  #hasCsvQuoting = false

  constructor(input: DialectInput) {
    this.#input = input
  }

  add(line: string): void {
    if (line.trim() === '' || line === '\\.') return
    const cells = line.split(this.#input.delimiter)
    const isHeader = this.#width === 0 && this.#input.hasHeader
    this.#width ||= cells.length
    this.#isRagged ||= cells.length !== this.#width
    this.#lastLine = line
    for (const [at, untrimmed] of cells.entries()) {
      const cell = untrimmed.trim()
      if (cell.includes('"')) this.#addQuotes(cell, isHeader)
      if (isHeader) continue
      if (cell === '\\N') this.#hasEscapedNull = true
      else if (cell === 'NULL') this.#columnsWithNull.add(at)
      else if (cell.includes('\\')) this.#addEscapes(untrimmed)
      if (!this.#columnsWithWords.has(at) && !/^(NULL|[-\d.: ]*)$/.test(cell)) this.#columnsWithWords.add(at)
    }
  }

  #addQuotes(cell: string, isHeader: boolean): void {
    const content = /^"(.*)"$/s.exec(cell)?.[1]
    this.hasOpeningQuote ||= cell.startsWith('"')
    if (content === undefined || content.replaceAll('""', '').includes('"')) this.#hasStrayQuote = true
    else this.#hasCsvQuoting ||= isHeader || content.includes('"')
  }

  #addEscapes(cell: string): void {
    for (const [sequence] of cell.matchAll(/\\./gs)) this.#escaped.add(sequence.charAt(1))
    if (!endsWithEscape(cell)) return
    this.#hasEscapedBreak = true
    this.#escaped.add('\n')
  }

  /**
   * Any format but CSV needs something that would be an error or a wrong value in CSV: `C:\new` is valid in all of
   * them.
   */
  format(): TableFormat {
    const { delimiter } = this.#input
    const mayBeUnquoted = '\t|'.includes(delimiter)
    if (rowCountFooter.test(this.#lastLine) && (mayBeUnquoted || !this.hasOpeningQuote)) return 'psql'
    if (this.#hasCsvQuoting || !mayBeUnquoted) return 'csv'
    // A line of another width may continue a quoted cell.
    if (this.#isRagged && this.hasOpeningQuote && !this.#hasEscapedBreak) return 'csv'
    if (this.#hasEscapedNull && this.#fits('postgres-copy')) return 'postgres-copy'
    if (this.#hasEscapedNull && this.#fits('mysql-outfile') && delimiter === '\t') return 'mysql-outfile'
    // Among words, NULL may be a name, so it needs escapes as further evidence.
    const hasNull = [...this.#columnsWithNull].some(
      at => this.#escaped.size > 0 || !this.#columnsWithWords.has(at),
    )
    if (hasNull && !this.#hasEscapedNull && this.#fits('mysql') && delimiter === '\t') return 'mysql'
    return this.#hasStrayQuote && !(this.#isRagged && this.hasOpeningQuote) ? 'tsv' : 'csv'
  }

  /** The formats that explain every backslash, if there are any. */
  escapingFormats(): string[] {
    const { delimiter, hasHeader } = this.#input
    if (this.#escaped.size === 0 || (delimiter !== '\t' && hasHeader && !this.#hasEscapedNull)) return []
    return (Object.keys(escapes) as (keyof typeof escapes)[]).filter(format => this.#fits(format))
  }

  #fits(format: keyof typeof escapes): boolean {
    return [...this.#escaped].every(character => escapes[format].includes(character))
  }
}

/** Summarizes every row of a table in bounded memory, so that its columns can be typed before a row is converted. */
import { looksEscaped, nullMarkers } from '@synod/cluster/text/csv.ts'
import type { TableRow } from './types.ts'
import { isBooleanWord, isExactNumber, isNumeric } from './values.ts'

const sampleLimits = { rows: 10_000, length: 2 << 20, lateValues: 100, exampleLength: 100 } as const
/** A column of amounts has only a few different placeholders, such as `n/a`. */
export const maxPlaceholders = 3

/** A kind of cell. "Bare" means unquoted. */
type Trait =
  | 'nullMarker'
  | 'bareEmpty'
  | 'quotedEmpty'
  | 'bare'
  | 'bareText'
  // A literal is a number or a boolean.
  | 'bareLiteral'
  | 'quoted'
  // Any quoted cell but a number that contains the delimiter.
  | 'quotedText'
  // CSV does not require these quotes.
  | 'needlessQuotes'
  // Nor do the programs that quote every cell with a space or a comma.
  | 'quotedToken'
  | 'quotedWord'
  | 'quotedRespelled'
  | 'escaped'
  // It starts as an escape does, but is read as it is.
  | 'apostrophe'
  | 'number'
  | 'notExactNumber'
  | 'notBoolean'
  | 'notPostgresBoolean'
  | 'code'
  | 'fraction'
  | 'oneDecimal'
  | 'trailingZero'

export class ColumnProfile {
  /** The values in the first rows, or else the first values. */
  readonly sample: string[] = []
  /** The first rows have no value. */
  isLate = false
  /** The first cell of each kind. */
  readonly examples = new Map<Trait, string>()
  /** The first different values that are not numbers. */
  readonly words = new Set<string>()

  has(trait: Trait): boolean {
    return this.examples.has(trait)
  }

  add(cell: string | null, isQuoted: boolean, isSampled: boolean, delimiter: string): void {
    if (!cell) {
      if (cell !== null) this.#note(isQuoted ? 'quotedEmpty' : 'bareEmpty', '')
      return
    }
    this.isLate ||= !isSampled && this.sample.length === 0
    if (isSampled) this.sample.push(cell)
    else if (this.isLate && this.sample.length < sampleLimits.lateValues) this.sample.push(exampleOf(cell))
    const isExact = isExactNumber(cell)
    const isNumber = isExact || isNumeric(cell.trim())
    const isBoolean = !isNumber && isBooleanWord(cell)
    if (!isExact) this.#note('notExactNumber', cell)
    if (!isBoolean) this.#note('notBoolean', cell)
    if (cell !== 't' && cell !== 'f') this.#note('notPostgresBoolean', cell)
    if (isNumber) this.#addNumber(cell)
    else if (this.words.size <= maxPlaceholders && !this.words.has(cell)) this.words.add(exampleOf(cell))
    if (isQuoted) this.#addQuoted(cell, isNumber || isBoolean, delimiter)
    else this.#addBare(cell, isNumber || isBoolean)
  }

  addEscape(cell: string, wasEscaped: boolean): void {
    if (wasEscaped) this.#note('escaped', cell)
    else if (looksEscaped(cell)) this.#note('apostrophe', cell)
  }

  #addNumber(cell: string): void {
    this.#note('number', cell)
    // Programs write an exponent with a sign, or after a fraction.
    if (/^(\+\d[\d ]*|\de\d+)$/i.test(cell)) this.#note('code', cell)
    if (!cell.includes('.')) return
    this.#note('fraction', cell)
    if (/^\d+\.\d$/.test(cell)) this.#note('oneDecimal', cell)
    if (/^\d+\.[1-9]0$/.test(cell)) this.#note('trailingZero', cell)
  }

  #addQuoted(cell: string, isLiteral: boolean, delimiter: string): void {
    this.#note('quoted', cell)
    if (!isDelimitedNumber(cell, delimiter)) this.#note('quotedText', cell)
    if (cell.includes(delimiter) || /["\r\n]|^\s|\s$/.test(cell)) return
    this.#note('needlessQuotes', cell)
    if (isLiteral && String(Number(cell)) !== cell.replace(',', '.')) this.#note('quotedRespelled', cell)
    if (/[\s,;']/.test(cell)) return
    this.#note('quotedToken', cell)
    if (!isLiteral) this.#note('quotedWord', cell)
  }

  #addBare(cell: string, isLiteral: boolean): void {
    if (nullMarkers.includes(cell)) {
      this.#note('nullMarker', cell)
      return
    }
    this.#note('bare', cell)
    if (isLiteral) this.#note('bareLiteral', cell)
    // Programs that quote all text leave dates and amounts of money unquoted.
    else if (!this.has('bareText') && /^\p{L}/u.test(cell)) this.#note('bareText', cell)
  }

  #note(trait: Trait, cell: string): void {
    if (!this.examples.has(trait)) this.examples.set(trait, exampleOf(cell))
  }
}

/** Makes a copy, because a substring would keep its whole chunk in memory. */
function exampleOf(cell: string): string {
  return structuredClone(cell.slice(0, sampleLimits.exampleLength))
}

/** A spreadsheet must quote `1,234.50` although it is a number. */
export function isDelimitedNumber(cell: string, delimiter: string): boolean {
  // A tab beside the digits is no part of a number. Some programs add one to keep a spreadsheet from converting a code.
  const number = cell.trim()
  return number.includes(delimiter) && isNumeric(number)
}

export interface TableProfile {
  readonly columns: readonly ColumnProfile[]
  /** Some number or boolean has no quotes, so the file does not simply quote everything. */
  readonly hasBareLiterals: boolean
  readonly quotesAllText: boolean
  /** The file has `""` where it could have written nothing. */
  readonly marksEmptyText: boolean
  /** Some rows seem to have escapes, but another is foreign. */
  readonly hasFalseEscapes: boolean
  /** The first row that may be several. */
  readonly mergedLine: number | undefined
}

export async function profileTable(
  header: TableRow,
  chunks: AsyncIterable<TableRow[]>,
  delimiter: string,
): Promise<TableProfile> {
  const columns = header.cells.map(() => new ColumnProfile())
  let sampledRows = 0
  let sampledLength = header.cells.join().length
  let hasForeignRow = false
  let mergedLine: number | undefined
  for await (const rows of chunks) {
    for (const { line, cells, quoted, escaped, isForeign = false, mayBeMerged } of rows) {
      const isSampled = sampledRows < sampleLimits.rows && sampledLength <= sampleLimits.length
      if (isSampled) {
        sampledRows += 1
        sampledLength += cells.join().length
      }
      hasForeignRow ||= isForeign
      if (mayBeMerged) mergedLine ??= line
      for (const [at, cell] of cells.entries()) {
        if (!header.cells[at]) continue
        columns[at]?.add(cell, quoted?.[at] === true, isSampled, delimiter)
        columns[at]?.addEscape(cell ?? '', escaped?.[at] === true)
      }
    }
  }
  const has = (trait: Trait): boolean => columns.some(column => column.has(trait))
  const isHeaderQuoted = header.cells.every((name, at) => !name || header.quoted?.[at])
  return {
    columns,
    hasBareLiterals: has('bareLiteral'),
    quotesAllText: !has('bareText') && (isHeaderQuoted || has('quotedWord')),
    marksEmptyText: has('bareEmpty') || has('bareText'),
    hasFalseEscapes: hasForeignRow && has('escaped'),
    mergedLine,
  }
}

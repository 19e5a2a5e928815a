/** Infers the types of CSV columns, and converts their cells. */

import { isIPv4 } from 'node:net'
import { abbreviated, formulaError } from '@synod/cluster/text/csv.ts'
import { parseJson } from '../input.ts'
import { excerpt, InvalidRow } from '../record.ts'

export const columnTypes = ['string', 'number', 'boolean', 'date', 'bigint', 'json', 'skip'] as const
export type ColumnType = (typeof columnTypes)[number]
export type DecimalMark = '.' | ','

/** With optional thousands separators. */
const numberForms: Readonly<Record<DecimalMark, RegExp>> = {
  '.': /^[-+−]?(?=\.?\d)(\d*|[1-9]\d{0,2}([,'’\s]\d{3})+)(\.\d+)?(e[-+]?\d+)?$/i,
  ',': /^[-+−]?(?=,?\d)(\d*|[1-9]\d{0,2}([.'’\s]\d{3})+)(,\d+)?(e[-+]?\d+)?$/i,
}
const plainInteger = /^(0|-?[1-9]\d{0,14})$/
/** Postal codes, telephone numbers and long IDs. */
const identifier = /^(0\d+([.,]\d+)?|\+\d{7,}|-?\d{16,}|=".*")$/
/** A colour or a short hash. Programs write scientific notation with one digit before the decimal mark. */
const hexadecimal = /^\d{2,}e\d+$/i
/** Spreadsheets group digits with a no-break space. */
const telephoneNumber = /^\+?\d{1,3}( \d{3}){2,}$/
/** What a cell format adds to a number. */
const decoration = /[\p{Sc}%()]|^'|-$/gu
const booleans: ReadonlyMap<string, boolean> = new Map([
  ...['true', 't', 'yes', '1', 'wahr', 'vrai', 'verdadero'].map(word => [word, true] as const),
  ...['false', 'f', 'no', '0', 'falsch', 'faux', 'falso'].map(word => [word, false] as const),
])
/** `yes` and `1` are read as booleans only in a column that is known to hold them. */
const booleanWord = /^(true|false|wahr|falsch|vrai|faux|verdadero|falso)$/i

/** Half of the values decide, so that a typing error is reported instead of turning its column into text. */
export function inferType(cells: readonly string[]): ColumnType {
  const values = cells.map(cell => cell.trim()).filter(cell => cell !== '')
  const mostly = (test: (cell: string) => boolean): boolean => 2 * values.filter(test).length >= values.length
  if (values.length === 0 || values.some(cell => identifier.test(cell))) return 'string'
  if (mostly(isIPv4)) return 'string'
  if (mostly(isBooleanWord)) return 'boolean'
  return mostly(cell => isNumeric(cell.replace(decoration, '').trim())) ? 'number' : 'string'
}

/** The decimal marks with which the cell is a number. */
function marksOf(cell: string): DecimalMark[] {
  return (['.', ','] as const).filter(mark => numberForms[mark].test(cell))
}

/** By the first number that can be read in only one way. */
export function inferDecimalMark(cells: readonly string[]): DecimalMark | undefined {
  return cells.map(marksOf).find(marks => marks.length === 1)?.[0]
}

export function isNumeric(cell: string): boolean {
  return numberForms['.'].test(cell) || numberForms[','].test(cell)
}

/** Whether the cell is a number as programs write it, and a double holds all its digits. */
export function isExactNumber(cell: string): boolean {
  if (!/^-?((0|[1-9]\d{0,14})(\.\d+)?|\d(\.\d+)?e[-+]?\d\d?)$/.test(cell)) return false
  return cell.length <= 15 || !isRounded(Number(cell), significantDigits(cell))
}

export function isBooleanWord(cell: string): boolean {
  return booleanWord.test(cell)
}

export interface CellFormat {
  readonly type: ColumnType
  readonly source: 'option' | 'key' | 'definition' | 'quoted' | 'inferred'
  /** No spreadsheet has changed the cells. */
  readonly isFromDatabase: boolean
  readonly decimal: DecimalMark | undefined
  /** Only other columns suggest `decimal`, and the delimiter suggests the other mark. */
  readonly isDecimalUncertain: boolean
  readonly delimiter: string
}

/** Returns undefined for an empty cell that is not text. Throws `InvalidRow`. */
export function convertCell(cell: string, format: CellFormat): unknown {
  const { type, source } = format
  if (type === 'string' && format.isFromDatabase) return cell
  if (source !== 'option') rejectLostValue(cell)
  if (type === 'string') return withoutFormula(cell)
  const text = cell.trim()
  if (text === '' || type === 'skip') return undefined
  if (type === 'json') return parseJson(text)
  if (type === 'number') return parseNumber(text, format)
  if (type === 'date' || type === 'bigint') {
    if (isPlaceholder(text)) throw new InvalidRow(`${excerpt(cell)} is not a ${type}`)
    // It is parsed later, like such text in JSON (../typed-fields.ts).
    return withoutFormula(text)
  }
  const value = booleans.get(text.toLowerCase())
  if (value === undefined) throw new InvalidRow(`${excerpt(cell)} is neither true nor false`)
  return value
}

/** Programs write ="007" to keep a spreadsheet from dropping the zeros. */
function withoutFormula(cell: string): string {
  return /^="([^"]*)"$/.exec(cell)?.[1] ?? cell
}

/** Whether the cell is a common way to write a missing value. */
export function isPlaceholder(cell: string): boolean {
  return /^(null|\\N|#?N\/?A|NaN|None|-)$/i.test(cell)
}

function rejectLostValue(cell: string): void {
  if (formulaError.test(cell)) throw new InvalidRow(`${excerpt(cell)} is a spreadsheet error`)
  if (abbreviated.test(cell))
    throw new InvalidRow(
      `${excerpt(cell)} looks like a long number that a spreadsheet has rounded: save the column as text`,
    )
}

function parseNumber(text: string, format: CellFormat): number {
  if (plainInteger.test(text)) return Number(text)
  if (format.source === 'inferred' && identifier.test(text))
    throw new InvalidRow(
      `${excerpt(text)} would lose characters as a number, but the earlier rows have numbers`,
    )
  if (format.source === 'inferred' && hexadecimal.test(text))
    throw new InvalidRow(`${excerpt(text)} may be a code or a number in scientific notation`)
  if (format.source === 'inferred' && telephoneNumber.test(text))
    throw new InvalidRow(`${excerpt(text)} may be a telephone number or an amount`)
  const mark = decimalMarkFor(text, format)
  const digits = text
    .replace(mark === '.' ? /[,'’\s]/g : /[.'’\s]/g, '')
    .replace(',', '.')
    .replace('−', '-')
  const value = Number(digits)
  const significant = significantDigits(digits)
  const isUnsafe = !/e/i.test(digits) && Math.abs(value) > Number.MAX_SAFE_INTEGER
  const isUnderflow = value === 0 && significant !== ''
  if (!Number.isFinite(value) || isUnsafe || isUnderflow || isRounded(value, significant))
    throw new InvalidRow(`${excerpt(text)} has too many digits for a number`)
  return value
}

function significantDigits(text: string): string {
  return text.replace(/e.*|\D/gi, '').replace(/^0+|0+$/g, '')
}

/** A double holds any 15 digits, but only some numbers of 16 or 17. */
function isRounded(value: number, significant: string): boolean {
  const { length } = significant
  if (length <= 15) return false
  return (
    length > 17 || ![String(value), value.toPrecision(length)].map(significantDigits).includes(significant)
  )
}

function decimalMarkFor(text: string, { decimal, isDecimalUncertain, delimiter }: CellFormat): DecimalMark {
  if (isDecimalUncertain && text.includes(decimal === ',' ? '.' : ',') && marksOf(text).length > 1)
    throw ambiguousNumber(text)
  if (decimal !== undefined && numberForms[decimal].test(text)) return decimal
  const [mark, other] = marksOf(text)
  if (mark === undefined) throw new InvalidRow(`${excerpt(text)} is not a plain number`)
  if (decimal !== undefined)
    throw new InvalidRow(`${excerpt(text)} does not use the decimal mark "${decimal}" (--decimal)`)
  // In a comma-separated file, 1.234 has a decimal point unless other values contradict that.
  const isAmbiguous = other !== undefined && (delimiter === ',' ? /,/ : /[.,]/).test(text)
  if (isAmbiguous) throw ambiguousNumber(text)
  return mark
}

function ambiguousNumber(text: string): InvalidRow {
  return new InvalidRow(
    `${excerpt(text)} may have a decimal mark or a thousands separator: add --decimal point or --decimal comma`,
  )
}

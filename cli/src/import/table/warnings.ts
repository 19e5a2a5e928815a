/** Finds the columns whose cells could mean something else than what is imported. */
import { quoted } from '@synod/cluster/config/command.ts'
import { excerpt } from '../record.ts'
import type { Column } from './columns.ts'
import { maxPlaceholders, type TableProfile } from './profile.ts'
import type { Dialect } from './types.ts'
import { inferType, isNumeric } from './values.ts'

/** Returns the rest of a sentence about the column. */
type Check = (column: Column, table: TableProfile, dialect: Dialect) => string | undefined

export function warningsFor(column: Column, table: TableProfile, dialect: Dialect): string[] {
  const checks: Check[] =
    column.source === 'option' ? [emptyCells] : [emptyCells, apostrophes, dates, doubtfulType]
  return checks.flatMap(check => about(column, check(column, table, dialect)))
}

/** The guesses that would alter the text of a cell. */
export function lossesFor(
  column: Column,
  table: TableProfile,
  dialect: Dialect,
  isDetected: boolean,
): string[] {
  const checks: Check[] = isDetected ? [doubtfulNumber, removedQuotes] : [doubtfulNumber]
  return column.source === 'option'
    ? []
    : checks.flatMap(check => about(column, check(column, table, dialect)))
}

function about({ name }: Column, text: string | undefined): string[] {
  return text === undefined ? [] : [`column ${excerpt(name)} ${text}`]
}

export const quotesRemedy = 'add --format tsv if quotation marks are part of the text, or else --format csv'

export function typeOption({ name }: Column, type: string): string {
  return `--column ${quoted(`${name}=${type}`)}`
}

export function nullOption(marker: string): string {
  return `--null '${marker}'`
}

function emptyCells(
  { type, profile, omitsEmpty }: Column,
  _: TableProfile,
  { nullText }: Dialect,
): string | undefined {
  if (type !== 'string' || !profile.has('quotedEmpty') || nullText !== undefined) return undefined
  if (omitsEmpty === 'all')
    return `has "", which is read as a missing value because the file has no other form for one: to import empty text, add ${nullOption('')}`
  if (omitsEmpty === 'none' && profile.has('bareEmpty'))
    return `has both "" and empty cells, and both become empty text: if an empty cell is null, as in PostgreSQL, add ${nullOption('')}`
  return undefined
}

function apostrophes({ type, profile, isFromDatabase }: Column): string | undefined {
  const example = type === 'string' && !isFromDatabase ? profile.examples.get('apostrophe') : undefined
  return (
    example &&
    `keeps the apostrophe in ${excerpt(example)}: if it only prevents a formula, remove it from the file`
  )
}

function doubtfulType(column: Column, table: TableProfile, dialect: Dialect): string | undefined {
  const { type, source, profile } = column
  if (profile.has('escaped')) return undefined
  const marker = dialect.nullText === undefined ? profile.examples.get('nullMarker') : undefined
  // NA is also a common code for a country or a region.
  if (type === 'string' && marker !== undefined && marker !== 'NA')
    return `is imported as text, including ${marker}: if that is a missing value, add ${nullOption(marker)}`
  if (source === 'quoted' && !table.quotesAllText && inferType(profile.sample) !== 'string')
    return `is imported as text, because its values are quoted: to convert them, add ${typeOption(column, inferType(profile.sample))}`
  if (source !== 'inferred') return undefined
  if (column.isMixed)
    return `has ${type}s, and quoted text such as ${excerpt(profile.examples.get('quotedText'))}: for a single type, add ${typeOption(column, type)} or ${typeOption(column, 'string')}`
  return type === 'string' ? doubtfulText(column) : undefined
}

function doubtfulNumber(
  column: Column,
  { quotesAllText, hasBareLiterals }: TableProfile,
): string | undefined {
  if (column.type !== 'number' || column.source !== 'inferred' || column.isMixed) return undefined
  const { examples } = column.profile
  // Prices have a fixed number of decimals, but version 1.10 follows 1.9.
  const version = examples.has('oneDecimal') ? examples.get('trailingZero') : undefined
  const text = quotesAllText && hasBareLiterals && !examples.has('bare') ? examples.get('quoted') : undefined
  const example = examples.get('code') ?? examples.get('quotedRespelled') ?? version ?? text
  if (example === undefined) return undefined
  return `looks like numbers, but that would change the spelling of ${excerpt(example)}: add ${typeOption(column, 'number')} or ${typeOption(column, 'string')}`
}

function doubtfulText(column: Column): string | undefined {
  const { sample, examples, words } = column.profile
  if (sample.length > 0 && !examples.has('notPostgresBoolean'))
    return `is imported as text, but has only t or f: for booleans, add ${typeOption(column, 'boolean')}`
  const likely = inferType(sample)
  const hasPlaceholders = examples.has('number') && words.size > 0 && words.size <= maxPlaceholders
  // One leading zero or one long integer makes a column text.
  const hasAmounts = words.size === 0 && sample.some(cell => /^-?(0|[1-9]\d*)[.,]\d+$/.test(cell))
  if (likely === 'string' && !hasPlaceholders && !hasAmounts) return undefined
  const example = examples.get('number') ?? sample[0]
  const remedy = typeOption(column, likely === 'string' ? 'number' : likely)
  return `is imported as text, including ${excerpt(example)}: to convert such values, add ${remedy}${hasPlaceholders ? ', and --null for a placeholder' : ''}`
}

function removedQuotes(
  { profile }: Column,
  _: TableProfile,
  { format, delimiter }: Dialect,
): string | undefined {
  const example = profile.examples.get('needlessQuotes')
  // Spreadsheets quote a comma whatever the delimiter is.
  if (example === undefined || example.includes(',') || !profile.has('bareText')) return undefined
  if (format !== 'csv' || !'\t|'.includes(delimiter)) return undefined
  return `would lose the quotation marks around ${excerpt(example)}: ${quotesRemedy}`
}

const regionalDate =
  /^(\d\d?([./-])\d\d?\2(\d\d){1,2}|\d\d?[ -][a-z]{3}[ -]\d{2,4}|\d{4}\/\d\d?\/\d\d?)(\s|$)/i
/** A spreadsheet saves an unformatted date as the days since this one. */
const dayZeroMs = Date.UTC(1899, 11, 30)
const days = { in1927: 10_000, in2000: 36_526, in2100: 73_415, endOf9999: 2_958_465 } as const

function dates(column: Column): string | undefined {
  if (column.type === 'date' || column.type === 'bigint') return undefined
  const day = column.isFromDatabase || column.source === 'quoted' ? undefined : findDayNumber(column)
  if (day !== undefined) {
    const date = new Date(dayZeroMs + day * 86_400_000).toISOString().slice(0, 10)
    return `may hold a spreadsheet's day numbers (${day} is ${date}), which are not converted: format dates as YYYY-MM-DD, or confirm the values with ${typeOption(column, column.type)}`
  }
  const date =
    column.type === 'string' ? column.profile.sample.find(cell => regionalDate.test(cell)) : undefined
  return date && `has dates in a regional format, such as ${excerpt(date)}; they stay text`
}

function findDayNumber({ profile: { sample }, source }: Column): number | undefined {
  const cells = sample.filter(isNumeric)
  const numbers = cells
    .map(cell => (/^(0|[1-9]\d*)([.,]\d+)?$/.test(cell) ? Number(cell.replace(',', '.')) : Number.NaN))
    .filter(value => value !== 0 && value !== days.endOf9999)
  // IDs often start at 10001.
  const min = source === 'key' ? days.in2000 : days.in1927
  const candidates = numbers.filter(value => value >= min && value <= days.in2100)
  if (sample.some(cell => /^\d{4}-\d\d-\d\d/.test(cell) || regionalDate.test(cell))) return candidates[0]
  const areRoundAmounts = candidates.length > 1 && candidates.every(value => value % 500 === 0)
  const areInRange = numbers.every(value => value <= days.in2100) && 2 * candidates.length >= numbers.length
  return areInRange && !areRoundAmounts ? candidates[0] : undefined
}

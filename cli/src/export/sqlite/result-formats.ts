/** Formats the result of a statement, line by line. */

import { needsEscape, needsQuotes } from '@synod/cluster/text/csv.ts'
import { counted } from '@synod/cluster/text/format.ts'
import { printable } from '@synod/cluster/text/printable.ts'
import type { Result } from './copy.ts'
import { distinctNames } from './names.ts'
import type { SqlValue } from './values.ts'

export const resultFormats = { table, csv, json } as const
export type ResultFormat = keyof typeof resultFormats

/** The rows that decide the widths of a table's columns, and are therefore held in memory. */
const sample = { rows: 1_000, characters: 1 << 20 } as const
/** A longer value shifts the rest of its own line only. */
const maxColumnWidth = 60
const chunkLength = 1 << 16

/** Takes further rows only when the previous chunk has been consumed. */
export function* resultChunks(result: Result, format: ResultFormat): Generator<string> {
  let chunk = ''
  for (const text of resultFormats[format](result)) {
    chunk += text
    if (chunk.length < chunkLength) continue
    yield chunk
    chunk = ''
  }
  yield chunk
}

function textOf(value: NonNullable<SqlValue>): string {
  return value instanceof Uint8Array ? Buffer.from(value).toString('hex') : String(value)
}

function isNumeric(value: SqlValue | undefined): value is number | bigint {
  return typeof value === 'number' || typeof value === 'bigint'
}

function* table({ columns, rows }: Result): Generator<string> {
  const titles = columns.map(printable)
  const widths = titles.map(title => Math.min(widthOf(title), maxColumnWidth))
  const isRight = columns.map(() => false)
  const line = (cells: readonly string[]): string => {
    const padded = cells.map((cell, at) => {
      const padding = ' '.repeat(Math.max(0, (widths[at] ?? 0) - widthOf(cell)))
      if (isRight[at]) return padding + cell
      return at === cells.length - 1 ? cell : cell + padding
    })
    return `${padded.join('  ')}\n`
  }
  let held: (readonly string[])[] | undefined = []
  const head = (): string =>
    [titles, widths.map(width => '-'.repeat(width)), ...(held ?? [])].map(line).join('')
  let count = 0
  let characters = 0
  for (const row of rows) {
    count++
    const cells = row.map(value => (value === null ? 'NULL' : printable(textOf(value))))
    if (held === undefined) {
      yield line(cells)
      continue
    }
    held.push(cells)
    for (const [at, cell] of cells.entries()) {
      widths[at] = Math.max(widths[at] ?? 0, Math.min(widthOf(cell), maxColumnWidth))
      isRight[at] ||= isNumeric(row[at])
      characters += cell.length + 1
    }
    if (count < sample.rows && characters < sample.characters) continue
    yield head()
    held = undefined
  }
  yield `${held === undefined ? '' : head()}(${counted(count, 'row')})\n`
}

const wideCharacters = /[\p{Emoji_Presentation}\p{sc=Han}\u3000-\u30ff\uac00-\ud7a3\uff01-\uff60]/gu

/** Approximates the cells that the text takes on a terminal. */
function widthOf(text: string): number {
  if (!/[^ -~]/.test(text)) return text.length
  return text.replace(/[\p{Mn}\p{Cf}]/gu, '').replace(wideCharacters, '  ').length
}

function csvCell(value: SqlValue, quotesText: boolean): string {
  if (value === null) return ''
  if (isNumeric(value)) return String(value)
  const text = textOf(value)
  const safe = needsEscape(text) ? `'${text}` : text
  return quotesText || needsQuotes(safe) ? `"${safe.replaceAll('"', '""')}"` : safe
}

function* csv({ columns, rows }: Result): Generator<string> {
  yield `${columns.map(name => csvCell(name, false)).join()}\n`
  for (const row of rows) {
    const hasEscape = row.some(value => typeof value === 'string' && needsEscape(value))
    yield `${row.map(value => csvCell(value, hasEscape)).join()}\n`
  }
}

function jsonValue(value: SqlValue): string {
  if (value === null) return 'null'
  // JSON has no infinity, but parsers round this number to it.
  return isNumeric(value)
    ? String(value).replace('Infinity', '9e999')
    : printable(JSON.stringify(textOf(value)))
}

function* json({ columns, rows }: Result): Generator<string> {
  // A join often returns several columns of one name, of which a parser would keep only the last.
  const items = columns.map((name, rank) => ({ name, rank }))
  const distinct = distinctNames(items, name => name)
  const names = items.map(item => JSON.stringify(distinct.get(item)))
  let separator = '[\n'
  for (const row of rows) {
    yield `${separator}{${row.map((value, at) => `${names[at]}:${jsonValue(value)}`).join()}}`
    separator = ',\n'
  }
  yield separator === '[\n' ? '[]\n' : '\n]\n'
}

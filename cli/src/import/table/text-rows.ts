/** Splits the formats without CSV quoting into rows: plain TSV, and the text output of PostgreSQL and MySQL. */
import { counted } from '@synod/cluster/text/format.ts'
import { invalidInput, maxRowLength, readLines } from '../input.ts'
import { InvalidRow } from '../record.ts'
import type { Dialect, TableRow } from './types.ts'

export const horizontalRule = /^\+?-{3,}\+[-+]*$/
/** psql translates the noun. */
export const rowCountFooter = /^\((\d+) \p{L}+\)\r?$/u

const mysqlEscapes: Readonly<Record<string, string>> = {
  0: '\0',
  b: '\b',
  n: '\n',
  r: '\r',
  t: '\t',
  Z: '\x1a',
}
/** `COPY TO` writes no octal or hexadecimal escapes. */
const postgresEscapes: Readonly<Record<string, string>> = {
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
}

/** Yields the rows of each chunk together. */
export async function* readTextRows(
  text: AsyncIterable<string>,
  dialect: Dialect,
  firstLine: number,
  hasHeader: boolean,
): AsyncGenerator<TableRow[]> {
  const { format, delimiter, isAligned } = dialect
  const hasEscapes = !isAligned && format !== 'tsv' && format !== 'psql'
  let dataRows = hasHeader ? -1 : 0
  for await (const lines of logicalLines(text, firstLine, hasEscapes)) {
    const rows: TableRow[] = []
    for (const { line, content } of lines) {
      if ((isAligned && horizontalRule.test(content)) || (format === 'postgres-copy' && content === '\\.'))
        continue
      if (['', '\x1a'].includes(content.replaceAll(delimiter, '').trim())) continue
      const declared = format === 'psql' ? rowCountFooter.exec(content)?.[1] : undefined
      if (declared === undefined) {
        dataRows += 1
        rows.push(hasEscapes ? escapedRow(line, content, dialect) : plainRow(line, content, dialect))
      } else if (Number(declared) !== dataRows) {
        const problem = `psql reports ${counted(Number(declared), 'row')}, but the file has ${dataRows}: if values contain line breaks, export them with psql --csv`
        rows.push({ line, cells: [], problem })
      }
    }
    yield rows
  }
}

interface LogicalLine {
  readonly line: number
  readonly content: string
}

/** Joins lines at escaped line breaks. */
async function* logicalLines(
  text: AsyncIterable<string>,
  firstLine: number,
  hasEscapes: boolean,
): AsyncGenerator<LogicalLine[]> {
  let line = firstLine
  let nextLine = firstLine
  let content = ''
  let hasCrlf: boolean | undefined
  for await (const parts of readLines(text, 'check the line endings of the file')) {
    const lines: LogicalLine[] = []
    for (const part of parts) {
      nextLine += 1
      content += part
      if (hasEscapes && endsWithEscape(part)) {
        content += '\n'
        continue
      }
      hasCrlf ??= content.endsWith('\r')
      lines.push({ line, content: hasCrlf ? content.replace(/\r$/, '') : content })
      line = nextLine
      content = ''
    }
    if (content.length > maxRowLength)
      throw invalidInput(`line ${line}: the row exceeds ${maxRowLength >> 20} MiB`)
    yield lines
  }
  if (content !== '')
    throw invalidInput(`line ${line}: the row ends with a backslash; the file may be truncated`)
}

export function endsWithEscape(text: string): boolean {
  let backslashes = 0
  while (text.at(-1 - backslashes) === '\\') backslashes += 1
  return backslashes % 2 === 1
}

function plainRow(
  line: number,
  content: string,
  { format, delimiter, nullText, isAligned }: Dialect,
): TableRow {
  const cells = content.split(delimiter).map(cell => (isAligned || format === 'tsv' ? cell.trim() : cell))
  return { line, cells: cells.map(cell => (cell === nullText ? null : cell)) }
}

function escapedRow(line: number, content: string, dialect: Dialect): TableRow {
  const { format, delimiter, nullText } = dialect
  // ENCLOSED BY '"' is customary with any delimiter but the default one.
  const mayBeQuoted = format === 'mysql-outfile' && delimiter !== '\t'
  const cells: (string | null)[] = []
  const quoted: boolean[] = []
  try {
    for (let start = 0; start <= content.length; ) {
      const isQuoted = mayBeQuoted && content[start] === '"'
      const end = isQuoted
        ? indexOfUnescaped(content, '"', start + 1) + 1
        : indexOfUnescaped(content, delimiter, start)
      if (end !== content.length && content[end] !== delimiter)
        throw new InvalidRow('a quote is misplaced or not closed')
      const cell = content.slice(start, end)
      cells.push(cell === nullText ? null : decodeEscapes(isQuoted ? cell.slice(1, -1) : cell, dialect))
      quoted.push(isQuoted)
      start = end + 1
    }
    return { line, cells, quoted }
  } catch (error) {
    if (!(error instanceof InvalidRow)) throw error
    return { line, cells: [], problem: error.message }
  }
}

/** Returns the length of the text if the character is not found. */
function indexOfUnescaped(text: string, character: string, start: number): number {
  let at = start
  while (at < text.length && text[at] !== character) at += text[at] === '\\' ? 2 : 1
  return Math.min(at, text.length)
}

function decodeEscapes(cell: string, { format }: Dialect): string {
  return cell.replace(/\\(.)/gs, (sequence, character: string) => {
    const decoded = (format === 'postgres-copy' ? postgresEscapes : mysqlEscapes)[character]
    if (decoded !== undefined || /\W/.test(character)) return decoded ?? character
    throw new InvalidRow(`the format ${format} has no escape ${sequence}: choose another --format`)
  })
}

/** Finds the header of a table and its delimiter, and checks the column names. */
import { findKeyField, missingKeyField } from '../input.ts'
import { excerpt, type Reporter } from '../record.ts'
import { horizontalRule } from './text-rows.ts'
import type { TableOptions } from './types.ts'

const delimiters = [',', ';', '\t', '|']
const maxTitleLines = 20

/** The header is the first line that names the key column. Returns the text from there on. */
export function findHeader(
  start: string,
  options: TableOptions,
  reporter: Reporter,
): { delimiter: string; line: number; text: string } {
  const lines = start.split('\n')
  if (options.header !== undefined) {
    const row = lines.find(line => line !== '') ?? ''
    return {
      delimiter: options.delimiter ?? delimiterOfData(row, options.header.length),
      line: 1,
      text: start,
    }
  }
  const declared = /^"?sep=(.)"?[,;\s]*$/i.exec(lines[0] ?? '')?.[1]
  if (declared !== undefined) lines[0] = ''
  const given = options.delimiter ?? declared
  const hasText = (line: string): boolean => /[^\s,;|"]/.test(line) && !horizontalRule.test(line)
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

/** Values often contain commas, so the most frequent character may not be the delimiter. */
function delimiterOfData(row: string, columns: number): string {
  const unquoted = row.replace(/"[^"]*"/g, '')
  if (columns === 1 || unquoted.includes('\t') || row.split('\t').length === columns) return '\t'
  return delimiters.findLast(one => unquoted.split(one).length === columns) ?? delimiterOf(row)
}

function delimiterOf(line: string): string {
  const unquoted = line.replace(/"[^"]*"/g, '')
  return delimiters.reduce((best, one) =>
    unquoted.split(one).length > unquoted.split(best).length ? one : best,
  )
}

export function headerProblem(
  names: readonly string[],
  { key, columns, header }: TableOptions,
): string | undefined {
  if (findKeyField(names, key) === undefined)
    return `${missingKeyField(names, key)}${header ? '' : '; if the file has no header, name its columns with --header'}`
  const repeated = names.find((name, at) => name !== '' && names.indexOf(name) < at)
  if (repeated !== undefined) return `two columns are named ${excerpt(repeated)}`
  if (names.includes('__proto__')) return 'a column cannot be named __proto__'
  const unknown = [...(columns?.keys() ?? [])].find(name => !names.includes(name))
  return unknown && `--column names ${excerpt(unknown)}, which is not among ${excerpt(names)}`
}

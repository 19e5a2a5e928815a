/** How commands print: tables for people, JSON for programs, and colour only on a terminal that supports it. */

import { stripVTControlCharacters } from 'node:util'
import { quoted } from '@synod/cluster/config/command.ts'
import { printable, printableLines } from '@synod/cluster/text/printable.ts'
import { nanoid } from 'nanoid'
import pc from 'picocolors'

export { printable }

interface Environment {
  readonly FORCE_COLOR?: string | undefined
  readonly NO_COLOR?: string | undefined
  readonly TERM?: string | undefined
}

/**
 * The same rules as Node's own: FORCE_COLOR counts first (0 and false mean none), then NO_COLOR, then the kind of
 * output.
 */
export function wantsColour(isTerminal: boolean, { FORCE_COLOR = '', NO_COLOR, TERM }: Environment): boolean {
  if (FORCE_COLOR !== '') return FORCE_COLOR !== '0' && FORCE_COLOR !== 'false'
  return isTerminal && (NO_COLOR ?? '') === '' && TERM !== 'dumb'
}

/** Whether a line can be overwritten. */
export function canRewrite(isTerminal: boolean, { TERM }: Environment): boolean {
  return isTerminal && TERM !== 'dumb'
}

/** Stands for ESC in our own styles until `print` has escaped all others. Random, so that no stored text contains it. */
const ownEscape = `<${nanoid()}>`
const palette = pc.createColors(wantsColour(process.stdout.isTTY === true, process.env))

function style(paint: (text: string) => string): (text: string) => string {
  return text => paint(printableLines(text)).replaceAll('\x1b', ownEscape)
}

function render(text: string): string {
  return printableLines(text).replaceAll(ownEscape, '\x1b')
}

/** Styles for text that is passed to `print`. */
export const colour = {
  bold: style(palette.bold),
  dim: style(palette.dim),
  red: style(palette.red),
  green: style(palette.green),
  yellow: style(palette.yellow),
  cyan: style(palette.cyan),
}
export const errorColour = pc.createColors(wantsColour(process.stderr.isTTY === true, process.env))
const rewrites = canRewrite(process.stderr.isTTY === true, process.env)
const clearLine = '\r\x1b[2K'

const progressIntervalMs = 10_000
let nextProgressMs = 0

/**
 * Shows progress on stderr, so that stdout holds only the result. If lines cannot be overwritten, it prints the first
 * update of a step, and then one per interval.
 */
export function progress(line: string): void {
  if (!rewrites && performance.now() < nextProgressMs) return
  nextProgressMs = performance.now() + progressIntervalMs
  // Of a line that breaks, only the end would be overwritten.
  const fitting = printable(line).slice(0, (process.stderr.columns ?? Number.POSITIVE_INFINITY) - 1)
  process.stderr.write(
    rewrites ? `${clearLine}${errorColour.dim(fitting)}` : `${errorColour.dim(printable(line))}\n`,
  )
}

/** Call it before the result is printed. */
export function endProgress(): void {
  nextProgressMs = 0
  if (rewrites) process.stderr.write(clearLine)
}

/** Escapes control characters, except line feeds and tabs. Use `printable` for a value that must stay on its line. */
export function print(text: string): void {
  process.stdout.write(`${render(text)}\n`)
}

/** Like `print`, to standard error. */
export function printError(text: string): void {
  process.stderr.write(`${render(text)}\n`)
}

/** One line of JSON. */
export function printJson(value: unknown): void {
  print(printable(String(JSON.stringify(value))))
}

/** Prints `text`, or `result` for `--json`. */
export function printResult(
  { json }: { readonly json?: true | undefined },
  result: unknown,
  text: string,
): void {
  if (json) printJson(result)
  else print(text)
}

/** Prints a table, or JSON for `--json`. */
export function printRows<Row>(
  rows: readonly Row[],
  json: boolean | undefined,
  columns: Column<Row>[],
): void {
  if (json === true) printJson(rows)
  else print(table(rows, columns))
}

export type Cell = string | number | boolean | null | undefined
export interface Column<Row> {
  readonly title: string
  readonly right?: true
  value(row: Row): Cell
}

function shown(cell: Cell): string {
  if (cell === undefined || cell === null || cell === '') return '–'
  return typeof cell === 'boolean' ? (cell ? 'yes' : 'no') : printable(String(cell))
}

function visibleLength(text: string): number {
  return stripVTControlCharacters(render(text)).length
}

/** Columns are as wide as their content, and the last one has no limit. */
export function table<Row>(rows: readonly Row[], columns: readonly Column<Row>[]): string {
  const cells = rows.map(row => columns.map(column => shown(column.value(row))))
  const widths = columns.map((column, at) =>
    Math.max(column.title.length, ...cells.map(row => visibleLength(row[at] ?? ''))),
  )
  const line = (texts: readonly string[]) =>
    texts
      .map((text, at) => {
        const width = (widths[at] ?? 0) + text.length - visibleLength(text)
        if (columns[at]?.right === true) return text.padStart(width)
        return at === columns.length - 1 ? text : text.padEnd(width)
      })
      .join('  ')
  const head = colour.bold(line(columns.map(column => column.title)))
  return [head, ...cells.map(line)].join('\n')
}

/** `18:04:09.123`, in local time. */
export function timeOfDay(wallMs: number): string {
  const at = new Date(wallMs)
  return `${at.toTimeString().slice(0, 8)}.${String(at.getMilliseconds()).padStart(3, '0')}`
}

/** A state, in a colour that shows how good it is. */
export function state(name: string): string {
  if (name === 'ready' || name === 'leader' || name === 'up') return colour.green(name)
  if (['killed', 'refused', 'down', 'fenced'].includes(name)) return colour.red(name)
  return colour.yellow(name)
}

/** Printable text that Bash and Zsh read back as the original. */
export function shellWord(text: string): string {
  return printable(text) === text ? quoted(text) : `$'${printable(text.replace(/['\\]/g, '\\$&'))}'`
}

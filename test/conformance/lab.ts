/** The tables of docs/tutorial/lab.md. `node test/conformance/lab.ts` writes them anew after a change of a lesson. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { lessons } from '../../cli/src/lab/lessons.ts'
import { columnsOf, rowOf } from '../../cli/src/lab/table.ts'

export const page = join(import.meta.dirname, '..', '..', 'docs/tutorial/lab.md')

/** The page, with the tables as they are now. */
export function withTables(text: string): string {
  return lessons.reduce((written, lesson) => {
    const columns = columnsOf(lesson)
    const rows = Object.entries(lesson.protocols).map(([name, protocol]) => rowOf(lesson, name, protocol))
    const all = [
      columns.map(({ title }) => title),
      ...rows.map(row => columns.map(({ value }) => value(row))),
    ]
    const widths = columns.map((_column, at) => Math.max(3, ...all.map(cells => cells[at]?.length ?? 0)))
    const line = (cells: readonly string[]) =>
      `| ${cells.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join(' | ')} |`
    const [head = [], ...body] = all
    const table = [line(head), line(widths.map(width => '-'.repeat(width))), ...body.map(line)].join('\n')
    const mark = `<!-- table of ${lesson.name} -->`
    const [before = '', , after] = written.split(mark)
    if (after === undefined) throw new Error(`docs/tutorial/lab.md lacks two marks ${mark}`)
    return [before, `\n\n${table}\n\n`, after].join(mark)
  }, text)
}

if (import.meta.main) writeFileSync(page, withTables(readFileSync(page, 'utf8')))

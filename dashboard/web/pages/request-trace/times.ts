/** Formats the times of a request trace. Milliseconds are the default unit, with one decimal so that columns align. */
import { durationText } from '../../components/numbers.ts'
import type { Column } from '../../components/table.tsx'

/** `0.3`, `10.4`, `184`, `2.61 s` */
export function inMs(ms: number): string {
  return withUnit(ms).replace(/ ms$/, '')
}

/** `10.4 ms`, `2.61 s` */
export function withUnit(ms: number): string {
  return ms < 99.95 ? `${ms.toFixed(1)} ms` : durationText(ms)
}

export const fromColumn: Column<{ readonly fromMs: number }> = {
  head: 'from',
  cell: ({ fromMs }) => withUnit(fromMs),
  by: ({ fromMs }) => fromMs,
  align: 'right',
}

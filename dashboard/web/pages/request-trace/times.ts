/** Formats the times of a request trace. Milliseconds are the default unit, with one decimal so that columns align. */
import { duration } from '../../components/numbers.ts'
import type { Column } from '../../components/table.tsx'

/** `0.3`, `10.4`, `184`, `2.61 s` */
export function inMs(ms: number): string {
  if (ms < 99.95) return ms.toFixed(1)
  const { value, unit } = duration(ms)
  return unit === 'ms' ? value : `${value} ${unit}`
}

/** `10.4 ms`, `2.61 s` */
export function withUnit(ms: number): string {
  const text = inMs(ms)
  return text.includes(' ') ? text : `${text} ms`
}

export const fromColumn: Column<{ readonly fromMs: number }> = {
  head: 'from',
  cell: ({ fromMs }) => withUnit(fromMs),
  by: ({ fromMs }) => fromMs,
  align: 'right',
}

/** Times of a story: milliseconds go without saying, and have one decimal, so that they stand below each other. */
import { duration } from '../../components/numbers.ts'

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

/** Numbers and times as all pages write them: three significant digits, and the unit apart. */

export interface Figure {
  readonly value: string
  readonly unit: string
}

/** `duration(0.43)` is `0.4 ms`; `duration(2_610)` is `2.61 s`. */
export function duration(ms: number): Figure {
  if (ms < 0.95) return { value: ms.toFixed(1), unit: 'ms' }
  if (ms < 1_000) return { value: digits(ms), unit: 'ms' }
  if (ms < 120_000) return { value: digits(ms / 1_000), unit: 's' }
  if (ms < 7_200_000) return { value: String(Math.round(ms / 60_000)), unit: 'min' }
  return { value: String(Math.round(ms / 3_600_000)), unit: 'h' }
}

export function durationText(ms: number): string {
  const { value, unit } = duration(ms)
  return `${value} ${unit}`
}

/** For a duration that counts up or down on the page, where fractions of a second would flicker. */
export function wholeSeconds(ms: number): string {
  return ms < 1_000 ? '0 s' : durationText(Math.floor(ms / 1_000) * 1_000)
}

/** Three significant digits below a thousand, whole numbers with separators above. */
export function digits(value: number): string {
  const size = Math.abs(value)
  if (size === 0) return '0'
  if (size >= 99.95) return Math.round(value).toLocaleString('en')
  const text = value.toFixed(size >= 9.995 ? 1 : 2)
  return text.replace(/\.0+$/, '')
}

export function bytes(count: number): Figure {
  if (count < 1_000) return { value: String(count), unit: 'B' }
  if (count < 1_000_000) return { value: digits(count / 1_000), unit: 'kB' }
  if (count < 1e9) return { value: digits(count / 1_000_000), unit: 'MB' }
  return { value: digits(count / 1e9), unit: 'GB' }
}

/** `28 Dec 2026, 03:12:09 UTC`, in the browser's time zone. */
export function dateTime(atMs: number): string {
  return new Date(atMs).toLocaleString('en-GB', { dateStyle: 'medium', timeStyle: 'long' })
}

/** `15:49:06`, by the clock of the reader. */
export function timeOfDay(atMs: number): string {
  return new Date(atMs).toLocaleTimeString('en-GB')
}

/** `15:49:06.204`, where milliseconds matter. */
export function exactTime(atMs: number): string {
  return `${timeOfDay(atMs)}.${String(Math.floor(atMs % 1_000)).padStart(3, '0')}`
}

/** `1 node`, `3 nodes`. */
export function counted(count: number, one: string, several = `${one}s`): string {
  return `${digits(count)} ${count === 1 ? one : several}`
}

import { bytes, digits } from '../../components/numbers.ts'

/** Shown for a value that the node does not report. */
export const unknown = '–'

export function bytesText(count: number | undefined): string {
  if (count === undefined) return unknown
  const { value, unit } = bytes(count)
  return `${value} ${unit}`
}

export function percentText(percent: number | undefined): string {
  return percent === undefined ? unknown : `${digits(percent)}%`
}

/** The two largest units: `3 d 4 h`. */
export function uptimeText(ms: number | undefined): string {
  if (ms === undefined) return unknown
  const count = (unitMs: number): number => Math.floor(ms / unitMs)
  const [days, hours, minutes, seconds] = [count(86_400_000), count(3_600_000), count(60_000), count(1_000)]
  if (days > 0) return `${days} d ${hours % 24} h`
  if (hours > 0) return `${hours} h ${minutes % 60} min`
  return minutes > 0 ? `${minutes} min ${seconds % 60} s` : `${seconds} s`
}

/** `28 Dec, 15:49:06`, in the browser's time zone. */
export function dateTimeText(atMs: number): string {
  const date = new Date(atMs)
  return `${date.toLocaleDateString('en-GB', { day: 'numeric', month: 'short' })}, ${date.toLocaleTimeString('en-GB')}`
}

export const timeZone = Intl.DateTimeFormat().resolvedOptions().timeZone

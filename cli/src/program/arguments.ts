/** Options that are not plain text. An invalid value is refused as wrong usage. */

import { expectedTime, parseTimestamp } from '@synod/cluster/backup/time-format.ts'
import { InvalidArgumentError } from 'commander'

export function wholeNumber(text: string): number {
  const value = Number(text)
  if (text.trim() === '' || !Number.isSafeInteger(value))
    throw new InvalidArgumentError('It must be a whole number.')
  return value
}

export function within(min: number, max = Number.MAX_SAFE_INTEGER): (text: string) => number {
  return text => {
    const value = wholeNumber(text)
    if (value >= min && value <= max) return value
    const bounds = max === Number.MAX_SAFE_INTEGER ? `${min} or more` : `from ${min} to ${max}`
    throw new InvalidArgumentError(`It must be ${bounds}.`)
  }
}

/** For an option that can be repeated. */
export function repeated(value: string, earlier: readonly string[] = []): readonly string[] {
  return [...earlier, value]
}

/** For an option that can be repeated, and takes comma-separated names. */
export function nameList(names: string, earlier: readonly string[] = []): readonly string[] {
  return [...earlier, ...names.split(',')]
}

export function fraction(text: string): number {
  const value = Number(text)
  if (text.trim() === '' || !(value >= 0 && value <= 1)) {
    throw new InvalidArgumentError('It must be a number from 0 to 1.')
  }
  return value
}

export const unitMs: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 }

/** `30s`, `5m`, `2h` or `1d`, in milliseconds. */
export function past(text: string): number {
  const [, count, unit = ''] = /^(\d{1,6})([smhd])$/.exec(text) ?? []
  if (count === undefined) throw new InvalidArgumentError('It must be a duration such as 30s, 5m or 2h.')
  return Number(count) * (unitMs[unit] ?? 0)
}

/** In Unix milliseconds. */
export function moment(text: string): number {
  const ms = parseTimestamp(text, Date.now())
  if (ms === undefined) throw new InvalidArgumentError(`It must be ${expectedTime(text, Date.now())}.`)
  return ms
}

/** A time, or a duration before now, in Unix milliseconds. */
export function timeOrAge(text: string): number {
  return Math.max(0, /^\d+[a-z]*$/.test(text) ? Date.now() - past(text) : moment(text))
}

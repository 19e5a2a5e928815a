/** Reads dates as SQL databases print them. */

import { parseDate } from '@synod/library/data/model/values/tags.ts'
import { dayMs, offsetMsIn, TimeZone } from '@synod/library/data/model/values/time-zone.ts'
import { InvalidRow } from './record.ts'

export const dstChoices = ['fail', 'earlier', 'later'] as const
export const dateUnits = ['seconds', 'milliseconds', 'julian'] as const

export interface TimeOptions {
  /**
   * Of the times that have no offset. It must pass `isTimeZone`. The local zone says nothing about the data, so it
   * is no default.
   */
  readonly timeZone?: string | undefined
  readonly onDst?: (typeof dstChoices)[number] | undefined
  readonly numericDates?: (typeof dateUnits)[number] | undefined
}

const julianDayOf1970 = 2_440_587.5
/** PostgreSQL prints the offset of a local mean time with seconds. */
const timeForm =
  /^(\d{4}-\d\d-\d\d[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?)(?: ?(Z|UTC|GMT|[+-](?:[01]\d|2[0-3])(?::?[0-5]\d){0,2}))?$/

export function looksLikeTime(text: string): boolean {
  return timeForm.test(text)
}

/** MySQL stores this for a missing or invalid date. */
export function isZeroDate(value: unknown): boolean {
  return typeof value === 'string' && /^0000-00-00([T ]00:00:00(\.0+)?Z?)?$/.test(value)
}

export class TimeParser {
  readonly #options: TimeOptions
  readonly #zone: TimeZone | undefined

  constructor(options: TimeOptions) {
    this.#options = options
    this.#zone = options.timeZone === undefined ? undefined : new TimeZone(options.timeZone)
  }

  /** Throws `InvalidRow`, with a message that continues a sentence about the value. */
  parse(value: unknown): Date {
    const text = typeof value === 'string' || typeof value === 'number' ? String(value) : ''
    const date = parseDate(text)
    if (date !== null) return date
    if (/^-?\d+(\.\d+)?$/.test(text)) return this.#fromNumber(Number(text))
    if (/^-?infinity$/.test(text))
      throw new InvalidRow('which a Date cannot hold: replace it with null, or with a distant day')
    const [, local, offset] = timeForm.exec(text) ?? []
    const localMs = local === undefined ? undefined : parseDate(`${local}Z`)?.getTime()
    if (localMs === undefined)
      throw new InvalidRow('but must be a date like 2027-01-31, or a time like 2027-01-31 12:00:00+01')
    return new Date(localMs - (offset === undefined ? this.#offsetOfLocal(localMs) : offsetMsIn(offset)))
  }

  #fromNumber(count: number): Date {
    const { numericDates: unit } = this.#options
    if (unit === undefined)
      throw new InvalidRow(
        'but must be a date like 2027-01-31: in a spreadsheet, format it so; for Unix times or Julian days, add --numeric-dates seconds, milliseconds or julian',
      )
    const ms =
      unit === 'julian' ? (count - julianDayOf1970) * dayMs : count * (unit === 'seconds' ? 1_000 : 1)
    const date = new Date(Math.round(ms))
    if (date.getUTCFullYear() >= 1 && date.getUTCFullYear() <= 9_999) return date
    throw new InvalidRow(`which is not in the years 1 to 9999: check --numeric-dates ${unit}`)
  }

  /** `localMs` is the reading of the local clock, as if it were UTC. */
  #offsetOfLocal(localMs: number): number {
    const { timeZone, onDst = 'fail' } = this.#options
    const zone = this.#zone
    if (zone === undefined)
      throw new InvalidRow('which has no offset: name its zone, as in --time-zone UTC or Europe/Berlin')
    const day = Math.floor(localMs / dayMs)
    const [before, after] = [zone.offsetOnDay(day - 1), zone.offsetOnDay(day + 2)]
    if (before === after) return before
    const [offset, other] = [before, after].filter(one => zone.offsetAt(localMs - one) === one)
    if (offset !== undefined && other === undefined) return offset
    if (onDst !== 'fail') return onDst === 'earlier' ? Math.max(before, after) : Math.min(before, after)
    const problem = offset === undefined ? 'skip' : 'show twice'
    throw new InvalidRow(
      `which the clocks in ${timeZone} ${problem}: check --time-zone, or add --on-dst earlier or later`,
    )
  }
}

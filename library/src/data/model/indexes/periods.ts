/** [AG7] Groups the dates of an index, or Unix milliseconds, by their local hour, day, week or month. */
import { getOrCreate, rangeError } from '@synod/runtime/protocol'
import type { Period } from '../aggregates.ts'
import { dayMs, TimeZone } from '../values/time-zone.ts'
import { decodeDouble, encodeElements } from './encoding.ts'

/** Returns the encoded group of the element between two offsets of a position. */
export type Grouping = (position: string, start: number, end: number) => string

const hourMs = 3_600_000
/** A few days before the last `Date`, so that its local day is one too. */
const maxDateMs = 99_999_990 * dayMs
const maxTimeZones = 20
const timeZones = new Map<string, TimeZone>()

export function periods(unit: Period['unit'], name: string): Grouping {
  if (timeZones.size >= maxTimeZones && !timeZones.has(name)) timeZones.clear()
  const zone = getOrCreate(timeZones, name, () => new TimeZone(name))
  const lengthMs = unit === 'hour' ? hourMs : dayMs
  /** By the offset, and then by the local start of the hour or day. */
  const keys = new Map<number, Map<number, string>>()
  const newMap = (): Map<number, string> => new Map()
  return (position, start) => {
    const tag = position[start]
    if (tag === 'a') return tag
    const ms = decodeDouble(position, start + 1)
    if ((tag !== 'd' && tag !== 'n') || Math.abs(ms) > maxDateMs)
      throw rangeError(
        `a field that is grouped by ${unit} has a value that is not a date, or is out of range: store a Date, or Unix milliseconds`,
      )
    const offsetMs = zone.offsetAt(ms)
    const known = getOrCreate(keys, offsetMs, newMap)
    const period = Math.floor((ms + offsetMs) / lengthMs)
    let key = known.get(period)
    if (key === undefined) {
      key = encodeElements(unit === 'hour' ? hourKey(zone, period * hourMs, offsetMs) : dateKey(unit, period))
      known.set(period, key)
    }
    return key
  }
}

/** The text of a decoded key, as the result has it. */
export function periodText(unit: Period['unit'] | undefined, key: unknown): unknown {
  return unit === 'hour' && typeof key === 'string' ? key.slice(encodeElements(0).length) : key
}

/** The texts of a repeated hour would sort in reverse, so the key begins with an instant. */
function hourKey(zone: TimeZone, localMs: number, offsetMs: number): string {
  const startMs = localMs - offsetMs
  // If the offset changes in the middle of an hour, only the end of the later part is an instant within it.
  const orderMs = zone.offsetAt(startMs) === offsetMs ? startMs : startMs + hourMs - 1
  const offset = new Date(Math.abs(offsetMs)).toISOString().slice(11, offsetMs % 60_000 === 0 ? 16 : 19)
  return `${encodeElements(orderMs)}${new Date(localMs).toISOString().slice(0, -8)}${offsetMs < 0 ? '-' : '+'}${offset}`
}

function dateKey(unit: Period['unit'], day: number): string {
  const date = new Date(day * dayMs)
  if (unit !== 'week') return date.toISOString().slice(0, unit === 'day' ? -14 : -17)
  // A week begins on Monday, and belongs to the year of its Thursday.
  const thursdayMs = date.setUTCDate(date.getUTCDate() + 4 - (date.getUTCDay() || 7))
  const week = Math.floor((thursdayMs - date.setUTCMonth(0, 1)) / (7 * dayMs)) + 1
  return `${date.toISOString().slice(0, -20)}-W${String(week).padStart(2, '0')}`
}

/** The offsets of a time zone, for code that converts many dates. */

import { invalidOption } from '@synod/cluster/config/unknown-options.ts'

export const dayMs = 86_400_000
const maxCachedDays = 50_000

const maxValidNames = 100
/** `Intl` is slow, and many actors share a time zone. */
const validNames = new Set<string>()

/**
 * [WT14] Rejects abbreviations, which `Intl` would guess: it takes BST for the time of Bangladesh. Those of continental Europe are
 * IANA names.
 */
export function isTimeZone(name: unknown): name is string {
  if (typeof name !== 'string') return false
  if (validNames.has(name)) return true
  const zone = zoneNamed(name)
  if (zone === undefined || (zone !== 'UTC' && /^(?![cemw]et$)[a-z]{2,3}t$/i.test(name))) return false
  if (validNames.size >= maxValidNames) validNames.clear()
  validNames.add(name)
  return true
}

export function checkTimeZone(subject: string, name: unknown): asserts name is string {
  if (isTimeZone(name)) return
  const zone = typeof name === 'string' ? zoneNamed(name) : undefined
  const cause = zone === undefined ? '' : `this abbreviation is ambiguous, and would select ${zone}; `
  throw invalidOption(
    `${subject}: timeZone`,
    name,
    `${cause}use an IANA name such as 'Europe/Berlin', or 'UTC'`,
  )
}

function zoneNamed(timeZone: string): string | undefined {
  try {
    return new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone
  } catch {
    // The caller explains which names are valid.
    return undefined
  }
}

/** Of an offset such as `+01`, `-0330` or `GMT+00:53:28`. Zero for text without one. */
export function offsetMsIn(text: string): number {
  const [, sign, hours = 0, minutes = 0, seconds = 0] = /([+-])(\d\d):?(\d\d)?:?(\d\d)?$/.exec(text) ?? []
  return (sign === '-' ? -1_000 : 1_000) * (3_600 * Number(hours) + 60 * Number(minutes) + Number(seconds))
}

export class TimeZone {
  readonly #format: Intl.DateTimeFormat
  /** `Intl` is too slow to ask for every date. */
  readonly #offsets = new Map<number, number>()
  /** A day without a change. Dates often come in order. */
  #last = { day: Number.NaN, offset: 0 }

  constructor(timeZone: string) {
    this.#format = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' })
  }

  /** At the start of a UTC day, counted from 1970. */
  offsetOnDay(day: number): number {
    const known = this.#offsets.get(day)
    if (known !== undefined) return known
    if (this.#offsets.size >= maxCachedDays) this.#offsets.clear()
    const offset = offsetMsIn(this.#format.format(day * dayMs))
    this.#offsets.set(day, offset)
    return offset
  }

  /** No zone changes its offset twice in one day. */
  offsetAt(ms: number): number {
    const day = Math.floor(ms / dayMs)
    if (day === this.#last.day) return this.#last.offset
    const offset = this.offsetOnDay(day)
    if (offset !== this.offsetOnDay(day + 1)) return offsetMsIn(this.#format.format(ms))
    this.#last = { day, offset }
    return offset
  }
}

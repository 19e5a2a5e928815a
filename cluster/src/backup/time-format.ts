/** Parses and formats the times of restore points. */

const extended = /^(?:(\d{4}-\d\d-\d\d)[T ])?(\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?(.*)$/
/** As in the names of scheduled backups: `20261224T100130Z`. */
const basic = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)/
const zoneForm = /^(?:Z|UTC|GMT|(?:UTC|GMT)?([+-]\d\d)(?::?(\d\d))?(?: [A-Z]{3,5})?)$/
const dayMs = 86_400_000
export const timestampForm = 'a time such as 10:01, "2026-12-24 10:01" or 2026-12-24T10:01:30Z'

/**
 * [BU19] In Unix milliseconds. A time without a zone is local, and one without a date is the last before now.
 * Undefined unless the text denotes exactly one instant; `expectedTime` then explains why.
 */
export function parseTimestamp(text: string, nowMs: number): number | undefined {
  const instants = instantsOf(text, nowMs)
  return instants?.length === 1 ? instants[0] : undefined
}

/** Describes the expected form of a text that `parseTimestamp` rejects. */
export function expectedTime(text: string, nowMs: number): string {
  const instants = instantsOf(text, nowMs)
  if (instants === undefined) return timestampForm
  if (instants.length === 0) {
    return 'a time that exists: a daylight saving change skips this local time; add a UTC offset'
  }
  const choices = instants.map(ms => `"${formatTimestamp(ms)}"`).join(' or ')
  return `unambiguous: a daylight saving change repeats this local time; use ${choices}`
}

/** Undefined if the text is not a time. A local time may occur twice, or never. */
function instantsOf(text: string, nowMs: number): readonly number[] | undefined {
  const normal = text.trim().toUpperCase().replace(/\s+/g, ' ').replace(basic, '$1-$2-$3T$4:$5:$6')
  const [, date, hour, minute, second = '00', fraction = '', zone = ''] = extended.exec(normal) ?? []
  const [knownZone, hours = '+00', minutes = '00'] = zoneForm.exec(zone) ?? []
  if (hour === undefined || (zone !== '' && knownZone === undefined)) return undefined
  // Rounding up could select a restore point after the given time.
  const time = `${hour.padStart(2, '0')}:${minute}:${second}.${fraction.padEnd(3, '0').slice(0, 3)}`
  const days = date === undefined ? [1, 0, -1, -2].map(offset => dayOf(nowMs, offset)) : [date]
  for (const day of days.filter(isDay)) {
    const ms = Date.parse(`${day}T${time}${hours}:${minutes}`)
    if (Number.isNaN(ms)) return undefined
    // A local time was parsed as UTC. Try the offsets before and after a possible change.
    const tried = zone === '' ? [...new Set([-dayMs, dayMs].map(shift => ms - offsetMs(ms + shift)))] : [ms]
    if (date === undefined && Math.min(...tried) > nowMs) continue
    return tried.filter(instant => zone !== '' || instant + offsetMs(instant) === ms)
  }
  return undefined
}

function offsetMs(ms: number): number {
  return -new Date(ms).getTimezoneOffset() * 60_000
}

/** Local time with its zone, as `parseTimestamp` accepts it: `2026-12-24 10:01:00 +01:00`. */
export function formatTimestamp(ms: number): string {
  const minutes = -new Date(ms).getTimezoneOffset()
  const local = new Date(ms + minutes * 60_000).toISOString()
  const [hours, rest] = [Math.trunc(Math.abs(minutes) / 60), Math.abs(minutes) % 60].map(twoDigits)
  return `${local.slice(0, 10)} ${local.slice(11, ms % 1_000 === 0 ? 19 : 23)} ${minutes < 0 ? '-' : '+'}${hours}:${rest}`
}

/** [BU9] Restore points are at whole seconds, so that their times can be typed. */
export function nextSecond(ms: number): number {
  return Math.ceil(ms / 1_000) * 1_000
}

function dayOf(ms: number, offset: number): string {
  const now = new Date(ms)
  const day = new Date(now.getFullYear(), now.getMonth(), now.getDate() + offset)
  return `${day.getFullYear()}-${twoDigits(day.getMonth() + 1)}-${twoDigits(day.getDate())}`
}

/** No 31 February. */
function isDay(day: string): boolean {
  const ms = Date.parse(`${day}T00:00Z`)
  return !Number.isNaN(ms) && new Date(ms).toISOString().startsWith(day)
}

const twoDigits = (value: number) => String(value).padStart(2, '0')

/** Recognizes the cron expressions of AWS and Quartz that Croner would read with another meaning (WT26). Pure. */

export interface ForeignCron {
  /** How the dialect differs. */
  readonly difference: string
  /** The expression that has the dialect's meaning here. */
  readonly equivalent: string
}

const weekdays = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT'] as const
/** Of the seven fields, from seconds to years. */
const lastValues = [59, 59, 23, 31, 12, 'SAT', 9999] as const

/** Both dialects require `?` in one of their two day fields, so its position identifies them. */
export function foreignCron(cron: string): ForeignCron | undefined {
  const fields = cron
    .trim()
    .replace(/^cron\((.*)\)$/, '$1')
    .split(/\s+/)
  if (fields.length === 6 && (fields[2] === '?' || fields[4] === '?')) {
    const difference = 'AWS starts such an expression with minutes, and Synod with seconds'
    return { difference, equivalent: translate(['0', ...fields]) }
  }
  const isQuartz = [6, 7].includes(fields.length) && (fields[3] === '?' || fields[5] === '?')
  const weekday = fields[5] ?? ''
  if (isQuartz && withNames(weekday) !== weekday) {
    const difference = 'Quartz counts weekdays from 1 for Sunday, and Synod from 1 for Monday'
    return { difference, equivalent: translate(fields) }
  }
  const timeFields = fields.length === 5 ? 2 : 3
  if (!fields.slice(0, timeFields).includes('?')) return undefined
  const equivalent = fields.map((field, at) => (field === '?' && at < timeFields ? '0' : field)).join(' ')
  return { difference: 'some libraries read ? in a time as one fixed value, and Synod as *', equivalent }
}

/** `fields` start with seconds. The result omits those at either end that have their default. */
function translate(fields: readonly string[]): string {
  const [second, ...others] = fields.map((field, at) => {
    const explicit = field.replace('?', '*').replace(/(?<=^|,)(\d+)\//g, `$1-${lastValues[at]}/`)
    return at === 5 ? withNames(explicit) : explicit
  })
  if (others[5] === '*') others.pop()
  return (second === '0' && others.length === 5 ? others : [second, ...others]).join(' ')
}

/** A number after `#` or `/` is a count. A field with 0 for Sunday is not from these dialects. */
function withNames(field: string): string {
  if (/(?<![#/\d])0/.test(field)) return field
  return field.replace(/(?<![#/\d])[1-7](?!\d)/g, day => weekdays[Number(day) - 1] as string)
}

/** Recognizes the cron expressions of AWS and Quartz that Croner would read with another meaning (WT26). Pure. */

const weekdays = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT'] as const
/** Of the seven fields, from seconds to years. */
const lastValues = [59, 59, 23, 31, 12, 'SAT', 9999] as const

/**
 * Returns how the dialect differs and what to write instead, or undefined if the expression has only one meaning. Both dialects
 * require `?` in one of their two day fields, so its position identifies them.
 */
export function dialectProblem(cron: string): string | undefined {
  const fields = cron
    .trim()
    .replace(/^cron\((.*)\)$/, '$1')
    .split(/\s+/)
  if (fields.length === 6 && (fields[2] === '?' || fields[4] === '?')) {
    const equivalent = translate(['0', ...fields])
    return `AWS starts such an expression with minutes, and Synod with seconds. For the schedule of AWS, use '${equivalent}'`
  }
  const isQuartz = [6, 7].includes(fields.length) && (fields[3] === '?' || fields[5] === '?')
  const weekday = fields[5] ?? ''
  if (isQuartz && withNames(weekday) !== weekday) {
    // Spring has the syntax of Quartz and the numbers of Synod, so only the author knows which days are meant.
    const fromMonday = fields.join(' ').replaceAll('?', '*')
    return `weekday 1 is Sunday in Quartz, but Monday in Synod and Spring. If you mean Sunday, use '${translate(fields)}'. If you mean Monday, use '${fromMonday}'`
  }
  const timeFields = fields.length === 5 ? 2 : 3
  if (!fields.slice(0, timeFields).includes('?')) return undefined
  const equivalent = fields.map((field, at) => (field === '?' && at < timeFields ? '0' : field)).join(' ')
  return `some libraries read ? in a time as one fixed value, and Synod as *. For a fixed value, use '${equivalent}'`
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

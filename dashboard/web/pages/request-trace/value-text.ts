/** A value in a word or two. */
import type { Change } from '@synod/cluster/recording'

const mostCharacters = 18

/** Undefined: it was too long to be kept. */
export function valueText(value: Change['after']): string {
  if (value === undefined) return 'long'
  if (value === null) return 'none'
  if (typeof value === 'boolean') return value ? 'yes' : 'no'
  if (typeof value === 'number') return value.toLocaleString('en')
  const text = typeof value === 'string' ? value : JSON.stringify(value)
  return text.length <= mostCharacters ? text : `${text.slice(0, mostCharacters - 1)}…`
}

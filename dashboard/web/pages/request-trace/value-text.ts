/** Abbreviates a changed value. */
import type { Change } from '@synod/cluster/recording'

const maxLength = 120

/** `value` is undefined if it was too long to record. */
export function valueText(value: Change['after']): string {
  if (value === undefined) return 'too long to record'
  if (value === null) return 'none'
  if (typeof value === 'boolean') return value ? 'yes' : 'no'
  if (typeof value === 'number') return value.toLocaleString('en')
  const text = typeof value === 'string' ? value : JSON.stringify(value)
  return text.length <= maxLength ? text : `${text.slice(0, maxLength - 1)}…`
}

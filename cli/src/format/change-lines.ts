/** What a request changed, one line for each key or field: `orders/7 paid  false → true`. */

import type { Change } from '@synod/cluster/recording'
import type { Json } from '@synod/runtime/protocol'
import { printable } from '../program/output.ts'

const maxLines = 20
const longestValue = 60

export function changeLines(changes: readonly Change[]): readonly string[] {
  const shown = changes.slice(0, maxLines)
  const names = shown.map(({ key, field }) => printable(field === undefined ? key : `${key} ${field}`))
  const width = Math.max(0, ...names.map(name => name.length))
  const lines = shown.map(
    ({ before, after }, at) =>
      `${(names[at] ?? '').padEnd(width)}  ${shortText(before, 'nothing')} → ${shortText(after, 'deleted')}`,
  )
  const left = changes.length - shown.length
  return left === 0 ? lines : [...lines, `and ${left} more`]
}

function shortText(value: Json | undefined, none: string): string {
  if (value === undefined) return '(long)'
  if (value === null) return none
  const text = JSON.stringify(value)
  return text.length <= longestValue ? text : `${text.slice(0, longestValue - 1)}…`
}

import { createHash } from 'node:crypto'
import type { Json } from '@synod/runtime/protocol'
import { needsTags, tag } from '../../data/model/values/tags.ts'

/** Independent of the order of fields, like `valuesEqual`. The prefix distinguishes a tag from an object with its key. */
export function digestOf(value: Json): string {
  const sorted = (_: string, part: unknown): unknown =>
    typeof part === 'object' && part !== null && !Array.isArray(part)
      ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1)))
      : part
  const text = needsTags(value, false)
    ? `tagged ${JSON.stringify(tag(value), sorted)}`
    : JSON.stringify(value, sorted)
  return createHash('sha256').update(text).digest('base64url')
}

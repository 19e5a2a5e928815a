import { createHash } from 'node:crypto'
import type { Json } from '@synod/runtime/protocol'

/** Independent of the order of fields, like `sameJson`. */
export function digestOf(value: Json): string {
  const sorted = (_: string, part: unknown): unknown =>
    typeof part === 'object' && part !== null && !Array.isArray(part)
      ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1)))
      : part
  return createHash('sha256').update(JSON.stringify(value, sorted)).digest('base64url')
}

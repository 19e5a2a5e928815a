/** Where the bytes of a group lie, in few numbers: for those who split and move shards (SPEC.md, TX39). */
import type { ReadonlyStore } from '../replicated/state-machine.ts'
import { placement } from '../sharding/shard-map.ts'
import { sizeOf } from './limits.ts'
import type { Mark, Measured } from './messages.ts'
import { mostRowBytes } from './moved-rows.ts'
import { table } from './rows.ts'

/** Keeps turns short: measuring a row takes about a microsecond. */
const atOnce = { rows: 2_000, bytes: 4 << 20 } as const
/** Of all values of a group, about. */
const marksOfGroup = 4_096

/** Measures the next values after this item, or the first ones. */
export function measure(store: ReadonlyStore, after: string | null): Measured {
  const values = table.values(store)
  const rows: (readonly [item: string, bytes: number])[] = []
  let bytes = 0
  let last: string | null = null
  for (const [item, { value }] of values.scan(after === null ? '' : `${after}\u0000`)) {
    const own = item.length + sizeOf(value, mostRowBytes)
    rows.push([item, own])
    bytes += own
    if (rows.length < atOnce.rows && bytes < atOnce.bytes) continue
    last = item
    break
  }
  const step = bytes / Math.ceil((marksOfGroup * rows.length) / values.size)
  const tooLarge = rows.filter(([, own]) => own > mostRowBytes).map(([item, own]) => markOf(item, own))
  return { type: 'measured', marks: thinned(rows, step), tooLarge, last }
}

/** A row gets the bytes of those before it, once they are `step`. So a large row always has a mark of its own. */
function thinned(rows: readonly (readonly [item: string, bytes: number])[], step: number): Mark[] {
  const marks: Mark[] = []
  let sum = 0
  for (const [at, [item, bytes]] of rows.entries()) {
    sum += bytes
    const isFollowed = rows[at + 1]?.[0].startsWith(item.slice(0, item.indexOf('/') + 1)) === true
    if (sum < step && isFollowed) continue
    marks.push(markOf(item, sum))
    sum = 0
  }
  return marks
}

function markOf(item: string, bytes: number): Mark {
  const slash = item.indexOf('/')
  return [item.slice(0, slash), placement(item.slice(slash + 1)), bytes]
}

import { storedSizeOf } from '../../../data/model/values/tags.ts'

/** Each admission writes the row of its queue, so the lists in that row must stay small. */
const maxListBytes = 4 << 10

/** The leading items that fit into one list of a queue's row. */
export function withinBytes<Item extends string | object>(items: readonly Item[]): Item[] {
  let bytes = 0
  return items.filter(item => {
    bytes += storedSizeOf(item)
    return bytes <= maxListBytes
  })
}

/** The rows of the query workloads, which are the same in all systems. */
import { createHash } from 'node:crypto'

export interface Item {
  readonly id: number
  /** The indexed value. */
  readonly position: number
  readonly text: string
}

export const itemCount = 10_000
const textBytes = 20

export function createItems(firstId: number, count: number): Item[] {
  return Array.from({ length: count }, (_, at) => {
    const id = firstId + at
    // Padding would favour a system that compresses its rows.
    const hash = createHash('shake256', { outputLength: textBytes }).update(String(id))
    return { id, position: id, text: hash.digest('base64').slice(0, textBytes) }
  })
}

/** The HTTP response for a page. Whole rows would make JSON and the load generator the main cost of both systems. */
export function summarize(items: readonly Item[]): string {
  const bytes = items.reduce((sum, { text }) => sum + text.length, 0)
  return `items ${items.map(({ id }) => id).join()} with ${bytes} bytes`
}

export function expectedSummary(firstId: number, count: number): string {
  const ids = Array.from({ length: count }, (_, at) => firstId + at)
  return `items ${ids.join()} with ${count * textBytes} bytes`
}

/** The rows of the query workloads, which are the same in all systems. */
import { createHash } from 'node:crypto'

export interface Item {
  readonly id: number
  /** The indexed value. */
  readonly position: number
  readonly text: string
}

export interface Dataset {
  readonly rows: number
  readonly textBytes: number
}

export const smallDataset: Dataset = { rows: 10_000, textBytes: 20 }

/**
 * A write flips the lowest bit of an item's position. That replaces its index entry, but keeps the item between its
 * neighbours, so every query has one correct result even under concurrent writes.
 */
export function lowestPosition(id: number): number {
  return 2 * id
}

export function createItems(firstId: number, count: number, textBytes: number): Item[] {
  return Array.from({ length: count }, (_, at) => {
    const id = firstId + at
    // Padding would favour a system that compresses its rows.
    const hash = createHash('shake256', { outputLength: textBytes }).update(String(id))
    return { id, position: lowestPosition(id), text: hash.digest('base64').slice(0, textBytes) }
  })
}

/** The HTTP response for a page. Whole rows would make JSON and the load generator the main cost of both systems. */
export function summarize(items: readonly Item[]): string {
  const textBytes = items.reduce((sum, { text }) => sum + text.length, 0)
  return `items ${items.map(({ id }) => id).join()} with ${textBytes} bytes`
}

export function expectedSummary(firstId: number, count: number, { textBytes }: Dataset): string {
  const ids = Array.from({ length: count }, (_, at) => firstId + at)
  return `items ${ids.join()} with ${count * textBytes} bytes`
}

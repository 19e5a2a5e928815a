/** The contents of a state file in memory. They are immutable, so snapshots and copies of a disk share them. */
import { partitionPoint } from '../lookup.ts'
import type { PageRequest, StateBatch, StatePage } from './state-files.ts'

export interface Contents {
  /** Sorted. */
  readonly keys: readonly string[]
  readonly values: readonly Uint8Array[]
}

export const emptyContents: Contents = Object.freeze({ keys: [], values: [] })

export function readValue({ keys, values }: Contents, key: string): Uint8Array | undefined {
  const at = lowerBound(keys, key)
  return keys[at] === key ? values[at] : undefined
}

export function readPage(
  contents: Contents,
  { from, to, reverse, maxRows, maxBytes }: PageRequest,
): StatePage {
  const start = lowerBound(contents.keys, from)
  const end = to === undefined ? contents.keys.length : lowerBound(contents.keys, to)
  const keys: string[] = []
  const values: Uint8Array[] = []
  let bytes = 0
  while (keys.length < end - start) {
    const at = reverse ? end - 1 - keys.length : start + keys.length
    const value = contents.values[at] as Uint8Array
    keys.push(contents.keys[at] as string)
    values.push(value)
    bytes += value.length
    if (keys.length >= maxRows || bytes >= maxBytes) break
  }
  return { keys, values, more: keys.length < end - start }
}

export function withBatches(before: Contents, batches: readonly StateBatch[]): Contents {
  const changes = new Map<string, Uint8Array | undefined>()
  for (const batch of batches)
    for (const [at, key] of batch.keys.entries()) changes.set(key, batch.values[at])
  const keys: string[] = []
  const values: Uint8Array[] = []
  let next = 0
  const keepUntil = (end: number): void => {
    for (; next < end; next++) {
      keys.push(before.keys[next] as string)
      values.push(before.values[next] as Uint8Array)
    }
  }
  for (const key of [...changes.keys()].sort()) {
    keepUntil(lowerBound(before.keys, key))
    if (before.keys[next] === key) next++
    const value = changes.get(key)
    if (value === undefined) continue
    keys.push(key)
    values.push(value)
  }
  keepUntil(before.keys.length)
  return Object.freeze({ keys, values })
}

/** The index of the first key that is not below `key`. */
export function lowerBound(sorted: readonly string[], key: string): number {
  return partitionPoint(sorted.length, at => (sorted[at] as string) < key)
}

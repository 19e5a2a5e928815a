/**
 * Expired IDs (the table `ledger`), at eight bytes each. A full bucket drops its oldest ID. So an ID cannot execute twice
 * during its retention, nor until about a million later IDs have expired in its group (../SPEC.md).
 */
import type { ReadonlyStore, Store } from '../../replicated/state-machine.ts'
import { rowKey, table } from '../rows.ts'

const buckets = 4_096
export const bucketEntries = 256

export function isExpiredId(store: ReadonlyStore, ...names: readonly string[]): boolean {
  if (table.ledger(store).size === 0) return false
  return names.some(name => {
    const hash = hash53(name)
    return bucketOf(store, hash).includes(hash)
  })
}

export function recordExpiredId(store: Store, name: string): void {
  const hash = hash53(name)
  const bucket = bucketOf(store, hash)
  if (bucket.includes(hash)) return
  const retained = bucket.length >= bucketEntries ? bucket.slice(1) : bucket
  table.ledger(store).put(String(hash % buckets), [...retained, hash])
  store.put(rowKey.ledger, ((store.get(rowKey.ledger) as number | undefined) ?? 0) + 1)
}

/** Appends another group's bucket to the local one. */
export function mergeBucket(store: Store, name: string, hashes: readonly number[]): void {
  const own = table.ledger(store).get(name) ?? []
  const all = [...new Set([...own, ...hashes])]
  table.ledger(store).put(name, all.slice(-bucketEntries))
  store.put(rowKey.ledger, ((store.get(rowKey.ledger) as number | undefined) ?? 0) + all.length - own.length)
}

function bucketOf(store: ReadonlyStore, hash: number): readonly number[] {
  return table.ledger(store).get(String(hash % buckets)) ?? []
}

/** Two 32-bit FNV-1a hashes with different primes, mixed into 53 bits. */
export function hash53(text: string): number {
  let a = 0x811c9dc5
  let b = 0x9e3779b9
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at)
    a = Math.imul(a ^ unit, 0x01000193)
    b = Math.imul(b ^ unit, 0x85ebca6b)
  }
  a = Math.imul(a ^ (a >>> 16), 0xc2b2ae35) ^ (b >>> 13)
  b = Math.imul(b ^ (b >>> 16), 0x27d4eb2f) ^ (a >>> 13)
  return (a >>> 0) * 0x200000 + (b >>> 11)
}

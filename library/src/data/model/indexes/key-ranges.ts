/** Lazy ranges of actor keys in a stored index. */
import { endOfPrefix, type IndexReader, type IndexScan } from '@synod/actors'

export type Keys = Generator<string, undefined>

export function* mapped<From, To>(items: Iterable<From>, map: (item: From) => To): Generator<To, undefined> {
  for (const item of items) yield map(item)
}

/** The positions that consist of a prefix and a key in this range. */
export function rangeUnder(prefix: string, { from = '', to, reverse }: IndexScan): IndexScan {
  return { from: prefix + from, to: to === undefined ? endOfPrefix(prefix) : prefix + to, reverse }
}

/** The keys that follow a prefix in the positions. */
export function keysUnder(index: IndexReader, prefix: string, range: IndexScan): Keys {
  return mapped(index.scan(rangeUnder(prefix, range)), position => position.slice(prefix.length))
}

/** The same for the pages of queries, which read the same ranges again and again. */
export function cachedKeysUnder(index: IndexReader, prefix: string, range: IndexScan, limit?: number): Keys {
  return mapped(index.cachedScan(rangeUnder(prefix, range), limit), position => position.slice(prefix.length))
}

/** Merges ascending ranges, and yields each key once. */
export function* unionOf(ranges: readonly Keys[]): Keys {
  const heads = ranges.map(range => range.next().value)
  for (;;) {
    // `sort` puts undefined last.
    const [key] = heads.toSorted()
    if (key === undefined) return undefined
    yield key
    for (const [at, range] of ranges.entries()) if (heads[at] === key) heads[at] = range.next().value
  }
}

export function firstKeys(keys: Iterable<string>, limit: number): string[] {
  const head: string[] = []
  for (const key of keys) if (head.push(key) >= limit) break
  return head
}

/** A string roughly between the first keys and the last one, made of the characters in which they differ. */
export function randomKey(head: readonly string[], last: string, random: () => number): string {
  const [lowest = ''] = head
  let common = 0
  while (common < lowest.length && lowest[common] === last[common]) common++
  const alphabet = [...new Set([...head, last].map(key => key.slice(common, common + 8)).join(''))]
  const pick = (from: readonly string[]): string => from[Math.floor(random() * from.length)] ?? ''
  const leading = alphabet.filter(one => one >= lowest.charAt(common) && one <= last.slice(common))
  return last.slice(0, common) + pick(leading) + Array.from({ length: 7 }, () => pick(alphabet)).join('')
}

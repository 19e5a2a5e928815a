/** Reads the records and marks of feeds in this process's replica of a group (../feeds/SPEC.md). */
import { feedMarkPrefix, feedRecordKey, feedShards, sizeOf } from '@synod/actors'
import type { Found } from '../../client/optimistic-retry.ts'
import { rowKey } from '../model/actors/keys.ts'
import type { FeedRecord } from '../model/feeds/format.ts'
import { counterIndex, markCounter } from './index-definitions.ts'
import type { Replica } from './replicas.ts'
import { batchBytes } from './seek.ts'

export interface StoredFeed {
  readonly key: string
  readonly version: number
  readonly record: FeedRecord
}

export interface MarkedActor {
  readonly mark: string
  readonly key: string
  /** The row of the actor, and then those of its counters. */
  readonly found: readonly Found[]
}

export interface MarkRange {
  readonly name: string
  /** The type of the actors, and the names of its counters. */
  readonly of: string
  readonly counters: readonly string[]
  readonly after: string | undefined
  readonly limit: number
}

export const maxFeedBatch = 500

/** In key order. */
export function shardsIn({ shards }: Replica): number[] {
  return feedShards.filter(shard =>
    shards.some(({ from, to }) => from <= shard * 2 ** 28 && shard * 2 ** 28 < to),
  )
}

export function feedRecordsIn(replica: Replica, name: string): StoredFeed[] {
  return shardsIn(replica).flatMap(shard => {
    const key = feedRecordKey(shard, name)
    const { value, version } = replica.feed.found(key)
    return version === 0 ? [] : { key, version, record: Object(value) as FeedRecord }
  })
}

/** The number of marks. Undefined while their index is being built. */
export function backlogIn({ feed }: Replica, name: string): number | undefined {
  return feed.index(counterIndex.name)?.count(markCounter(name))
}

/** [CF4] The page ends with the actor that reaches a limit. */
export function markedActors(
  replica: Replica,
  { name, of, counters, after, limit }: MarkRange,
): { readonly items: readonly MarkedActor[]; readonly more: boolean } {
  const { feed } = replica
  const types = [of, ...counters.map(field => `${of}#${field}`)]
  const items: MarkedActor[] = []
  let bytes = 0
  for (const prefix of shardsIn(replica).map(shard => feedMarkPrefix(shard, name))) {
    if (after !== undefined && after > prefix && !after.startsWith(prefix)) continue
    for (const { row: mark } of feed.rows(prefix, after)) {
      if (items.length >= Math.min(limit, maxFeedBatch) || bytes > batchBytes) return { items, more: true }
      const key = mark.slice(prefix.length, -1)
      const found = types.map(type => feed.found(rowKey(type, key)))
      for (const { value } of found) bytes += sizeOf(value)
      items.push({ mark, key, found })
    }
  }
  return { items, more: false }
}

/** Reads the records and marks of feeds in this process's replica of a group (../feeds/SPEC.md). */
import { feedMarkPrefix, feedRecordKey, feedShards, type IndexReader, sizeOf } from '@synod/actors'
import type { Found } from '@synod/cluster/client/optimistic-retry.ts'
import type { FeedRecord } from '../feeds/model/format.ts'
import { rowKey } from '../model/actors/keys.ts'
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
    const { value, version } = replica.changeStream.found(key)
    return version === 0 ? [] : { key, version, record: Object(value) as FeedRecord }
  })
}

/** The number of marks. Undefined while their index is being built. */
export function backlogIn({ changeStream }: Replica, name: string): number | undefined {
  return changeStream.index(counterIndex.name)?.count(markCounter(name))
}

/**
 * [CF4] The page ends with the actor that reaches a limit. It needs the index: a scan of the rows would also visit every mark that
 * was deleted since the last checkpoint.
 */
export function markedActors(
  { changeStream }: Replica,
  { name, of, counters, after, limit }: MarkRange,
  backlog: number,
): { readonly items: readonly MarkedActor[]; readonly more: boolean } {
  const items: MarkedActor[] = []
  if (limit === 0 || backlog === 0) return { items, more: backlog > 0 }
  const types = [of, ...counters.map(field => `${of}#${field}`)]
  const prefix = `${markCounter(name)}/`
  const range = { from: after === undefined ? prefix : `${prefix}${after}\0`, to: `${prefix}~` }
  const keyStart = feedMarkPrefix(0, name).length
  let bytes = 0
  for (const position of (changeStream.index(counterIndex.name) as IndexReader).cachedScan(
    range,
    limit + 1,
  )) {
    if (items.length >= Math.min(limit, maxFeedBatch) || bytes > batchBytes) return { items, more: true }
    const mark = position.slice(prefix.length)
    const key = mark.slice(keyStart, -1)
    const found = types.map(type => changeStream.found(rowKey(type, key)))
    for (const { value } of found) bytes += sizeOf(value)
    if (items.push({ mark, key, found }) === backlog) break
  }
  return { items, more: false }
}

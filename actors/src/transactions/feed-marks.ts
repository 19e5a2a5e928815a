/**
 * [TX82, TX83] Marks the actors that a feed has yet to deliver. Each of an application's 16 shards has a record of every feed,
 * and the marks of its own actors. Both are ordinary values, so they suit a restore into any layout.
 */
import type { Json } from '@synod/runtime/protocol'
import type { ReadonlyStore, Store } from '../replicated/state-machine.ts'
import { placement } from '../sharding/shard-map.ts'
import { indexedKeyspace } from './label-window.ts'
import { limits } from './limits.ts'
import { afterPrefix, rowKey, table } from './rows.ts'

/** The part of a feed's record that a group reads. */
export interface MarkedFeed {
  /** Of the actors. It is missing while the feed is being dropped. */
  readonly type?: string
}

/** An element of the row `feeds`, which is derived from the records. */
type ActiveFeed = readonly [name: string, type: string]

export const feedShards: readonly number[] = Array.from({ length: 16 }, (_, shard) => shard)

const recordInfix = '0000000~feeds/#feed/'
const markInfix = '0000000~feeds/#mark/'
const none: readonly ActiveFeed[] = []

export function feedShardOf(key: string): number {
  return placement(key) >>> 28
}

/** With the name `''`, it is the prefix of all records of the shard. */
export function feedRecordKey(shard: number, name: string): string {
  return shard.toString(16) + recordInfix + name
}

export function feedMarkPrefix(shard: number, name: string): string {
  return `${shard.toString(16)}${markInfix}${name}/`
}

/** It ends with a slash, so that one prefix covers the key `acme` and the keys that start with `acme/`. */
export function feedMarkKey(name: string, actorKey: string): string {
  // A flat string keeps no part of a command alive.
  return [feedShardOf(actorKey).toString(16), markInfix, name, '/', actorKey, '/'].join('')
}

/** The name of the feed, if this is the key of a mark. */
export function feedOfMark(key: string): string | undefined {
  const start = 1 + markInfix.length
  return key.startsWith(markInfix, 1) ? key.slice(start, key.indexOf('/', start)) : undefined
}

export function isFeedKey(key: string): boolean {
  return key.startsWith(recordInfix, 1) || key.startsWith(markInfix, 1)
}

/** The feeds for which this group marks writes. */
export function activeFeeds(store: ReadonlyStore): readonly ActiveFeed[] {
  return (store.get(rowKey.feeds) as readonly ActiveFeed[] | undefined) ?? none
}

/**
 * For a write to the keyspace of actors that is being applied. `position` is that of the applying command. It takes the active
 * feeds before the write, and returns those after it.
 */
export function markForFeeds(
  store: Store,
  active: readonly ActiveFeed[],
  key: string,
  before: Json | undefined,
  after: Json | undefined,
  position: number,
): readonly ActiveFeed[] {
  const isChanged = key.startsWith(recordInfix, 1) && typeIn(before) !== typeIn(after)
  if (isChanged) reloadFeeds(store)
  const feeds = isChanged ? activeFeeds(store) : active
  for (const [name, type] of feeds) {
    const actorKey = ownerOf(key, type)
    const mark = actorKey && feedMarkKey(name, actorKey)
    // Only a raw write has a longer key, and no transaction could delete its mark.
    if (mark && mark.length <= limits.keyLength)
      table.values(store).put(`${indexedKeyspace}/${mark}`, { value: true, version: position })
  }
  return feeds
}

/** Keeps the feeds in a small row in memory, so that no write has to look for their records on disk. */
export function reloadFeeds(store: Store): void {
  const feeds = new Map<string, string>()
  for (const shard of feedShards) {
    const prefix = `${indexedKeyspace}/${feedRecordKey(shard, '')}`
    for (const [item, { value }] of table.values(store).scan(prefix, afterPrefix(prefix))) {
      const type = typeIn(value)
      if (type !== undefined) feeds.set(item.slice(prefix.length), type)
    }
  }
  if (feeds.size > 0) store.put(rowKey.feeds, [...feeds])
  else if (store.has(rowKey.feeds)) store.delete(rowKey.feeds)
}

/** A raw write can put any value there, which must not make `apply` throw. */
function typeIn(record: Json | undefined): string | undefined {
  const { type } = Object(record) as MarkedFeed
  return typeof type === 'string' ? type : undefined
}

/** The key of an actor of this type, given its row (`acme/tickets/7`) or that of a counter (`acme/tickets#votes/7`). */
function ownerOf(row: string, type: string): string | undefined {
  const first = row.indexOf('/')
  if (first <= 0 || !row.startsWith(type, first + 1)) return undefined
  const second = row.indexOf('/', first + 1)
  const end = second < 0 ? row.length : second
  const field = row.slice(first + 1 + type.length, end)
  const isCounter = field.startsWith('#') && !field.endsWith('[]')
  return field === '' || isCounter ? row.slice(0, first) + row.slice(end) : undefined
}

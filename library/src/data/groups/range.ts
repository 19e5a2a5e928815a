/** The rows that a subscription follows. */

import { getHeapStatistics } from 'node:v8'
import { heapSizeOf, sizeOf } from '@synod/actors'
import type { Json } from '@synod/runtime/protocol'
import { actorIn, rowKey } from '../model/actors/keys.ts'
import type { Change } from '../model/actors/row.ts'
import { growthOnDecoding } from '../model/actors/row-encoding.ts'
import type { ChangeStream, Commit } from '../replica/change-stream.ts'
import type { Group } from './groups.ts'

export interface RangeName {
  readonly type: string
  /** The key of one actor, or `abba/` for all whose keys begin with it, or `''` for all of the type. */
  readonly keys: string
  /** Changes also include the rows of these types, such as counters. */
  readonly otherTypes?: readonly string[]
  /** [SN8] The commits that change these types also have the rows that they replace. */
  readonly countedTypes?: readonly string[]
}

export interface Range {
  readonly isOne: boolean
  has(change: Change): boolean
  now(group: Group): Iterable<Change>
}

export function rangeOf({ type, keys, otherTypes }: RangeName): Range {
  if (otherTypes !== undefined) {
    const own = rangeOf({ type, keys })
    const types = new Set([type, ...otherTypes])
    const has = ({ row }: Change): boolean => {
      const name = actorIn(row)
      return (
        name !== undefined &&
        types.has(name.type) &&
        (own.isOne ? name.key === keys : name.key.startsWith(keys))
      )
    }
    return { ...own, has }
  }
  if (keys === '') {
    return {
      isOne: false,
      has: ({ row }) => actorIn(row)?.type === type,
      now: ({ indexes }) => indexes.ofType(type),
    }
  }
  const own = rowKey(type, keys)
  if (keys.endsWith('/')) {
    return {
      isOne: false,
      has: ({ row }) => row.startsWith(own),
      now: ({ changeStream }) => changeStream.rows(own),
    }
  }
  return {
    isOne: true,
    has: ({ row }) => row === own,
    now: ({ changeStream }) => [changeStream.read(own)],
  }
}

/** A commit of the local change stream, as the follower of this range receives it. */
export function commitFor(
  { countedTypes = [] }: RangeName,
  changeStream: ChangeStream,
  commit: Commit,
): Commit {
  const isCounted = ({ row }: Change): boolean => countedTypes.includes(actorIn(row)?.type ?? '')
  return countedTypes.length > 0 && commit.changes.some(isCounted)
    ? changeStream.withPreviousRows(commit)
    : commit
}

/** [OQ12] An update is in memory twice, as rows and as states, and objects are larger than their JSON. */
export const snapshotLimits = { heapShare: 1 / 16, overheadBytes: 200 }

let heapBytes: number | undefined

export function maxSnapshotBytes(): number {
  heapBytes ??= getHeapStatistics().heap_size_limit
  return heapBytes * snapshotLimits.heapShare
}

/** Undefined if the rows exceed `maxBytes`; 0 requests none. A whole type needs the index of keys. */
export function snapshotRows(group: Group, name: RangeName, maxBytes: number): Change[] | undefined {
  const { overheadBytes } = snapshotLimits
  if (maxBytes === 0) return []
  if (name.keys === '' && group.indexes.count(name.type) * overheadBytes > maxBytes) return undefined
  const { isOne, now } = rangeOf(name)
  const rows: Change[] = []
  let bytes = 0
  for (const change of now(group)) {
    bytes += snapshotBytes(change)
    if (bytes > maxBytes && !isOne) return undefined
    rows.push(change)
  }
  return rows
}

export function snapshotBytes({ row, kept }: Change): number {
  // The share allows for objects of twice the size of their JSON.
  const heapBytes = heapSizeOf(kept) + growthOnDecoding(kept)
  return row.length + Math.max(snapshotLimits.overheadBytes + sizeOf(kept as unknown as Json), heapBytes / 2)
}

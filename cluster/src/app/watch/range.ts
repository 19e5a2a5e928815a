/** The rows that a subscription follows. */

import { actorIn, rowKey } from '../actors/keys.ts'
import type { Change, ChangeFeed } from './change-feed.ts'

export interface RangeName {
  readonly type: string
  /** The key of one actor, or `abba/` for all whose keys begin with it, or `''` for all of the type. */
  readonly keys: string
}

export interface Range {
  readonly isOne: boolean
  has(change: Change): boolean
  now(feed: ChangeFeed): Iterable<Change>
}

export function rangeOf({ type, keys }: RangeName): Range {
  if (keys === '') {
    return { isOne: false, has: ({ row }) => actorIn(row)?.type === type, now: feed => feed.ofType(type) }
  }
  const own = rowKey(type, keys)
  if (keys.endsWith('/')) {
    return { isOne: false, has: ({ row }) => row.startsWith(own), now: feed => feed.snapshot(own) }
  }
  return {
    isOne: true,
    has: ({ row }) => row === own,
    now: feed => [{ row: own, kept: feed.kept(own)?.row }],
  }
}

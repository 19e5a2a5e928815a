/** The stored forms of a feed, apart from its marks (actors/src/transactions/feed-marks.ts). */
import type { MarkedFeed } from '@synod/actors'

/** Each shard has one. */
export type FeedRecord = Pick<MarkedFeed, 'type'> & {
  /** [CF14, CF16] The `version` of the type with which the actors are delivered. */
  readonly stateVersion?: number
  /** [CF17] Whether workers of 0.8.0 may have delivered with another one since. */
  readonly isTentative?: boolean
  /** When the feed was created, or of the last `reload`, in Unix milliseconds. */
  readonly loadedAtMs: number
  /** [CF3] The actors from this key on have yet to be marked. Missing once all have been. */
  readonly loadFrom?: string
}

/** [CF5] The arguments of a delivery job: a pass over the marks of one group, in key order. */
export type FeedPass = {
  /** A shard of the group. */
  readonly shard: number
  /** When the pass began, in Unix milliseconds. */
  readonly sinceMs: number
}

/** The result of a delivery job that has ended within a pass. The next job continues it. */
export type UnfinishedPass = { readonly sinceMs?: number | undefined }

export const feedJobPrefix = 'feed.'

export function feedJobType(name: string): string {
  return feedJobPrefix + name
}

/** It places the job in that shard. */
export function feedJobKey(shard: number): string {
  return `${shard.toString(16)}0000000~`
}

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

/** An actor that a feed could not deliver alone. */
export interface RejectedChange {
  /** The key of the actor. */
  readonly key: string
  /** Why `run` failed for it, or why its state cannot be read. */
  readonly error: string
}

/** [CF22] Each job passes it to the next. */
export type FeedFailures = {
  readonly rejected?: readonly Readonly<RejectedChange>[] | undefined
  /** Of the latest call, if that had several actors. */
  readonly error?: string | undefined
}

/** [CF5] The arguments of a delivery job: a pass over the marks of one group, in key order. */
export type FeedPass = FeedFailures & {
  /** A shard of the group. */
  readonly shard: number
  /** When the pass began, or the first of the passes that have left actors set aside, in Unix milliseconds. */
  readonly sinceMs: number
}

/** The result of a delivery job that has left work. The next job continues it. */
export type UnfinishedPass = FeedFailures & { readonly sinceMs?: number | undefined }

export const feedJobPrefix = 'feed.'

export function feedJobType(name: string): string {
  return feedJobPrefix + name
}

/** It places the job in that shard. */
export function feedJobKey(shard: number): string {
  return `${shard.toString(16)}0000000~`
}

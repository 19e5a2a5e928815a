/** An incident, as it is stored and displayed. Times are Unix milliseconds. */
import { z } from 'zod'

const failureCounts = z.object({
  /** Status 503 or 507. */
  unavailable: z.number(),
  /** Rejected by admission control before routing. */
  overloaded: z.number(),
  /** May have taken effect. */
  unknown: z.number(),
  /** The client disconnected first. */
  gone: z.number(),
  /** In flight on a node when it crashed. */
  interrupted: z.number().default(0),
})
const entry = z.object({ atMs: z.number(), text: z.string() })

export const incidentSchema = z.object({
  fromMs: z.number(),
  /** Absent while it is ongoing. */
  toMs: z.number().optional(),
  /** The end, or the last time at which it was seen ongoing. */
  seenMs: z.number(),
  /** It ended at some time after `toMs`. */
  isEndUnknown: z.boolean().optional(),
  /** The dashboard reaches no node, so it may be the one that is cut off. */
  isUnconfirmed: z.boolean().optional(),
  /** Every running node was shut down on request. */
  isPlanned: z.boolean().optional(),
  /** The longest period in which a group was unavailable. It may be a small part of the incident. */
  longestOutage: z.object({ fromMs: z.number(), toMs: z.number() }).optional(),
  /** For how long any group, and all groups at once, were unavailable. */
  outageMs: z.number(),
  totalOutageMs: z.number(),
  /** Oldest first. Empty if the cause is unknown. */
  causes: z.array(entry),
  /** The affected groups, with the time for which each was unavailable. 0: only a replica was affected. */
  groups: z.record(z.string(), z.number()),
  failed: failureCounts,
  /** The duration of the slowest request. 0 if none took `minOutageMs`. */
  longestWaitMs: z.number().default(0),
  /** Nodes without records for part of the incident. If there are any, `failed` is a lower bound: no node counts a refused connection. */
  unrecorded: z.array(z.string()),
  /** The first and last events, of `eventCount`. */
  events: z.array(entry),
  eventCount: z.number(),
  /** Examples of failed or slow requests. Absent until they have been looked up. */
  traces: z.array(entry.extend({ id: z.string() })).optional(),
  /** Nodes whose records reached back to the start. */
  witnesses: z.array(z.string()),
  /** Every node has reported past the end, so no further records are expected. */
  isFinal: z.boolean(),
})

export type Incident = Readonly<z.infer<typeof incidentSchema>>
export type FailureCounts = z.infer<typeof failureCounts>
export type Entry = z.infer<typeof entry>

/** Symptoms this close together are one incident. */
export const quietMs = 10_000
/** Anything shorter is an ordinary failover. */
export const minOutageMs = 1_000
export const maxEntries = 30

/** A planned shutdown does not count. */
export function isOutage({ outageMs, isPlanned }: Pick<Incident, 'outageMs' | 'isPlanned'>): boolean {
  return outageMs >= minOutageMs && isPlanned !== true
}

export function countsBy(count: (kind: keyof FailureCounts) => number): FailureCounts {
  return {
    unavailable: count('unavailable'),
    overloaded: count('overloaded'),
    unknown: count('unknown'),
    gone: count('gone'),
    interrupted: count('interrupted'),
  }
}

export function totalOf(counts: FailureCounts): number {
  return Object.values(counts).reduce((sum, count) => sum + count, 0)
}

/** Keeps the first and last entries, which show the onset and the recovery. */
export function abridged(entries: readonly Entry[]): Entry[] {
  const sorted = entries.toSorted((one, other) => one.atMs - other.atMs)
  return sorted.toSpliced(maxEntries / 2, Math.max(0, sorted.length - maxEntries))
}

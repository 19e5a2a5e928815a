/** The stored form of a head. It is not encrypted, so it has nothing that the label of a backup lacks, except opaque IDs. */
import { z } from 'zod'
import { type Mark, markSchema, type Takeover } from '../../config/history.ts'

const pointSchema = z.object({
  /** The name of a backup within the prefix. */
  file: z.string(),
  /** How many of its segments lead to the point. */
  segments: z.number(),
  /** In Unix milliseconds. It never decides which timeline is current. */
  atMs: z.number(),
  /** Its writer has found no later write up to this time, and so has stored no further segment (BU105). */
  idleUntilMs: z.number().optional(),
  /** By group: the last log slot, and the checksum of its entry where that is known. */
  slots: z.record(z.string(), z.number()),
  checksums: z.record(z.string(), z.number()),
})

const writerSchema = z.object({
  /** Random for each start of a process. */
  id: z.string(),
  /** Absent while the writer has no data yet. */
  timeline: z.string().optional(),
  hasPeers: z.boolean(),
  /** How long a successor must observe no progress. */
  timeoutMs: z.number(),
  allowsHandover: z.boolean(),
  hasLease: z.boolean().optional(),
  /** See `secret-proof.ts`. Empty without a secret or `handover`. Old records lack it. */
  proofs: z.array(z.string()).readonly().optional(),
  /** For a successor: how far its request has come (HD28). */
  handover: z.enum(['requested', 'offered', 'accepted']).optional(),
  /** The restore requests that its first point will fulfil. */
  requests: z.array(z.string()).readonly(),
})

export const headSchema = z.object({
  format: z.literal(1),
  number: z.number(),
  /** Changes with each point and each promotion. */
  mark: markSchema,
  /** The ID of the current timeline. Absent until the first point. */
  timeline: z.string().optional(),
  /** Absent after a promotion, which selects the last point that the timeline has. */
  point: pointSchema.optional(),
  /** Whether a member of a larger cluster stored the point. The folders of its peers may not record it. */
  isReplicated: z.boolean(),
  /** Whether the point has every acknowledged write, because its writer had stopped serving. */
  isComplete: z.boolean(),
  /** Whether the writer of the point has a lease, so that its folder cannot serve again without a new claim. */
  isLeased: z.boolean().optional(),
  /** The `proofs` of the writer of the point, whose ID is in `mark`. */
  proofs: z.array(z.string()).readonly().optional(),
  /** The token table of the current timeline, with the fingerprints of its tokens (TK16). */
  tokens: z
    .object({
      version: z.number(),
      enabled: z.array(z.string()).readonly(),
      disabled: z.array(z.string()).readonly().optional(),
    })
    .optional(),
  /** Absent after a release. */
  writer: writerSchema.optional(),
  /** The number of the last record that showed progress of the writer. */
  renewed: z.number(),
  /** The process that has asked for a handover. */
  successor: writerSchema.optional(),
  /** The process that the writer has replaced is waiting for it to time out, and what it then does (HD29). */
  survivor: z.enum(['resumes', 'restarts']).optional(),
  /** The recent takeovers that have failed, and whether the writer still defers handovers for them (HD30). */
  backoff: z.object({ failures: z.number(), isActive: z.boolean() }).optional(),
  /** Hashes of the fulfilled restore requests, oldest first. */
  requests: z.array(z.string()).readonly(),
  /** The timelines that were current before the prefix had a head. Their folders do not record that. */
  legacyTimelines: z.array(z.string()).readonly(),
  /** The IDs of the original clusters that used the prefix before it had a head, if there were several. A promotion clears it. */
  sharedBy: z.array(z.string()).readonly().optional(),
})

export type Point = Readonly<z.output<typeof pointSchema>>
export type Writer = Readonly<z.output<typeof writerSchema>>
export type Head = Readonly<z.output<typeof headSchema>>

export const initialMark: Mark = { writer: 'initial', serial: 0 }

/** The head of a prefix without records. */
export const emptyHead: Head = {
  format: 1,
  number: 0,
  mark: initialMark,
  isReplicated: false,
  isComplete: false,
  renewed: 0,
  requests: [],
  legacyTimelines: [],
}

export function idleTimeOf({ point }: Head): Takeover['idle'] {
  if (point?.idleUntilMs === undefined) return undefined
  return { file: point.file, segments: point.segments, untilMs: point.idleUntilMs }
}

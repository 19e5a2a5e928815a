/** What nodes store and tell each other about the history of their data (../backup/SPEC.md, BU30 to BU32). */
import { z } from 'zod'

/** Identifies a point in the head of a backup prefix. A point contains those of its writer with lower serial numbers. */
export const markSchema = z.object({ writer: z.string(), serial: z.number() })
export type Mark = Readonly<z.output<typeof markSchema>>

/** What new data may do in its backup prefix (../backup/head/SPEC.md). As part of the timeline, it reaches every member. */
const takeoverSchema = z.object({
  /** A hash of the URL. */
  prefix: z.string(),
  /** The point that the data continues or replaces. Absent for a side timeline and a drill. */
  mark: markSchema.exactOptional(),
  /** Hashes of the restore request. */
  requests: z.array(z.string()),
  /** The head record after which the previous writer was observed to be silent. */
  silentSince: z.number().exactOptional(),
  /** The parent timeline was released with all its writes in the restored point, so retention may delete it. */
  hasWholeParent: z.literal(true).exactOptional(),
  /** A single process with a lease continues the current point of another, so their clients stay valid (CN34). */
  isSeamless: z.literal(true).exactOptional(),
  /** The backup with the point that it follows had no later write up to this time (BU105). */
  idle: z.object({ file: z.string(), segments: z.number(), untilMs: z.number() }).exactOptional(),
  legacyTimelines: z.array(z.string()).exactOptional(),
  isDrill: z.literal(true).exactOptional(),
})
export type Takeover = Readonly<z.output<typeof takeoverSchema>>

/** [CN34] The identity of an application: the ID of its first cluster, and the number of seamless takeovers since. */
const lineageSchema = z.object({ id: z.string(), generation: z.number() })
export type Lineage = Readonly<z.output<typeof lineageSchema>>

/** Times are in Unix milliseconds. */
export const timelineSchema = z.object({
  id: z.string(),
  name: z.string(),
  parent: z.string().exactOptional(),
  origin: z.string().exactOptional(),
  /** The id of the restore point from which the timeline started. */
  restorePoint: z.string(),
  /** The time of that restore point. */
  forkedAtMs: z.number(),
  /** The time of the restore. */
  startedMs: z.number(),
  takeover: takeoverSchema.exactOptional(),
  lineage: lineageSchema.exactOptional(),
  /** [HD32] The ID of the latest drill or staging copy among this timeline and its ancestors. It identifies a pause of the runs. */
  runPause: z.string().exactOptional(),
  /** [CF11] When the latest timeline that may lack writes of its parent started, among this one and its ancestors. */
  rewoundAtMs: z.number().exactOptional(),
})
export type RestoredTimeline = Readonly<z.output<typeof timelineSchema>>

/** What an empty node that was told to restore announces. It has no fields if the node cannot use its backup. */
export const restoreOfferSchema = z.object({
  restorePoint: z.string().exactOptional(),
  /** The time of the restore point, for messages. */
  time: z.string().exactOptional(),
})
export type RestoreOffer = Readonly<z.output<typeof restoreOfferSchema>>

export interface HistoryTerms {
  readonly id?: string | undefined
  readonly timeline?: RestoredTimeline | undefined
  readonly isNew?: true
  /** [HD35] With `isNew`: the node was started as a drill. */
  readonly isDrill?: true
  readonly restore?: RestoreOffer | undefined
}

/** The history to which a node belongs (../node/bootstrap.ts). */
export interface History {
  announced(): HistoryTerms
  /** What a peer with data must match. An empty node requires the history of the first such peer. */
  required(): HistoryTerms
  /** Called for each peer whose terms are accepted. */
  met(peer: string, terms: HistoryTerms): void
}

/**
 * [ME20] Whether a cluster with one founding member was meant to be new. `assumed`: nothing showed an earlier one.
 * `declared`: the operator has said so with `begin`. `accidental`: `peer` has shown an earlier one.
 */
export const originSchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('assumed') }),
  z.object({ type: z.literal('declared') }),
  z.object({ type: z.literal('accidental'), peer: z.string(), address: z.string() }),
])
export type Origin = z.output<typeof originSchema>

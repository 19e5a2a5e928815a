/** What nodes store and tell each other about the history of their data (../backup/SPEC.md, BU30 to BU32). */
import { z } from 'zod'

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
  readonly restore?: RestoreOffer | undefined
}

/** The history to which a node belongs (../node/bootstrap.ts). */
export interface History {
  announced(): HistoryTerms
  /** What a peer with data must match. An empty node requires the history of the first such peer. */
  required(): HistoryTerms
  /** Called for each peer whose terms are accepted. */
  met(peer: string, terms: HistoryTerms, knowsTimelines: boolean): void
}

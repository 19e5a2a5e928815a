/** What tracing has omitted since the dashboard started, for the Traces page. */
import { z } from 'zod'
import { view } from '../views/view.ts'
import type { CollectorFigures } from './collector.ts'

export interface TraceLossesView extends Omit<CollectorFigures, 'made' | 'incomplete'> {
  /** Traces by the value of `synod.incomplete_reason`. */
  readonly incomplete: Readonly<Record<string, number>>
  /** The backend rejected them, or the export queue was full. */
  readonly lostSpans: number
}

export const traceLosses = view({
  query: z.strictObject({}),
  everyMs: 2_000,
  async read(_query, { collecting }): Promise<TraceLossesView> {
    const { collector, exported } = collecting?.() ?? {}
    const { incomplete = {}, unstored = 0, dropped = 0, missedBlocks = 0 } = collector?.figures() ?? {}
    const { lost = 0, rejected = 0 } = exported?.figures() ?? {}
    return { incomplete, unstored, dropped, missedBlocks, lostSpans: lost + rejected }
  },
})

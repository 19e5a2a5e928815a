/** The state of the cluster in one value, now or at a past moment: every page shows a part of it. */
import { linesAfterMs, linesBeforeMs, type Overview, overviewAt } from '@synod/cli/overview'
import { z } from 'zod'
import { availabilityOf } from '../availability/availability.ts'
import { gatherEvidence } from '../availability/evidence.ts'
import { type Sources, Unreadable, view } from '../views/view.ts'

/** Until then, a tape may still tell more of a moment. */
const settledMs = 10_000

export const overview = view({
  query: z.strictObject({
    /** In Unix milliseconds. Left out: now. */
    at: z.coerce.number().nonnegative().optional(),
  }),
  everyMs: 250,
  // A live one is old if this process stood still, and changes all the same.
  isFinal: ({ atMs, recorded }: Overview, { at }) =>
    (at !== undefined || recorded !== undefined) && Date.now() - atMs > settledMs,
  async read({ at }, sources): Promise<Overview> {
    const { cluster } = sources
    const { saved } = cluster
    if (saved !== undefined) {
      const { fromMs, toMs } = saved
      return { ...(await readPast(sources, at ?? toMs)), recorded: { fromMs, toMs } }
    }
    return at === undefined || at > Date.now() - linesAfterMs ? cluster.overview() : readPast(sources, at)
  },
})

async function readPast({ cluster, eventLogs }: Sources, atMs: number): Promise<Overview> {
  const present = await cluster.overview()
  const nodes = Object.entries(present.nodes).map(([id, { url }]) => ({ id, url }))
  const [evidence, lines] = await Promise.all([
    gatherEvidence(present, { cluster, eventLogs }),
    eventLogs.notesBetween(nodes, atMs - linesBeforeMs, atMs + linesAfterMs),
  ])
  if (!eventLogs.isLoaded) throw new Unreadable(503, 'the recordings are still loading')
  const isLineless = cluster.saved?.isLineless ?? false
  const { history, links } = availabilityOf(evidence)
  const found = overviewAt({ present, past: history, disconnections: links, lines, isLineless }, atMs)
  if (found === undefined) throw new Unreadable(404, 'no recording covers this time')
  return found
}

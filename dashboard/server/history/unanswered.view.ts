/** How many requests a node had not answered when it died. Their clients lost their connections, and had to ask again. */
import { entriesOf, Recording, rootsOf } from '@synod/cluster/recording'
import { z } from 'zod'
import { recordedBy } from '../cluster/recorded.ts'
import { breather } from '../traces/yield.ts'
import { Unreadable, view } from '../views/view.ts'

/** By then, requests are refused. */
const longestMs = 10_000
/** The launcher notes the end of a process a little later. */
const noticedMs = 100
const mostDetail = 8 << 20

export const unanswered = view({
  query: z.strictObject({
    node: z.string(),
    /** The death, in Unix milliseconds. */
    at: z.coerce.number().nonnegative(),
  }),
  /** Without `count`, nothing is left of its recording. */
  async read({ node, at }, { cluster }): Promise<{ readonly count?: number }> {
    const recorded = await recordedBy(cluster, node)
    const time = { fromMs: at - longestMs, toMs: at + noticedMs }
    const { blocks, missing } = await recorded.blocks({ node, ...time }, mostDetail)
    if (missing.length > 0) throw new Unreadable(503, `The recording of ${node} is currently unavailable.`)
    const { entries, clocks } = entriesOf(blocks, time)
    const recording = await Recording.inSteps(entries, clocks, breather())
    return recording.lives.length === 0 ? {} : { count: unansweredIn(recording) }
  },
})

/** `recording`: of one node, until its death. */
export function unansweredIn(recording: Recording): number {
  return rootsOf(recording).filter(({ kind }) => kind === 'handled').length
}

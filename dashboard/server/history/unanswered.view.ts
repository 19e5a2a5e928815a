/** Counts the requests that were in flight when a node crashed. Their clients were disconnected, and had to retry. */
import { entriesOf, Recording, rootsOf } from '@synod/cluster/recording'
import { z } from 'zod'
import { mostDetail, recordedBy } from '../cluster/recorded.ts'
import { createYielder } from '../traces/yield.ts'
import { Unreadable, view } from '../views/view.ts'

/** Older requests have been rejected. */
const maxRequestMs = 10_000
/** The launcher records a process's exit slightly late. */
const exitDelayMs = 100

export const unanswered = view({
  query: z.strictObject({
    node: z.string(),
    /** The time of the crash, in Unix milliseconds. */
    at: z.coerce.number().nonnegative(),
  }),
  /** `count` is absent if the recording no longer covers the crash. */
  async read({ node, at }, { cluster }): Promise<{ readonly count?: number }> {
    const recorded = await recordedBy(cluster, node)
    const time = { fromMs: at - maxRequestMs, toMs: at + exitDelayMs }
    const { blocks, missing } = await recorded.blocks({ node, ...time }, mostDetail)
    if (missing.length > 0) throw new Unreadable(503, `The recording of ${node} is currently unavailable.`)
    const { entries, clocks } = entriesOf(blocks, time)
    const recording = await Recording.inSteps(entries, clocks, createYielder())
    return recording.lives.length === 0 ? {} : { count: unansweredIn(recording) }
  },
})

/** `recording`: one node's records up to its crash. */
export function unansweredIn(recording: Recording): number {
  return rootsOf(recording).filter(({ kind }) => kind === 'handled').length
}

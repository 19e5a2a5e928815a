/** Every request of some time as a dot: when it arrived, and how long it took. */

import { isServerError } from '@synod/cluster/recording'
import { z } from 'zod'
import { Unreadable, view } from '../views/view.ts'
import { thinned } from './thinned.ts'

export interface DotsView {
  /** Unix milliseconds, rounded to 10. */
  readonly atMs: readonly number[]
  readonly tookMs: readonly number[]
  /** The indexes of the requests that the cluster failed to serve. A 4xx response does not count. */
  readonly failed: readonly number[]
  /** How many requests a dot stands for. The slow ones are always all there. */
  readonly oneIn: number
}

const longestMs = 900_000

export const dots = view({
  query: z.strictObject({
    at: z.coerce.number().optional(),
    lastMs: z.coerce.number().min(1_000).default(300_000),
  }),
  everyMs: 4_000,
  async read({ at, lastMs }, { cluster, requests: followed }): Promise<DotsView> {
    if (lastMs > longestMs)
      throw new Unreadable(400, 'Individual requests are shown for ranges of up to 15 minutes.')
    const toMs = at ?? cluster.nowMs
    const known = await followed.between(toMs - lastMs, toMs)
    if (known === undefined)
      throw new Unreadable(404, 'Individual requests are no longer available for this range.')
    const { requests, oneIn } = thinned(
      known.map(one => ({ atMs: one.atMs, tookMs: one.tookMs, hasFailed: isServerError(one) })),
    )
    return {
      atMs: requests.map(({ atMs }) => Math.round(atMs / 10) * 10),
      tookMs: requests.map(({ tookMs }) => Number(tookMs.toPrecision(3))),
      failed: requests.flatMap(({ hasFailed }, index) => (hasFailed ? [index] : [])),
      oneIn,
    }
  },
})

/** The requests of some time, the longest or the newest first. */
import { outcomeOf } from '@synod/cli'
import { idOfRequest, isServerError, type Origin, type RequestQuery } from '@synod/cluster/recording'
import { z } from 'zod'
import { nameOfRequest } from '../../shared/request-names.ts'
import { view } from '../views/view.ts'
import { cursorOf, cursorPattern, newestFirst, pageBefore } from './paging.ts'
import type { Found, Requests } from './requests.ts'

export interface RequestRow {
  readonly trace: string
  readonly title: string
  readonly node: string
  /** `ok`, `503 unavailable`. */
  readonly ended: string
  readonly hasFailed: boolean
  /** Present if the cluster failed to serve it. */
  readonly isServerError?: true
  /** Present if an application caused it: `method`, `job`, or `internal` for Synod's background work. */
  readonly kind?: Origin['kind']
  readonly atMs: number
  readonly tookMs: number
}

export interface RequestsView {
  /** By span. */
  readonly requests: Readonly<Record<string, RequestRow>>
  /** How many there are in all. */
  readonly found: number
  /** Nodes whose part is missing. */
  readonly missing: readonly string[]
  /** With `order=newest`: the `before` of the next page. Absent on the last page. */
  readonly older?: string | undefined
}

const shown = 60

export const requests = view({
  query: z.strictObject({
    /** The end of the time. Left out: now. */
    at: z.coerce.number().optional(),
    lastMs: z.coerce.number().min(1_000).max(86_400_000).default(300_000),
    slowerThanMs: z.coerce.number().min(0).default(0),
    only: z.literal('failed').optional(),
    /** A key in their paths, such as that of an order. */
    about: z.string().min(1).max(1_000).optional(),
    /** The type of an actor or a run. It narrows the requests that the other filters have selected. */
    type: z.string().min(1).max(100).optional(),
    /** The name of an application's function, like `wallets.withdraw`. */
    function: z.string().min(1).max(200).optional(),
    order: z.enum(['longest', 'newest']).default('longest'),
    /** Continues a list of the newest after this cursor. `found` then counts only the page. */
    before: z.string().regex(cursorPattern).optional(),
  }),
  everyMs: 2_000,
  async read(
    { at, lastMs, slowerThanMs, only, about, type, function: name, order, before },
    { cluster, requests: known },
  ): Promise<RequestsView> {
    const toMs = at ?? cluster.nowMs
    const filter = {
      fromMs: toMs - lastMs,
      about,
      function: name,
      ...(only === 'failed' ? { failed: true } : { slowerThanMs }),
    }
    const { requests, found, missing, older } = await pageOf(
      known,
      { ...filter, toMs, order, limit: shown },
      before,
    )
    const rows = requests.map((request): [string, RequestRow] => {
      const { spanId, node, outcome, atMs, tookMs, origin } = request
      const hasFailed = outcome !== 'ok'
      const row = {
        trace: idOfRequest(request),
        title: nameOfRequest(request),
        node,
        hasFailed,
        atMs: Math.round(atMs),
      }
      return [
        spanId,
        {
          ...row,
          ...(isServerError(request) && { isServerError: true }),
          ...(origin && { kind: origin.kind }),
          ended: hasFailed ? outcomeOf(request) : 'ok',
          tookMs: Math.round(tookMs * 10) / 10,
        },
      ]
    })
    const matches = rows.filter(
      ([, { title }]) => type === undefined || title.startsWith(`${type}.`) || title.startsWith(`${type} `),
    )
    return {
      requests: Object.fromEntries(matches),
      found: found - rows.length + matches.length,
      missing,
      older,
    }
  },
})

async function pageOf(
  known: Requests,
  query: RequestQuery,
  before: string | undefined,
): Promise<Found & Pick<RequestsView, 'older'>> {
  if (before === undefined) {
    const first = await known.find(query)
    const last = query.order === 'newest' ? first.requests.toSorted(newestFirst)[shown - 1] : undefined
    return { ...first, older: last && cursorOf(last) }
  }
  const find = ({ toMs, limit }: RequestQuery): Promise<Found> =>
    known.find({ ...query, order: 'newest', toMs, limit })
  const page = await pageBefore({ find }, before, shown)
  return { ...page, found: page.requests.length }
}

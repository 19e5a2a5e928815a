/** `GET /admin/requests`: finds requests at the edge of this node, without sending whole recordings. */
import { setImmediate as nextRound } from 'node:timers/promises'
import { readBlocks } from '@synod/runtime/host'
import type { Context } from 'hono'
import { z } from 'zod'
import { type FoundRequests, RequestFinder, type RequestQuery } from '../../recording/find-requests.ts'
import { parse } from '../gateway/parse.ts'
import type { RecordingSource } from './recording.ts'

const maxRequests = 1_000
const ms = z.coerce.number().min(0)
const flag = z.enum(['true', 'false']).transform(text => text === 'true')
const query = z.strictObject({
  from: ms.default(0),
  to: ms.default(Number.MAX_SAFE_INTEGER),
  about: z.string().min(1).max(1_000).optional(),
  function: z.string().min(1).max(200).optional(),
  slowerThanMs: ms.optional(),
  failed: flag.default(false),
  order: z.enum(['longest', 'newest']).default('longest'),
  limit: z.coerce.number().int().min(1).max(maxRequests).default(100),
})

/** The requests of one node. */
export interface NodeRequests extends FoundRequests {
  /** Requests that ended before are listed only if their story was kept. Missing if none ended yet. */
  readonly sinceMs?: number
}

export async function findRequests(c: Context, recordings: RecordingSource): Promise<NodeRequests> {
  const { from: fromMs, to: toMs, ...others } = parse(query, c.req.query())
  const found = await search(recordings, { fromMs, toMs, ...others })
  for (const bytes of recordings.read('requests', 0, Number.MAX_SAFE_INTEGER)) {
    for (const { beganMs } of readBlocks(bytes)) return { ...found, sinceMs: beganMs }
  }
  return found
}

/** Kept requests are listed for longer than others. */
async function search(recordings: RecordingSource, asked: RequestQuery): Promise<FoundRequests> {
  const finder = new RequestFinder(asked)
  const { fromMs, toMs } = asked
  for (const name of ['kept', 'requests'] as const) {
    for (const bytes of recordings.read(name, fromMs, toMs)) {
      for (const block of readBlocks(bytes)) for (const request of block.requests()) finder.see(request)
      // Lets the node work after each block.
      await nextRound()
    }
  }
  return finder.result()
}

/** The unfinished sagas of an application. */
import { Failure, factsOf, listLimits, listSagas } from '@synod/cli'
import { z } from 'zod'
import { Unreadable, view } from '../views/view.ts'

export const sagas = view({
  /** With a limit of 0, only the counts. */
  query: z.strictObject({
    state: z.literal('stuck').optional(),
    limit: z.coerce.number().int().min(0).max(listLimits.max).default(listLimits.default),
  }),
  everyMs: 2_000,
  read: async (query, { cluster }) => listSagas(await cluster.running(), query).catch(unreadable),
})

export const runIdSchema = z.strictObject({ type: z.string().max(100), key: z.string().max(1_000) })

export function unreadable(error: unknown): never {
  throw error instanceof Failure
    ? new Unreadable(factsOf(error).isForbidden ? 403 : 503, error.message)
    : error
}

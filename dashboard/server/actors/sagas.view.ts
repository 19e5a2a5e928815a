/** The unfinished sagas of an application, and the status of one saga. */
import { Failure, listLimits, listSagas, readSaga } from '@synod/cluster/cli'
import { z } from 'zod'
import { Unreadable, view } from '../views/view.ts'
import { sagaView } from './saga.ts'

export const sagas = view({
  /** With a limit of 0, only the counts. */
  query: z.strictObject({
    state: z.literal('stuck').optional(),
    limit: z.coerce.number().int().min(0).max(listLimits.max).default(listLimits.default),
  }),
  everyMs: 2_000,
  read: async (query, { cluster }) => listSagas(await cluster.running(), query).catch(unreadable),
})

export const sagaIdSchema = z.strictObject({ type: z.string().max(100), key: z.string().max(1_000) })

export const saga = view({
  query: sagaIdSchema,
  everyMs: 2_000,
  read: async (id, { cluster }) =>
    sagaView((await readSaga(await cluster.running(), id).catch(unreadable)).saga),
})

export function unreadable(error: unknown): never {
  throw error instanceof Failure ? new Unreadable(503, error.message) : error
}

/** The view `story`: a request trace, by trace ID, transaction ID, or a key in the path, such as an order ID. */
import { Failure, follow, recordedName } from '@synod/cli'
import { z } from 'zod'
import { type RequestTrace, requestTraceOf } from '../../shared/request-trace/request-trace.ts'
import { around, maxDetailBytes, recordedBy } from '../cluster/recorded.ts'
import { Unreadable, view } from '../views/view.ts'
import { shownChanges } from './changed-rows.ts'

export const story = view({
  query: z.strictObject({
    id: z.string().min(1).max(1_000),
    /** The approximate time of the request, in Unix milliseconds. It speeds up the search. */
    near: z.coerce.number().nonnegative().optional(),
  }),
  everyMs: 3_000,
  isFinal: ({ isComplete }: RequestTrace) => isComplete,
  async read({ id, near }, { cluster }): Promise<RequestTrace> {
    const recorded = await recordedBy(cluster)
    try {
      const followed = await follow(recorded, recordedName(id), {
        near: around(cluster, near),
        maxDetailBytes,
      })
      const trace = requestTraceOf(followed, Date.now())
      // A saved recording has no node that would withhold its values.
      if (cluster.role === 'viewer') return { ...trace, changes: [], areValuesHidden: true }
      return { ...trace, changes: shownChanges(followed.trace.changes) }
    } catch (error) {
      if (error instanceof Failure) throw new Unreadable(404, error.message)
      throw error
    }
  },
})

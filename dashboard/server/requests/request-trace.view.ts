/** The story of one request, by the id of its trace or transaction, or by a key in its path, such as that of an order. */
import { Failure, follow, recordedName } from '@synod/cluster/cli'
import { z } from 'zod'
import { type Story, storyOf } from '../../shared/request-trace/request-trace.ts'
import { around, recordedBy } from '../cluster/recorded.ts'
import { Unreadable, view } from '../views/view.ts'

/** Of each node. Of busy nodes, only the stories that they kept are read, because this process has other work. */
const mostDetail = 8 << 20

export const story = view({
  query: z.strictObject({
    id: z.string().min(1).max(1_000),
    /** A moment near the request, in Unix milliseconds: it is found sooner. */
    near: z.coerce.number().nonnegative().optional(),
  }),
  everyMs: 3_000,
  isFinal: ({ isComplete }: Story) => isComplete,
  async read({ id, near }, { cluster }): Promise<Story> {
    const recorded = await recordedBy(cluster)
    try {
      return storyOf(
        await follow(recorded, recordedName(id), { near: around(cluster, near), mostDetail }),
        Date.now(),
      )
    } catch (error) {
      if (error instanceof Failure) throw new Unreadable(404, error.message)
      throw error
    }
  },
})

/** The queues of an application, its runs, and one run with a page of its history. */
import {
  countRuns,
  historyLimits,
  listQueues,
  listRuns,
  pollQueueDrain,
  type QueueDrain,
  type QueueStatus,
  readHistory,
  readRun,
  runStateFilters,
} from '@synod/cli'
import { z } from 'zod'
import { type SagaStep, type SagaView, sagaView, stepView } from '../actors/saga.ts'
import { runIdSchema, unreadable } from '../actors/sagas.view.ts'
import { view } from '../views/view.ts'

export interface QueueRow extends QueueStatus {
  /** Admitted attempts. Missing until there are two samples. */
  readonly perSecond?: number | undefined
}

export interface RunView extends SagaView {
  /** The end of the open attempts and waits. */
  readonly nowMs: number
  /** The finished operations of a workflow. The numbers are the first indexes of this page and its neighbours. */
  readonly history: {
    readonly steps: readonly SagaStep[]
    readonly from: number
    readonly previous?: number
    readonly next?: number
  }
}

const runsPerPage = 50

export const queues = view({
  query: z.strictObject({}),
  everyMs: 2_000,
  async read(
    _,
    { cluster, throughput },
  ): Promise<{ readonly queues: readonly QueueRow[]; readonly windowMs: number }> {
    const { queues } = await listQueues(await cluster.running()).catch(unreadable)
    const { windowMs, perSecond } = throughput.sample(queues, performance.now())
    return { queues: queues.map(queue => ({ ...queue, perSecond: perSecond.get(queue.name) })), windowMs }
  },
})

export const queueDrain = view({
  query: z.strictObject({ node: z.string().max(100), id: z.string().max(100) }),
  everyMs: 2_000,
  isFinal: ({ cancelled }: QueueDrain) => cancelled !== undefined,
  read: async (drain, { cluster }): Promise<QueueDrain> =>
    pollQueueDrain(await cluster.running(), drain).catch(unreadable),
})

export const runs = view({
  query: z.strictObject({
    type: z.string().max(100).optional(),
    state: z.enum(runStateFilters).optional(),
    prefix: z.string().min(1).max(1_000).optional(),
    lastMs: z.coerce.number().int().positive().optional(),
    /** `next` of the previous page. */
    after: z.string().max(4_000).optional(),
  }),
  everyMs: 2_000,
  async read({ lastMs, ...filter }, { cluster }) {
    const since = lastMs && Math.max(0, cluster.nowMs - lastMs)
    const page = await listRuns(await cluster.running(), { ...filter, since, limit: runsPerPage }).catch(
      unreadable,
    )
    return { ...page, nowMs: cluster.nowMs }
  },
})

export const runCounts = view({
  query: z.strictObject({}),
  everyMs: 2_000,
  read: async (_, { cluster }) => countRuns(await cluster.running()).catch(unreadable),
})

export const run = view({
  /** `from`: the index of the first operation. Default: the latest page. */
  query: runIdSchema.extend({ from: z.coerce.number().int().min(0).optional() }),
  everyMs: 2_000,
  async read({ from: requested, ...id }, { cluster }): Promise<RunView> {
    const found = await cluster.running()
    const { saga } = await readRun(found, id).catch(unreadable)
    const length = saga.workflow?.historyLength ?? 0
    // A restart or `continueAs` may have shortened the history.
    const isLatest = requested === undefined || requested >= length
    const read = async (start: number): Promise<SagaStep[]> => {
      // Operations that finished after the status was read are still open in it.
      const limit = Math.min(historyLimits.default, length - start)
      if (limit === 0 || saga.args === undefined) return []
      const query = { ...id, limit, ...(start > 0 && { after: start - 1 }) }
      return (await readHistory(found, query).catch(unreadable)).steps.map(stepView)
    }
    let from = isLatest ? Math.max(0, length - historyLimits.default) : requested
    let steps = await read(from)
    const hasMore = (): boolean => steps.length > 0 && from + steps.length < length
    // Large results shorten a page.
    const pageSize = hasMore() ? steps.length : historyLimits.default
    if (isLatest && hasMore()) {
      from = length - pageSize
      steps = await read(from)
    }
    return {
      ...sagaView(saga),
      nowMs: saga.endedAt ?? cluster.nowMs,
      history: {
        steps,
        from,
        ...(from > 0 && steps.length > 0 && { previous: Math.max(0, from - pageSize) }),
        ...(hasMore() && { next: from + steps.length }),
      },
    }
  },
})

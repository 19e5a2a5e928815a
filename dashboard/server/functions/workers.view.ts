/** The processes that run the work of an application. */
import { listWorkers, type WorkerStatus, workerName, workerTypes } from '@synod/cli'
import { z } from 'zod'
import { unreadable } from '../actors/sagas.view.ts'
import { view } from '../views/view.ts'

export interface WorkerRow extends Pick<WorkerStatus, 'id' | 'silentMs' | 'isGone'> {
  readonly name: string
  readonly types: string
}

export const workers = view({
  query: z.strictObject({}),
  everyMs: 2_000,
  async read(_, { cluster }): Promise<{ readonly workers: readonly WorkerRow[] }> {
    const list = await listWorkers(await cluster.running()).catch(unreadable)
    return { workers: list.workers.map(one => ({ ...one, name: workerName(one), types: workerTypes(one) })) }
  },
})

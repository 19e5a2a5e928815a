/** A BullMQ process. It deletes a job with its completion, so it never waits for a retention period. */

import { serve } from '../harness/processes.ts'
import { loadPackage } from '../peers/packages.ts'
import { type JobProcess, jobsPerProcess, payload, produce } from './job-load.ts'

interface BullQueue {
  add(name: string, data: object, options: object): Promise<unknown>
  getJobCounts(): Promise<Record<string, number>>
}

const { Queue, Worker } = loadPackage<{
  Queue: new (name: string, options: object) => BullQueue
  Worker: new (
    name: string,
    handler: () => Promise<void>,
    options: object,
  ) => { waitUntilReady(): Promise<unknown> }
}>('bullmq')

serve<string, JobProcess>(async path => {
  const connection = { path }
  const queue = new Queue('jobs', { connection })
  let handled = 0
  await new Worker('jobs', async () => void handled++, {
    connection,
    concurrency: jobsPerProcess,
  }).waitUntilReady()
  return {
    enqueue: seconds => produce(seconds, () => queue.add('send', payload, { removeOnComplete: true })),
    handled: async () => handled,
    isDrained: async () => Object.values(await queue.getJobCounts()).every(count => count === 0),
  }
})

/** A BullMQ process. It deletes a job with its completion, so it never waits for a retention period. */
import { randomUUID } from 'node:crypto'
import { setImmediate } from 'node:timers/promises'
import { serve } from '../harness/processes.ts'
import { loadPackage } from '../peers/packages.ts'
import {
  concurrency,
  delayMs,
  handle,
  handled,
  type JobProcess,
  jobOperations,
  type Payload,
  type PeerSettings,
  producerOf,
  takeLatenciesMs,
} from './job-load.ts'

interface BullQueue {
  add(name: string, data: object, options: object): Promise<unknown>
  addBulk(jobs: object[]): Promise<unknown>
  getJobCounts(): Promise<Record<string, number>>
}

const { Queue, Worker } = loadPackage<{
  Queue: new (name: string, options: object) => BullQueue
  Worker: new (
    name: string,
    handler: (job: { data: Payload }) => Promise<void>,
    options: object,
  ) => { waitUntilReady(): Promise<unknown> }
}>('bullmq')
const Redis =
  loadPackage<new (options: object) => { call(...command: unknown[]): Promise<unknown> }>('ioredis')

serve<PeerSettings, JobProcess>(async ({ url: path, count }) => {
  const connection = new Redis({ path, maxRetriesPerRequest: null })
  const queue = new Queue('jobs', { connection })
  const options = { connection: { path }, concurrency: concurrency / count }
  await new Worker('jobs', job => handle(job.data), options).waitUntilReady()
  let nextWait: Promise<unknown> | undefined
  /** Waits for the disk of a replica. The enqueues that return together share one wait. */
  const replicate = (): Promise<unknown> =>
    (nextWait ??= setImmediate().then(() => {
      nextWait = undefined
      return connection.call('WAITAOF', 1, 1, 0)
    }))
  const durable = (added: Promise<unknown>): Promise<unknown> => (count === 1 ? added : added.then(replicate))
  const opts = { removeOnComplete: true }
  const add = (data: Payload, jobOptions: object = opts): Promise<unknown> =>
    durable(queue.add('send', data, jobOptions))
  return {
    produce: producerOf(count, {
      ...jobOperations(add, list => durable(queue.addBulk(list.map(data => ({ name: 'send', data, opts }))))),
      key: data => add(data, { ...opts, jobId: randomUUID() }),
      delay: data => add(data, { ...opts, delay: delayMs }),
    }),
    handled,
    takeLatenciesMs,
    isDrained: async () => Object.values(await queue.getJobCounts()).every(jobs => jobs === 0),
  }
})

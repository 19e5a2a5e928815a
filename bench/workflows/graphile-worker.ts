/** A Graphile Worker process that fetches and completes jobs in batches. It deletes a job with its completion. */
import pg from 'pg'
import { serve } from '../harness/processes.ts'
import { loadPackage } from '../peers/packages.ts'
import {
  concurrency,
  handle,
  handled,
  type JobProcess,
  jobOperations,
  type PeerSettings,
  poolSize,
  producerOf,
  takeLatenciesMs,
} from './job-load.ts'

interface Runner {
  stop(): Promise<void>
}

const { run, makeWorkerUtils, Logger } = loadPackage<{
  run(options: object): Promise<Runner>
  makeWorkerUtils(options: object): Promise<{
    addJob(task: string, payload: object): Promise<unknown>
    addJobs(jobs: object[]): Promise<unknown>
  }>
  Logger: new (factory: () => () => void) => object
}>('graphile-worker')

serve<PeerSettings, JobProcess>(async ({ url, count }) => {
  const pgPool = new pg.Pool({ connectionString: url, max: poolSize, idleTimeoutMillis: 0 })
  // Graphile Worker requires these listeners.
  pgPool.on('error', console.error).on('connect', client => client.on('error', console.error))
  const logger = new Logger(() => () => undefined)
  const utils = await makeWorkerUtils({ pgPool, logger })
  const operations = jobOperations(
    payload => utils.addJob('jobs', payload),
    list => utils.addJobs(list.map(payload => ({ identifier: 'jobs', payload }))),
  )
  const batching = { localQueue: { size: 500 }, completeJobBatchDelay: 0, failJobBatchDelay: 0 }
  let current: { readonly concurrentJobs: number; readonly runner: Runner } | undefined
  return {
    async produce(load) {
      // Only handlers that wait need many workers. The workload changes in a warm-up round.
      const concurrentJobs = load.workload === 'wait' ? concurrency / count : 24
      if (current?.concurrentJobs !== concurrentJobs) {
        await current?.runner.stop()
        const preset = { worker: { ...batching, concurrentJobs } }
        const runner = await run({
          pgPool,
          logger,
          preset,
          noHandleSignals: true,
          taskList: { jobs: handle },
        })
        current = { concurrentJobs, runner }
      }
      return producerOf(count, operations)(load)
    },
    handled,
    takeLatenciesMs,
    isDrained: async () =>
      (await pgPool.query('SELECT 1 FROM graphile_worker._private_jobs LIMIT 1')).rowCount === 0,
  }
})

/** A pg-boss process, configured for throughput. With its defaults, a worker fetches one job every two seconds. */
import { serve } from '../harness/processes.ts'
import { loadPackage } from '../peers/packages.ts'
import {
  concurrency,
  handle,
  handled,
  type JobProcess,
  jobOperations,
  type Payload,
  type PeerSettings,
  poolSize,
  producerOf,
} from './job-load.ts'

interface Boss {
  start(): Promise<unknown>
  createQueue(name: string): Promise<void>
  send(name: string, data: object): Promise<unknown>
  insert(name: string, jobs: object[]): Promise<unknown>
  work(name: string, options: object, handler: (jobs: { data: Payload }[]) => Promise<void>): Promise<string>
  notifyWorker(id: string): void
  getDb(): { executeSql(text: string): Promise<{ rows: unknown[] }> }
}

const { PgBoss } = loadPackage<{ PgBoss: new (options: object) => Boss }>('pg-boss')

serve<PeerSettings, JobProcess>(async ({ url, count }) => {
  const boss = new PgBoss({ connectionString: url, max: poolSize, idleTimeoutMillis: 0 })
  await boss.start()
  await boss.createQueue('jobs')
  // NOTIFY stays off, because PostgreSQL serializes the commits that use it.
  const options = { batchSize: concurrency / count, burstWhenBatchFull: true, pollingIntervalSeconds: 0.5 }
  const worker = await boss.work('jobs', options, async jobs => {
    await Promise.all(jobs.map(job => handle(job.data)))
  })
  const operations = jobOperations(
    data => boss.send('jobs', data),
    list =>
      boss.insert(
        'jobs',
        list.map(data => ({ data })),
      ),
  )
  return {
    produce: producerOf(count, operations),
    handled() {
      // The last jobs of a round must not wait for the next poll.
      boss.notifyWorker(worker)
      return handled()
    },
    async isDrained() {
      // The maintenance of pg-boss also deletes in bulk, but a round must not wait for its next interval.
      await boss.getDb().executeSql("DELETE FROM pgboss.job WHERE name = 'jobs' AND completed_on IS NOT NULL")
      return (
        (await boss.getDb().executeSql("SELECT 1 FROM pgboss.job WHERE name = 'jobs' LIMIT 1")).rows
          .length === 0
      )
    },
  }
})

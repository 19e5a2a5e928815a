/** A pg-boss process, configured for throughput. With its defaults, a worker fetches one job every two seconds. */

import { serve } from '../harness/processes.ts'
import { loadPackage } from '../peers/packages.ts'
import {
  type JobProcess,
  jobsPerProcess,
  payload,
  produce,
  producersPerProcess,
  retentionSeconds,
} from './job-load.ts'

interface Boss {
  start(): Promise<unknown>
  createQueue(name: string): Promise<void>
  send(name: string, data: object): Promise<unknown>
  work(name: string, options: object, handler: (jobs: unknown[]) => Promise<void>): Promise<string>
  notifyWorker(id: string): void
  getDb(): { executeSql(text: string): Promise<{ rows: unknown[] }> }
}

const { PgBoss } = loadPackage<{ PgBoss: new (options: object) => Boss }>('pg-boss')

serve<string, JobProcess>(async connectionString => {
  // Neither a producer nor the worker waits for a connection.
  const boss = new PgBoss({ connectionString, max: producersPerProcess + 3, idleTimeoutMillis: 0 })
  await boss.start()
  await boss.createQueue('jobs')
  let handled = 0
  // NOTIFY stays off, because PostgreSQL serializes the commits that use it.
  const options = { batchSize: jobsPerProcess, burstWhenBatchFull: true, pollingIntervalSeconds: 0.5 }
  const worker = await boss.work('jobs', options, async jobs => {
    handled += jobs.length
  })
  // The maintenance of pg-boss also deletes in bulk, but a round must not wait for its next interval.
  const expire = `DELETE FROM pgboss.job WHERE name = 'jobs' AND completed_on < now() - interval '${retentionSeconds}s'`
  const remaining = "SELECT 1 FROM pgboss.job WHERE name = 'jobs' LIMIT 1"
  return {
    enqueue: seconds => produce(seconds, () => boss.send('jobs', payload)),
    async handled() {
      // The last jobs of a round must not wait for the next poll.
      boss.notifyWorker(worker)
      return handled
    },
    async isDrained() {
      await boss.getDb().executeSql(expire)
      return (await boss.getDb().executeSql(remaining)).rows.length === 0
    },
  }
})

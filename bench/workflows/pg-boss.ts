/** A pg-boss process, tuned for each measurement. With its defaults, a worker fetches one job every two seconds. */
import { randomUUID } from 'node:crypto'
import { serve } from '../harness/processes.ts'
import { loadPackage } from '../peers/packages.ts'
import {
  accounts,
  concurrency,
  delayMs,
  handle,
  handled,
  type JobProcess,
  jobOperations,
  type Payload,
  type PeerSettings,
  poolSize,
  producerOf,
  queueKeys,
  randomKey,
  takeLatenciesMs,
} from './job-load.ts'

interface Database {
  executeSql(text: string, values?: unknown[]): Promise<{ rows: unknown[] }>
}

interface Boss {
  start(): Promise<unknown>
  createQueue(name: string, options: object): Promise<void>
  send(name: string, data: object, options?: object): Promise<unknown>
  insert(name: string, jobs: object[]): Promise<unknown>
  work(name: string, options: object, handler: (jobs: { data: Payload }[]) => Promise<void>): Promise<string>
  offWork(name: string): Promise<void>
  notifyWorker(id: string): void
  getDb(): Database & { beginTransaction(): Promise<{ db: Database; commit(): Promise<void> }> }
}

const { PgBoss } = loadPackage<{ PgBoss: new (options: object) => Boss }>('pg-boss')

serve<PeerSettings, JobProcess>(async ({ url, count, tuning }) => {
  // NOTIFY saves the wait for a poll, but limits the throughput: PostgreSQL serializes the commits that use it.
  const notify = tuning === 'latency'
  const boss = new PgBoss({
    connectionString: url,
    max: poolSize,
    idleTimeoutMillis: 0,
    useListenNotify: notify,
  })
  await boss.start()
  await boss.createQueue('jobs', { notify })
  const options = { batchSize: concurrency / count, burstWhenBatchFull: true, pollingIntervalSeconds: 0.5 }
  // A worker ignores groups unless it limits them. This limit is never reached, because Synod's keys have none.
  const work = (hasGroups: boolean): Promise<string> =>
    boss.work('jobs', { ...options, ...(hasGroups && { groupConcurrency: concurrency }) }, async jobs => {
      await Promise.all(jobs.map(job => handle(job.data)))
    })
  let worker = { hasGroups: false, id: await work(false) }
  const produce = producerOf(count, {
    ...jobOperations(
      data => boss.send('jobs', data),
      list =>
        boss.insert(
          'jobs',
          list.map(data => ({ data })),
        ),
    ),
    key: data => boss.send('jobs', data, { id: randomUUID() }),
    delay: data => boss.send('jobs', data, { startAfter: delayMs / 1_000 }),
    'queue-key': data => boss.send('jobs', data, { group: { id: randomKey(queueKeys) } }),
    async transaction(data) {
      const { db, commit } = await boss.getDb().beginTransaction()
      await db.executeSql('UPDATE accounts SET n = n + 1 WHERE id = $1', [randomKey(accounts)])
      await boss.send('jobs', data, { db })
      await commit()
    },
  })
  return {
    async produce(load) {
      // Groups would slow the fetches of the other workloads. The workload changes in a warm-up round.
      const hasGroups = load.workload === 'queue-key'
      if (worker.hasGroups !== hasGroups) {
        await boss.offWork('jobs')
        worker = { hasGroups, id: await work(hasGroups) }
      }
      return produce(load)
    },
    handled() {
      // The last jobs of a round must not wait for the next poll.
      if (!notify) boss.notifyWorker(worker.id)
      return handled()
    },
    takeLatenciesMs,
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

/** Jobs that the previous release and the current code take over from each other. Those that change an account must do so once. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { expectClusterVersion, finalize } from './club.fixture.ts'
import {
  connectTo,
  expectCreditedOnce,
  expectJobState,
  expectJobsFinish,
  startDepot,
} from './depot.fixture.ts'
import type { JobName } from './depot.ts'
import { type Depot, idleJobs, payment, schedulesOf, startJob, writeJobs } from './depot-jobs.ts'
import { depotToday, officeOf } from './offices.ts'
import { previousSources } from './previous.fixture.ts'
import { previous } from './released.ts'

async function releasedDepot(): Promise<{ readonly released: string; readonly data: string }> {
  const source = await previousSources()
  return { released: officeOf(source, depotToday), data: join(source, 'data') }
}

test('[LV1, LV2] jobs survive a rolling upgrade, a rollback, and finalization', async () => {
  const { released, data } = await releasedDepot()
  let program = released
  const depot = await startDepot(data, 3, { replicas: 3, leaseMs: 20_000 }, () => program)
  const { app, provider } = depot
  const throughout = await writeJobs(depot, 'throughout', idleJobs)
  const busy: JobName[] = []

  const steps = [
    ['mixed', depotToday, ['n1']],
    ['upgraded', depotToday, ['n2', 'n3']],
    ['rolled-back', released, app.names],
    ['upgraded-again', depotToday, app.names],
  ] as const
  for (const [batch, next, names] of steps) {
    // The previous release writes the batch, and the next one finishes it.
    const jobs = await writeJobs(depot, batch, idleJobs)
    program = next
    for (const name of names) {
      busy.push(...(await startRefunds(depot, `${batch}-${name}`)))
      await app.stop('SIGKILL', name)
      await app.start(name)
    }
    await expectJobsFinish(depot, jobs)
    await expectClusterVersion(app, previous.clusterVersion)
  }
  const last = await writeJobs(depot, 'finalized', idleJobs)
  busy.push(...(await startRefunds(depot, 'finalized')))
  await finalize(app)
  await expectJobsFinish(depot, [...throughout, ...last])

  for (const run of busy) {
    await expectJobState(app, run, 'completed')
    await expectCreditedOnce(app, run.key)
    // A crash can repeat a call, but only with the same idempotency key.
    const keys = provider.takeCalls(run.key).map(call => call.key)
    expect(new Set(keys)).toEqual(new Set([`refunds/${run.key}/run`]))
  }
  await app.verified()
})

/** Starts more jobs than their queue admits at once. */
function startRefunds({ app }: Depot, batch: string): Promise<JobName[]> {
  return Promise.all(Array.from({ length: 12 }, (_, at) => startJob(app, 'refunds', `${batch}-${at}`)))
}

test('[LV19] a released worker and a current one finish the jobs of each other, until the finalization', async () => {
  const { released, data } = await releasedDepot()
  let program = released
  const members = await startDepot(data, 1, { worker: false }, () => program)
  await expectClusterVersion(members.app, previous.clusterVersion)
  await members.app.stop('SIGTERM')
  program = depotToday
  await members.app.start()

  const first = await connectTo(members, released)
  const ofRelease = await writeJobs(first, 'released', idleJobs)
  await first.app.stop('SIGTERM')
  const second = await connectTo(members, depotToday)
  await expectJobsFinish(second, ofRelease)
  const ofCurrent = await writeJobs(second, 'current', idleJobs)
  await second.app.stop('SIGTERM')

  const worker = await connectTo(members, released)
  await expectJobsFinish(worker, ofCurrent)

  // A member sets the schedule, and only the released worker can run its jobs.
  const schedule = { type: 'flyers', name: 'often', cron: '* * * * * *' } as const
  await members.app.call(0, '/schedule', { ...schedule, args: { order: 'often', ...payment } })
  const keys = (): string[] => members.provider.calls.map(call => call.key)
  await expect.poll(() => keys().length).toBeGreaterThan(1)
  expect(await schedulesOf(worker.app)).toMatchObject([schedule])
  expect(await worker.app.call(0, '/unschedule', schedule)).toBe(true)
  expect(keys(), 'each date runs once').toEqual([...new Set(keys())])

  // A paused client does not delay the finalization.
  worker.app.signal('SIGSTOP', 'n1')
  await finalize(members.app)
  worker.app.signal('SIGCONT', 'n1')
  await expect(startJob(worker.app, 'refunds', 'late')).rejects.toThrow('upgrade its synod package')
  await members.app.verified()
})

/** Workflows and queued jobs that two releases take over from each other. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { expectClusterVersion, finalize } from './club.fixture.ts'
import { officeOf, studioToday } from './offices.ts'
import { previousSources } from './previous.fixture.ts'
import { previous } from './released.ts'
import { expectBlockedJobsRun, expectFilmsFinish, expectOutboxDrains, startStudio } from './studio.fixture.ts'
import { blockedFilms, idleFilms, type Studio, untilState, writeFilms } from './studio-films.ts'
import { job, writeBlockedJobs, writeOutbox } from './studio-jobs.ts'

test('[LV1, LV2] workflows and queues survive a rolling upgrade, a rollback, and finalization', async () => {
  const source = await previousSources()
  const released = officeOf(source, studioToday)
  const data = join(source, 'data')
  let program = released
  const studio = await startStudio(data, 3, { replicas: 3, deployment: 1, leaseMs: 20_000 }, () => program)
  const { app, provider } = studio
  await writeBlockedJobs(studio)
  const throughout = await writeFilms(studio, 'throughout', { ...idleFilms, ...blockedFilms })
  const busy: string[] = []

  const steps = [
    ['mixed', studioToday, ['n1']],
    ['upgraded', studioToday, ['n2', 'n3']],
    ['rolled-back', released, app.names],
    ['upgraded-again', studioToday, app.names],
  ] as const
  for (const [batch, next, names] of steps) {
    program = next
    await expectSurvives(studio, batch, async () => {
      for (const name of names) {
        busy.push(...(await startJobs(studio, `${batch}-${name}`)))
        await app.stop('SIGKILL', name)
        await app.start(name)
      }
    })
    await expectClusterVersion(app, previous.clusterVersion)
  }
  await expectSurvives(studio, 'finalized', () => finalize(app))

  for (const key of busy) {
    await untilState(app, job(key), 'completed')
    expect(await app.call(0, '/ledger', { key }), key).toEqual(['finished'])
    // A crash can repeat a call, but only with the same idempotency key.
    expect(new Set(provider.takeCalls(key).map(call => call.key))).toEqual(new Set([`jobs/${key}/work#1`]))
  }
  await app.stop('SIGTERM')
  const deployed = await startStudio(data, 3, { replicas: 3 })
  await Promise.all([expectFilmsFinish(deployed, throughout), expectBlockedJobsRun(deployed)])
  await deployed.app.verified()
})

/** Writes a batch, runs `change`, and then finishes the batch. */
async function expectSurvives(studio: Studio, batch: string, change: () => Promise<void>): Promise<void> {
  const [films] = await Promise.all([writeFilms(studio, batch, idleFilms), writeOutbox(studio, batch)])
  await change()
  await Promise.all([expectFilmsFinish(studio, films), expectOutboxDrains(studio, batch)])
}

/** Starts more jobs than their queue admits at once, and returns their keys. */
async function startJobs({ app }: Studio, tenant: string): Promise<string[]> {
  const keys = Array.from({ length: 30 }, (_, at) => `${tenant}-${at}`)
  await Promise.all(
    keys.map((key, member) => app.call(member, '/start', { ...job(key), args: { queue: 'load', tenant } })),
  )
  return keys
}

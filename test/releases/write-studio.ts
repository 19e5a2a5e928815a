/** Runs studio.ts on a released library, and kills it while it has open workflows and waiting jobs. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import type { SagaStatus } from '@synod/library'
import { writtenAt } from './club-data.ts'
import type { ConfirmedByStudio } from './confirmed.ts'
import { Offices, officeOf, studioToday } from './offices.ts'
import { Provider } from './provider.ts'
import { assertMarkers, checkpointed, logOnly, removeRecordings } from './stored-files.ts'
import type { StudioSettings } from './studio.ts'
import { blockedFilms, datedFilms, hangingFilms, idleFilms, type Studio, writeFilms } from './studio-films.ts'
import { writeBlockedJobs, writeHangingJob, writeOutbox } from './studio-jobs.ts'

/** For the last processes of a writer. A test waits for the rest of this lease before it takes over the calls in progress. */
export const shortLease = { leaseMs: 4_000 } as const

/** A lease that expired on an overloaded machine would leave its run in another state. */
export async function writerSettings(provider: Provider): Promise<StudioSettings> {
  return {
    provider: await provider.listen(),
    deployment: 1,
    leaseMs: 120_000,
    clockOffsetMs: writtenAt - Date.now(),
  }
}

/** `inBetween` runs when the idle workflows and the outbox exist, and restarts the processes. */
export async function writeOpenRuns(
  first: Studio,
  inBetween: () => Promise<Studio>,
): Promise<ConfirmedByStudio> {
  const idle = await writeFilms(first, 'open', idleFilms)
  await writeOutbox(first, 'open')
  const second = await inBetween()
  await writeBlockedJobs(second)
  await writeHangingJob(second)
  return {
    films: [
      ...idle,
      ...(await writeFilms(second, 'open', { ...blockedFilms, ...hangingFilms, ...datedFilms })),
    ],
  }
}

/** On an overloaded machine, the short lease can end, which leaves the calls in progress in a backoff. */
export async function assertLeaseHeld(app: Offices): Promise<void> {
  const { steps } = (await app.call(0, '/status', { type: 'jobs', key: 'holder' })) as SagaStatus
  assert.ok(
    steps.every(({ failedAttempts }) => failedAttempts === 0),
    'the lease of the holder has ended',
  )
}

/** `data/backup.synod` has the same runs as the folders. */
export async function writeStudio(source: string, data: string): Promise<ConfirmedByStudio> {
  const program = officeOf(source, studioToday)
  const provider = new Provider({})
  const settings = { ...(await writerSettings(provider)), replicas: 3 }
  let app = new Offices(() => program, data, settings)
  try {
    await app.start()
    await app.call(0, '/append', { key: 'markers', entry: checkpointed })
    const confirmed = await writeOpenRuns({ app, provider }, async () => {
      // A shutdown empties the write-ahead logs, which would otherwise be most of the archive.
      await app.stop('SIGTERM')
      app = new Offices(() => program, data, { ...settings, ...shortLease })
      await app.start()
      return { app, provider }
    })
    await app.call(0, '/backup', { file: join(data, 'backup.synod') })
    await app.call(0, '/append', { key: 'markers', entry: logOnly })
    await assertLeaseHeld(app)
    await app.stop('SIGKILL')
    assertMarkers(data, '*')
    for (const name of app.names) removeRecordings(join(data, name))
    return confirmed
  } finally {
    await app.stop('SIGKILL')
    provider.close()
  }
}

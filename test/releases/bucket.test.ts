/** The timelines in the bucket of a release, and their continuation by the current code. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { newestClusterVersion } from '@synod/runtime/host'
import { describe, expect, onTestFinished, test } from 'vitest'
import { release } from '../../cluster/src/config/release.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { cli } from '../processes/cluster.fixture.ts'
import { type Machine, Platform } from '../processes/disposable.fixture.ts'
import { named } from './archives.fixture.ts'
import { latestMarkers, markersOf, openBucket } from './bucket.fixture.ts'
import { finalize } from './club.fixture.ts'
import { outputOf } from './commands.ts'
import { MockBucket } from './mock-bucket.ts'
import { officeOf, secret, studioToday } from './offices.ts'
import { previousSources } from './previous.fixture.ts'
import { previous, previousCommit } from './released.ts'
import { startStudio } from './studio.fixture.ts'
import type { Studio } from './studio-films.ts'

async function markAndLeave({ app }: Studio, entry: string): Promise<void> {
  await app.call(0, '/append', { key: 'markers', entry })
  await app.stop('SIGTERM')
}

describe.each(named('bucket'))('%s', name => {
  test('[BU80, BU90] the CLI lists the same restore points as the release, and verifies each timeline', async () => {
    const { confirmed, source } = await openBucket(name)
    const where = [source.restore, '--identity', source.identity]
    expect(JSON.parse(await outputOf(cli('backup', '--list', ...where, '--json')))).toMatchObject(
      confirmed.ranges,
    )
    for (const timeline of ['original', confirmed.abandonedTimeline, 'latest'])
      await outputOf(cli('verify', ...where, '--timeline', timeline))
  })

  test('[HD19] the options of the last restore of the release do not take effect again', async () => {
    const { data, confirmed, source } = await openBucket(name)
    const { backup, forkAt: at, abandonedTimeline: timeline } = confirmed
    const options = { ...source, backup, at, timeline }
    await markAndLeave(await startStudio(join(data, 'a'), 1, options), 'a')
    expect(await markersOf(await startStudio(join(data, 'b'), 1, options))).toEqual([...latestMarkers, 'a'])
  })

  test('[HD18, BU89] further restores lose no write, and keep the abandoned timeline', async () => {
    const { data, confirmed, source } = await openBucket(name)
    const expected = [...latestMarkers]
    for (const machine of ['a', 'b', 'c']) {
      const studio = await startStudio(join(data, machine), 1, {
        ...source,
        backup: { ...confirmed.backup, keep: 1 },
      })
      expect(await markersOf(studio)).toEqual(expected)
      await markAndLeave(studio, machine)
      expected.push(machine)
    }
    const drill = await startStudio(join(data, 'drill'), 1, {
      ...source,
      timeline: confirmed.abandonedTimeline,
    })
    expect(await markersOf(drill)).toEqual(['first', 'second', 'third', 'abandoned'])
  })

  test('the last writer continues its prefix from its own folder', async () => {
    const { data, confirmed, source } = await openBucket(name)
    const settings = { ...source, backup: confirmed.backup }
    await markAndLeave(await startStudio(data, 1, settings), 'upgraded')
    const restored = await startStudio(join(data, 'a'), 1, settings)
    expect(await markersOf(restored)).toEqual([...latestMarkers, 'upgraded'])
  })
})

test('[LV5, HD17] the prefix stays restorable through an upgrade, a rollback and finalization', async () => {
  const checkout = await previousSources()
  const { data, confirmed, source } = await openBucket(`${previousCommit}-bucket.tar.br`)
  const settings = { ...source, backup: confirmed.backup }
  await markAndLeave(await startStudio(data, 1, settings), 'upgraded')

  const released = await startStudio(join(data, 'a'), 1, settings, () => officeOf(checkout, studioToday))
  await markAndLeave(released, 'rolled back')

  const upgraded = await startStudio(join(data, 'a'), 1, settings)
  await finalize(upgraded.app)
  await markAndLeave(upgraded, 'finalized')

  const restored = await startStudio(join(data, 'b'), 1, settings)
  expect(await markersOf(restored)).toEqual([...latestMarkers, 'upgraded', 'rolled back', 'finalized'])
  await restored.app.verified()
})

test('[BU106, HD24] on disposable machines, the previous release can take over again until the upgrade is finalized', async () => {
  const checkout = await previousSources()
  const folder = mkdtempSync(join(tmpdir(), 'synod-bucket-'))
  const bucket = new MockBucket(folder)
  await bucket.listen()
  onTestFinished(() => {
    bucket.close()
    rmSync(folder, { recursive: true })
  })
  const platform = new Platform('s3://backups/app')
  const backup = { ...platform.options.backup, leaseMs: 10_000, handover: true }
  platform.options = { ...platform.options, backup, secret, deadlineMs: 120_000 }
  const released = join(checkout, 'library/src/index.ts')
  const port = await freeBasePort()
  const urlOf = (at: number): string => `http://127.0.0.1:${port + at}/_synod`
  const clusterVersionOf = async (at: number): Promise<number> =>
    ((await (await asOwner(`${urlOf(at)}/admin/level`)).json()) as { level: number }).level
  const launch = (library: string | undefined, at: number): Machine => {
    platform.library = library
    return platform.launch({}, port + at)
  }
  const replace = async (old: Machine, library: string | undefined, at: number): Promise<Machine> => {
    await platform.whenStored()
    const next = await platform.write(launch(library, at))
    expect(await old.send('late')).toContain('handed its data over')
    expect(await old.stop(), old.stderr).toBe(0)
    return next
  }

  const original = await platform.write(launch(released, 0))
  const upgraded = await replace(original, undefined, 1)
  expect(await clusterVersionOf(1)).toBe(previous.clusterVersion)
  const rolledBack = await replace(upgraded, released, 2)
  const current = await replace(rolledBack, undefined, 3)
  expect(await clusterVersionOf(3)).toBe(previous.clusterVersion)
  await expect.poll(() => cli('upgrade', '--confirm', '--url', urlOf(3))).toMatchObject({ code: 0 })
  await expect.poll(() => clusterVersionOf(3)).toBe(newestClusterVersion)

  const tooOld = launch(released, 4)
  const exited = tooOld.whenExited()
  // The pause limits the size of the journal.
  for (; tooOld.isRunning(); await sleep(200)) await platform.write(current)
  expect([await exited, tooOld.stderr]).toEqual([
    1,
    expect.stringContaining(`needs Synod ${release} or later`),
  ])
  await replace(current, undefined, 5)
  expect(await clusterVersionOf(5)).toBe(newestClusterVersion)
})

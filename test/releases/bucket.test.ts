/** The timelines in the bucket of a release, and their continuation by the current code. */
import { globSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { supports } from '@synod/runtime/protocol'
import { describe, expect, onTestFinished, test } from 'vitest'
import { cli } from '../processes/cluster.fixture.ts'
import { commitOf, named } from './archives.fixture.ts'
import { latestMarkers, markersOf, openBucket } from './bucket.fixture.ts'
import { finalize } from './club.fixture.ts'
import { outputOf } from './commands.ts'
import { officeOf, studioToday } from './offices.ts'
import { checkOut, releases } from './released.ts'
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

  test('[HD17] the prefix has a head if the release had cluster version 5', async () => {
    const { data } = await openBucket(name)
    const records = globSync(join(data, 'bucket/studio/*-head/*'))
    expect(records.length > 0).toBe(supports(releases[commitOf(name)].clusterVersion, 'backupHead'))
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

  test('[LV5, HD17] the prefix stays restorable through an upgrade, a rollback and finalization', async () => {
    const checkout = await checkOut(commitOf(name))
    onTestFinished(() => rmSync(checkout, { recursive: true }))
    const { data, confirmed, source } = await openBucket(name)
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
})

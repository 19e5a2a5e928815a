/** Restores the scheduled backups that released commits wrote, and compares them with what clients had been told. */
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { parseExport } from '../../cli/src/export/export.fixture.ts'
import { cli } from '../processes/cluster.fixture.ts'
import { commitOf, opened } from './archives.fixture.ts'
import { latestMarkers, markersOf, openBucket } from './bucket.fixture.ts'
import { expectClubRestoresEarlierPoint } from './club.fixture.ts'
import { expectAcknowledged, expectWritable, startCluster } from './cluster.fixture.ts'
import { outputOf } from './commands.ts'
import type { ConfirmedByBackup } from './confirmed.ts'
import { releases } from './released.ts'
import { send, sendAll } from './requests.ts'
import { expectStudioResumes, startStudio } from './studio.fixture.ts'
import {
  expectReadReplica,
  expectRestoredTokens,
  expectTokensAfterRestore,
  expectVr,
} from './version3.fixture.ts'

/** `named` selects the archives of a kind. */
export function testBackups(named: (kind: string) => string[]): void {
  test.each(named('backup'))('one node restores an earlier restore point of %s', async name => {
    const { data, confirmed } = await opened<ConfirmedByBackup>(name)
    const { earlier, latest } = confirmed
    await outputOf(cli('verify', data, '--at', earlier.at))
    const options = ['--restore', data, '--at', earlier.at, '--nodes', '1']
    const cluster = await startCluster(join(dirname(data), 'restored'), ...options)
    await expectAcknowledged(cluster, earlier)

    // Idempotency keys from after the restore point are unknown, so these writes execute and lead to the latest state.
    await sendAll(cluster.url(0), latest.retries.slice(earlier.retries.length))
    for (const read of latest.reads) {
      const { version: _, ...answer } = read.answer as Readonly<Record<string, unknown>>
      expect(await send(cluster.url(0), read), read.path).toMatchObject({ ...read, answer })
    }
    if (confirmed.readReplica !== undefined) {
      await expectVr(cluster)
      if (releases[commitOf(name)].clusterVersion < 4) await expectTokensAfterRestore(cluster.url(0))
      else await expectRestoredTokens(cluster)
      // A restored cluster has no read replicas.
      await outputOf(cluster.cli('join', '--read-replica'))
      await expectReadReplica(cluster, 'n2')
    }
    await cluster.verified()
  })

  test.each(named('backup'))('three nodes restore the latest state of %s', async name => {
    const { data, confirmed } = await opened<ConfirmedByBackup>(name)
    const cluster = await startCluster(join(dirname(data), 'restored'), '--restore', data, '--nodes', '3')
    await expectAcknowledged(cluster, confirmed.latest)
    await expectWritable(cluster, '/kv/kv/written-later')
    if (confirmed.readReplica !== undefined) await expectVr(cluster)
    await cluster.verified()
  })

  test.each(named('backup'))('exports of %s have the values of their restore points', async name => {
    const { data, confirmed } = await opened<ConfirmedByBackup>(name)
    for (const { at, reads } of [confirmed.earlier, confirmed.latest]) {
      const rows = parseExport(await outputOf(cli('export', data, '--at', at, '--timeline', 'original')))
      const byPath = new Map(rows.map(row => [`/kv/${row.keyspace}/${row.key}`, row]))
      const gets = reads.filter(({ path }) => /^\/kv\/\w+\//.test(path))
      expect(gets).not.toEqual([])
      for (const { path, status, answer } of gets) {
        if (status === 404) expect(byPath.has(path), path).toBe(false)
        else expect(byPath.get(path), path).toMatchObject(answer as object)
      }
    }
  })

  test.each(named('club'))(
    'five members restore an earlier restore point of %s',
    expectClubRestoresEarlierPoint,
  )

  test.each(named('bucket'))(
    '[HD18] an empty machine resumes the latest timeline of %s automatically',
    async name => {
      const { data, confirmed, source } = await openBucket(name)
      const studio = await startStudio(join(data, 'restored'), 1, { ...source, backup: confirmed.backup })
      expect(await markersOf(studio)).toEqual(latestMarkers)
      await expectStudioResumes(studio, confirmed)
    },
  )

  test.each(named('bucket'))('one process restores a given timeline and restore point of %s', async name => {
    const { data, confirmed, source } = await openBucket(name)
    const studio = await startStudio(join(data, 'restored'), 1, {
      ...source,
      timeline: 'original',
      at: confirmed.originalAt,
    })
    expect(await markersOf(studio)).toEqual(['first'])
  })
}

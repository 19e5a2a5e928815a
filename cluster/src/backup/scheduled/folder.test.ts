import { expect, onTestFinished, test } from 'vitest'
import { type Begin, encodeFrame } from '../format.ts'
import { startS3Server } from '../storage/s3-server.fixture.ts'
import { BackupFolder } from './folder.ts'
import { IsolatedFs } from './isolated-fs.ts'

test('[HD4] retention keeps a timeline with displaced writes, even if their times precede the fork', async () => {
  const { objects } = await startS3Server()
  const retention = { keep: 1, everyMs: 1_000 }
  const store = (second: number, fields: Partial<Begin>): string => {
    const key = `app/app-20200101T00000${second}Z-00000000.synod`
    const map = { epoch: 1, keyspaces: {}, groups: {} }
    const begin: Begin = {
      type: 'begin',
      format: 1,
      id: key,
      cluster: 'app',
      madeMs: 0,
      map,
      sequence: 1,
      retention,
      ...fields,
    }
    objects.set(key, Buffer.concat([encodeFrame(begin), encodeFrame({ type: 'end', groups: [] })]))
    return key
  }
  const parent = store(0, { clusterId: 'old' })
  store(5, { clusterId: 'new', timeline: { id: 'new', parent: 'old', forkedAtMs: 1 } })
  const folder = new BackupFolder(
    { folder: 's3://backups/app', momentsMs: 0, ...retention },
    new IsolatedFs(),
    {
      cluster: 'app',
      writerId: 'n1',
      owner: () => ({
        cluster: 'app',
        clusterId: 'new',
        timelineId: 'new',
        isRestored: true,
        isUpgraded: false,
      }),
      wallMs: Date.now,
      monotonicMs: () => 0,
      log: () => undefined,
    },
  )
  onTestFinished(() => folder.close())
  objects.set('app/displaced/old.keep', Buffer.alloc(0))
  await folder.scan()
  await folder.prune()
  expect(objects.has(parent)).toBe(true)
  objects.delete('app/displaced/old.keep')
  await folder.prune()
  expect(objects.has(parent)).toBe(false)
})

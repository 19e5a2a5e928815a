import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { resolve } from 'node:path'
import { Readable } from 'node:stream'
import { expect, onTestFinished, test } from 'vitest'
import { exportLines } from '../../cli/src/export/ndjson.ts'
import { readBackup } from '../../cluster/src/backup/file.ts'
import { Chat, fill, readAll } from '../../library/src/data/collections/chat.fixture.ts'
import { join } from '../../library/src/hosts/join/join.ts'
import type { Joined } from '../../library/src/hosts/join/member.ts'

async function backupAndExport(app: Joined, file: string) {
  await app.backup(file)
  return (await Readable.from(exportLines(await readBackup(file))).toArray()).filter(
    ({ type }) => type === 'row',
  )
}

test('[CO11] a restore into another layout keeps entries and collects garbage; erasure removes them', async () => {
  const folder = mkdtempSync(resolve(tmpdir(), 'synod-collections-'))
  const file = resolve(folder, 'backup.synod')
  let app = await join({ actors: [Chat], data: resolve(folder, 'first'), deadlineMs: 60_000 })
  onTestFinished(async () => {
    await app.leave()
    rmSync(folder, { recursive: true })
  })
  const entry = { state: {}, timers: { remind: 1 } }
  await app.get(Chat, 'acme/a').post(entry)
  await fill(app, 'deleted', 3_000)
  await app.get(Chat, 'deleted').remove()
  expect(await backupAndExport(app, file)).toContainEqual(
    expect.objectContaining({
      actor: { type: 'chats', key: 'acme/a', collection: 'log', generation: expect.any(String), index: 0 },
      value: { entries: [entry] },
    }),
  )
  await app.leave()

  app = await join({
    actors: [Chat],
    data: resolve(folder, 'second'),
    restore: file,
    replicas: 3,
    deadlineMs: 60_000,
  })
  await app.get(Chat, 'acme/a').post('later')
  expect(await readAll(app, 'acme/a')).toEqual([entry, 'later'])
  expect(await app.erase('acme/')).toEqual({ rows: 3 })
  await expect.poll(async () => (await backupAndExport(app, file)).length).toBe(0)
})

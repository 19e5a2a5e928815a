import { createServer } from 'node:http'
import { expect, onTestFinished, test, vi } from 'vitest'
import { startS3Server } from '../../cluster/src/backup/storage/s3-server.fixture.ts'
import { temporaryFolder } from '../../cluster/src/config/tls.fixture.ts'
import { actor, join } from '../../library/src/index.ts'
import { libraryIn, previousSources } from './previous.fixture.ts'

test('[BU160] the previous release starts with the consents to plaintext, before an upgrade and after a rollback', async () => {
  const previous = libraryIn(await previousSources())
  await startS3Server()
  const server = createServer()
  onTestFinished(() => void server.close())
  const options = {
    data: temporaryFolder(),
    server,
    tls: false,
    backup: { folder: 's3://backups/app', encryption: false },
    deadlineMs: 60_000,
    logger: { info: vi.fn(), warn: vi.fn(), error: vi.fn() },
  } as const
  const counts: number[] = []
  for (const library of [previous, { actor, join }, previous]) {
    const Counter = library.actor({
      type: 'counters',
      state: () => ({ count: 0 }),
      on: { add: state => ++state.count },
    })
    const app = await library.join({ ...options, actors: [Counter] })
    onTestFinished(() => app.leave())
    counts.push(await app.get(Counter, 'a').add())
    await app.leave()
  }
  expect(counts).toEqual([1, 2, 3])
})

/** Starts that are refused because of what the backup location holds, or cannot guarantee. */
import { once } from 'node:events'
import { existsSync, globSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { join as inFolder } from 'node:path'
import { failure, startS3Server } from '@synod/cluster/backup/storage/s3-server.fixture.ts'
import { temporaryFolder } from '@synod/cluster/config/tls.fixture.ts'
import { freeBasePort } from '@synod/cluster/launcher/ports.fixture.ts'
import { expect, onTestFinished, test, vi } from 'vitest'
import { actor } from '../../data/model/actors/definition.ts'
import { join } from './join.ts'
import type { JoinOptions } from './join-options.ts'
import type { Joined } from './member.ts'

const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: state => ++state.count } })
const add = (app: Joined | undefined) => app?.get(Counter, 'a').add()
const url = 's3://backups/app'
const refusal = 'no new cluster was created'
const polling = { timeout: 60_000 }

async function start(options: Partial<JoinOptions>): Promise<Joined> {
  const data = options.data ?? temporaryFolder()
  const app = await join({ actors: [Counter], data, deadlineMs: 60_000, logger: silent(), ...options })
  onTestFinished(() => app.leave())
  return app
}

function silent() {
  return { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() }
}

test('[BU140] a single process does not start empty beside its backups, or if it cannot tell', async () => {
  const s3 = await startS3Server()
  const backup = { folder: url, encryption: false } as const
  s3.objects.set('app/app-shop-20270101T000000Z-0123abcd.synod', Buffer.of())
  const data = temporaryFolder()
  s3.intercept = () => failure(403, 'AccessDenied')
  await expect(start({ data, backup })).rejects.toThrow('cannot be checked for backups')
  s3.intercept = () => undefined
  const first = await start({ backup })
  await add(first)
  await first.leave()

  await expect(start({ data, backup })).rejects.toThrow(refusal)
  await expect(start({ data, backup, begin: true })).rejects.toThrow(refusal)
  expect(existsSync(inFolder(data, 'node.db'))).toBe(false)
  expect(await add(await start({ data, backup, restore: url }))).toBe(2)
})

test('[BU140] members replace a lost disk, but found no cluster when all disks are lost', async () => {
  const root = temporaryFolder()
  const base = await freeBasePort()
  const names = ['a', 'b', 'c']
  const members = Object.fromEntries(names.map((name, at) => [name, `127.0.0.1:${base + at}`]))
  const servers = names.map((_, at) => createServer().listen(base + at, '127.0.0.1'))
  onTestFinished(() => void servers.map(server => server.close()))
  await Promise.all(servers.map(server => once(server, 'listening')))
  const logger = silent()
  const startEmpty = (name: string, backups = 'backups'): Promise<Joined> => {
    const data = inFolder(root, name)
    rmSync(data, { recursive: true, force: true })
    const own = {
      name,
      data,
      server: servers[names.indexOf(name)],
      backup: { folder: inFolder(root, backups) },
    }
    return start({ ...own, members, logger, secret: 'a secret of the test' })
  }
  const apps = await Promise.all(names.map(name => startEmpty(name)))
  await Promise.all(apps.map(app => app.ready))
  await add(apps[0])
  await expect.poll(() => globSync('backups/*.synod', { cwd: root }), polling).not.toEqual([])

  await apps[2]?.leave()
  apps[2] = await startEmpty('c')
  await apps[2].ready
  expect(await add(apps[2])).toBe(2)
  expect(JSON.stringify(logger.error.mock.calls)).not.toContain(refusal)

  await Promise.all(apps.map(app => app.leave()))
  // One member that sees the backups is enough.
  const emptied = await Promise.all([startEmpty('a'), startEmpty('b', 'other'), startEmpty('c', 'other')])
  const onReady = vi.fn()
  for (const { ready } of emptied) void ready.then(onReady)
  await expect.poll(() => JSON.stringify(logger.error.mock.calls), polling).toContain(refusal)
  expect(onReady).not.toHaveBeenCalled()
})

test.for([{ leaseMs: 10_000 }, { handover: true }])(
  '[HD31] %j is refused without conditional writes',
  async claim => {
    const s3 = await startS3Server()
    s3.intercept = ({ headers }) => void delete headers['if-none-match']
    const backup = { folder: url, encryption: false } as const
    const data = temporaryFolder()
    const expectRefused = (options: Partial<JoinOptions>) =>
      expect(start({ ...options, backup: { ...backup, ...claim } })).rejects.toThrow(
        'does not support conditional writes',
      )
    await expectRefused({ restore: url })
    await expectRefused({ data })
    expect([...s3.objects.keys()]).toEqual(['app/app-head/probe'])

    const plain = await start({ data, backup })
    expect(await add(plain)).toBe(1)
    await plain.leave()
    await expectRefused({ data })
    await expectRefused({ restore: url })
  },
)

test('[SC11] during an outage of its bucket, a member becomes ready, and refuses its code afterwards', async () => {
  const s3 = await startS3Server()
  const backup = { folder: url, leaseMs: 10_000, encryption: false } as const
  const options = { data: temporaryFolder(), restore: url, backup }
  const first = await start(options)
  await add(first)
  await first.leave()

  s3.intercept = () => failure(403, 'AccessDenied')
  const Retyped = actor({ type: 'counters', state: () => ({ count: '' }) })
  const onFatal = vi.fn()
  const next = await start({ ...options, actors: [Retyped], onFatal })
  await next.ready
  s3.intercept = () => undefined
  await expect
    .poll(() => onFatal.mock.calls, polling)
    .toMatchObject([[{ code: 'SYNOD_INCOMPATIBLE_DEFINITION' }]])
})

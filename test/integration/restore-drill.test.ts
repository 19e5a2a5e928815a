/** The runs of production in a drill and in a staging copy. */
import { once } from 'node:events'
import { existsSync, statSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join as inFolder } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { findCluster } from '../../cli/src/admin-client/find-cluster.ts'
import { resumeAllRuns } from '../../cli/src/admin-client/sagas.ts'
import { startS3Server } from '../../cluster/src/backup/storage/s3-server.fixture.ts'
import { temporaryFolder } from '../../cluster/src/config/tls.fixture.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import {
  actor,
  connect,
  type Joined,
  type JoinOptions,
  job,
  join,
  queue,
  saga,
} from '../../library/src/index.ts'

const secret = 'a secret of the test'
const token = adminToken(secret)
const polling = { timeout: 60_000 }

/** Production leaves runs of each kind unfinished in `backup`. */
async function production() {
  const effects: string[] = []
  const record = ({ id }: { id: string }): void => void effects.push(id)
  const Charge = job({ type: 'charges', run: record })
  const Mail = job({ type: 'mails', queue: queue({ name: 'mail', concurrency: 2 }), run: record })
  const Order = saga({ type: 'orders', steps: { approval: { wait: 'approved' }, ship: { call: record } } })
  const Clock = actor({
    type: 'clocks',
    state: () => ({ rings: 0 }),
    timers: { ring: state => void state.rings++ },
    on: {
      set: (state, delayMs: number, { timer }) => {
        timer('ring', delayMs)
        return state.rings
      },
      rings: state => state.rings,
      request: (_, id: string, { run }) => void run(Charge, id, { id }),
    },
  })
  const code = { actors: [Clock], runs: [Charge, Mail, Order], deadlineMs: 60_000 }
  const root = temporaryFolder()
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() }
  const start = async (name: string, options: Partial<JoinOptions> = {}): Promise<Joined> => {
    const app = await join({ ...code, data: inFolder(root, name), logger, secret, ...options })
    onTestFinished(() => app.leave())
    return app
  }
  const app = await start('production', { worker: false })
  await app.start(Charge, { id: 'ready' })
  await app.start(Charge, { id: 'delayed' }, { delayMs: 100 })
  await app.start(Mail, { id: 'queued' })
  await app.start(Order, { id: 'signalled' }, { key: 'order' })
  await app.schedules.set(Charge, { cron: '* * * * * *', args: { id: 'scheduled' } })
  const backup = inFolder(root, 'production.synod')
  await app.backup(backup)
  await app.leave()

  /** A timer of an actor shows that background work has had several rounds. */
  async function expectPaused(copy: Joined): Promise<void> {
    const clock = copy.get(Clock, 'clock')
    const rings = await clock.set(2_500)
    await expect.poll(() => clock.rings(), polling).toBe(rings + 1)
    expect(effects).toEqual([])
  }
  const expectEffects = (...ids: string[]) =>
    expect
      .poll(() => [...new Set(effects)].sort(), polling)
      .toEqual(['ready', 'delayed', 'queued', 'scheduled', ...ids].sort())
  return { Charge, Order, Clock, code, root, logger, backup, effects, start, expectPaused, expectEffects }
}

test('[HD32, HD33] a drill performs no step until it is resumed, also in a client and after a restart', async () => {
  const { Charge, Order, Clock, code, logger, backup, start, expectPaused, expectEffects } =
    await production()
  const drill = await start('drill', { restore: backup, drill: true })
  await drill.start(Charge, { id: 'new' })
  await drill.get(Clock, 'clock').request('requested')
  await expectPaused(drill)
  expect(JSON.stringify(logger.warn.mock.calls)).toContain('all runs are paused')
  await drill.leave()

  const server = createServer()
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/_synod`
  const restarted = await start('drill', { server, worker: false })
  const client = await connect({ ...code, urls: [url], token, logger })
  onTestFinished(() => client.close())
  await client.start(Charge, { id: 'of the client' })
  await client.transaction(tx => tx.signal(Order, 'order', 'approved', true))
  await expectPaused(restarted)
  const status = async () =>
    (await fetch(`${url}/admin/status`, { headers: { authorization: `Bearer ${token}` } })).json()
  expect(await status()).toMatchObject({ areRunsPaused: true })

  expect(await resumeAllRuns(await findCluster({ url, token }))).toEqual({ werePaused: true })
  await expectEffects('new', 'requested', 'of the client', 'signalled')
  expect(await status()).not.toHaveProperty('areRunsPaused')
  await client.close()
  await restarted.leave()

  const resumed = await start('drill', { restore: backup, drill: true })
  await resumed.run(Charge, 'after the restart', { id: 'after the restart' })
  expect(await resumed.sagas.resumeAll()).toBe(false)
})

test('[HD34] a drill is refused on the data folder of production, which stays usable', async () => {
  const { backup, effects, start, expectEffects } = await production()
  await expect(start('production', { restore: backup, drill: true })).rejects.toThrow(
    'Use an empty data folder',
  )
  expect(effects).toEqual([])
  await start('production')
  await expectEffects()
})

test('[HD32, HD33] the pause of staging follows its backups, and each new copy has its own', async () => {
  const { root, backup, effects, start, expectPaused, expectEffects } = await production()
  const [paused, resumed] = [inFolder(root, 'paused.synod'), inFolder(root, 'resumed.synod')]
  const staging = await start('staging', { restore: backup, alwaysRestore: true })
  await staging.backup(paused)
  await staging.leave()

  const restored = await start('restored', { restore: paused })
  await expectPaused(restored)
  expect(await restored.sagas.resumeAll()).toBe(true)
  await expectEffects()
  await restored.backup(resumed)
  await restored.leave()

  effects.length = 0
  await expectPaused(await start('drill', { restore: resumed, drill: true }))
  await start('recovery', { restore: resumed })
  await expect.poll(() => effects, polling).toContain('scheduled')
})

test('[HD32, HD33] members learn of the pause and of its end from each other', async () => {
  const { Charge, backup, start, expectPaused, expectEffects } = await production()
  const servers = [0, 1, 2].map(() => createServer().listen(0, '127.0.0.1'))
  onTestFinished(() => void servers.map(server => server.close()))
  await Promise.all(servers.map(server => once(server, 'listening')))
  const members = Object.fromEntries(
    servers.map((server, at) => [`n${at}`, `127.0.0.1:${(server.address() as AddressInfo).port}`]),
  )
  // The only worker has neither the backup nor the option.
  const [first, , worker] = (await Promise.all(
    servers.map((server, at) =>
      start(`n${at}`, {
        name: `n${at}`,
        members,
        server,
        ...(at < 2 && { restore: backup, drill: true, worker: false }),
      }),
    ),
  )) as [Joined, Joined, Joined]
  await worker.start(Charge, { id: 'new' })
  await expectPaused(worker)
  expect(await first.sagas.resumeAll()).toBe(true)
  await expectEffects('new')
})

test('[HD35] a drill with the members of production neither replaces one nor joins them', async () => {
  const { Clock, logger, backup, start } = await production()
  const servers = [0, 1, 2, 3].map(() => createServer().listen(0, '127.0.0.1'))
  onTestFinished(() => void servers.map(server => server.close()))
  await Promise.all(servers.map(server => once(server, 'listening')))
  const addresses = servers.map(server => `127.0.0.1:${(server.address() as AddressInfo).port}`)
  const members = Object.fromEntries(addresses.slice(0, 3).map((address, at) => [`n${at}`, address]))
  const member = (at: number, folder: string, options: Partial<JoinOptions> = {}): Promise<Joined> =>
    start(folder, { name: `n${at}`, members, server: servers[at] as Server, ...options })
  const [, stopped] = await Promise.all([0, 1, 2].map(at => member(at, `n${at}`)))
  await stopped?.get(Clock, 'clock').rings()
  await stopped?.leave()

  const drill = { restore: backup, drill: true }
  const logged = () => JSON.stringify([logger.warn.mock.calls, logger.error.mock.calls])
  const replacement = await member(1, 'replacement', drill)
  await expect.poll(logged, polling).toContain('n1 is a drill, and n0 is not')
  await replacement.leave()
  await member(3, 'addition', { ...drill, later: { n3: addresses[3] as string } })
  await expect.poll(logged, polling).toContain('n3 is a drill, and this cluster is not')

  await (await member(1, 'n1')).ready
  expect(logged()).not.toContain('lost durable state')
})

test('[HD36] a manual backup of a drill replaces no backup of production', async () => {
  const s3 = await startS3Server()
  const { root, backup, start } = await production()
  const drill = await start('drill', { restore: backup, drill: true })
  await drill.backup('s3://backups/latest.synod', { encryption: false })
  expect(s3.requests).toEqual([])
  expect(existsSync(inFolder(root, 'drill/backups/manual.latest.synod'))).toBe(true)
  const { ino } = statSync(backup)
  await drill.backup(backup)
  expect(statSync(backup).ino).toBe(ino)
})
